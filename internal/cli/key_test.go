package cli

import (
	"strings"
	"testing"
)

func TestKeysAreKept(t *testing.T) {
	x := newCopying(t)
	x.must("topic create s keyed 1")
	x.must("message send s keyed --message-key zoe hello")
	x.write(x.must("topic export s keyed").stdout)
	x.must("topic import s to " + x.file)
	const poll = "message poll s to 0 --first --show-headers"
	if got := x.must(poll + " --output json").stdout; !strings.Contains(got, `"key":{"text":"zoe"}`) || strings.Contains(got, "headers") {
		t.Error(got)
	}
	if words, pipe := x.must(poll+" --output words").stdout, x.must(poll).stdout; !strings.Contains(words, "zoe") || strings.Contains(pipe, "zoe") {
		t.Errorf("at a terminal:\n%s\nin a pipe:\n%s", words, pipe)
	}
}
