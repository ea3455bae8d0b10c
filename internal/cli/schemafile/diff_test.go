package schemafile

import (
	"strings"
	"testing"
)

func TestDiff(t *testing.T) {
	for _, c := range []struct{ from, to, want string }{
		{"abc", "abc", ""},
		{"", "a", "+a"},
		{"abcd", "xbdy", "-a+x b-c d+y"},
		{"abcdefghij", "bcdefghijk", "-a b c d... h i j+k"},
	} {
		if got := strings.Join(Diff(strings.Split(c.from, ""), strings.Split(c.to, "")), ""); got != c.want {
			t.Errorf("from %s to %s: got %q, want %q", c.from, c.to, got, c.want)
		}
	}
}
