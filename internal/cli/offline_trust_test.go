//go:build linux

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTrust(t *testing.T) {
	dir := t.TempDir()
	marks := filepath.Join(dir, "shards", "0", "standing")
	if err := os.MkdirAll(marks, 0o700); err != nil {
		t.Fatal(err)
	}
	files := []string{dir + "/FORMAT", marks + "/00000000000000000007.disputed", marks + "/00000000000000000008.condemned", marks + "/00000000000000000009.borrowed"}
	for _, name := range files {
		if err := os.WriteFile(name, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct{ dir, group, refusal string }{
		{dir, "orders", "GROUP is a number"},
		{dir + "/absent", "7", "not a data directory"},
		{dir, "0", "neither disputed nor wrong"},
		{dir, "8", "trust another node"},
		{dir, "7", ""},
		{dir, "9", ""},
	} {
		if r := run([]string{"trust", c.dir, c.group}, nil, ""); (r.status == 0) != (c.refusal == "") || !strings.Contains(r.stderr, c.refusal) {
			t.Errorf("group %s: exit %d and %q, want %q", c.group, r.status, r.stderr, c.refusal)
		}
	}
	for _, group := range []string{"7", "9"} {
		left, _ := filepath.Glob(marks + "/*" + group + ".*")
		if len(left) != 1 || filepath.Ext(left[0]) != ".trusted" {
			t.Errorf("the marks of group %s are %v", group, left)
		}
	}
}
