package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The scripted server serves no request about nodes, so the command fails whenever it needs the cluster.
func TestTheHookComparesTheValuesWithTheInstallation(t *testing.T) {
	_, environ := start(t)
	for _, c := range []struct {
		installed, args string
		passes          bool
		says            string
	}{
		{"", "3", true, "not installed yet"},
		{"", "4 --founders=3", true, "For a new cluster, remove it"},
		{"nodes=5 founders=5", "5", true, "stays 5"},
		{"nodes=5 founders=5", "3", false, "founders to 5"},
		{"nodes=5 founders=5", "3 --founders=3", false, "founders to 5"},
		{"nodes=3", "5", false, "founders to 3"},
		{"nodes=5 founders=3 join=a", "5", false, "founders to 3"},
		{"nodes=5 founders=3 join=a", "3", false, "founders to 3"},
		{"nodes=5 founders=3 join=a", "5 --founders=3", true, "cannot check"},
		{"nodes=5 founders=3 join=a", "4 --founders=3", false, ""},
		{"nodes=3 founders=3", "3 --founders=3", true, "cannot check"},
		{"nodes=five", "5", false, "not a number"},
	} {
		dir := t.TempDir()
		for entry := range strings.FieldsSeq(c.installed) {
			key, value, _ := strings.Cut(entry, "=")
			if err := os.WriteFile(filepath.Join(dir, key), []byte(value), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		r := run(append(strings.Fields("cluster scale "+c.args), "--installed", dir), environ, "")
		if (r.status == 0) != c.passes || !strings.Contains(r.stderr, c.says) || c.says != "cannot check" && strings.Contains(r.stderr, "cannot check") {
			t.Errorf("%+v: got %+v", c, r)
		}
	}
}
