//go:build linux

package test

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// Every line of docs/first-hour.md runs, with an empty home directory and a network of its own.
func TestFirstHour(t *testing.T) {
	t.Parallel()
	needOnPath(t, "TEST_PAGES", "bash", "openssl")
	p := readPage(t, "docs/first-hour.md")
	sh := pageShell{dir: "..", network: &networkOrSkip(t, 0).clients, env: []string{"HOME=" + t.TempDir(), "PATH=" + os.Getenv("PATH")}}
	for _, name := range []string{"GOCACHE", "GOMODCACHE", "GOFLAGS", "GOTOOLCHAIN"} { // the build has no network, and reuses what TestMain compiled
		value, err := exec.Command("go", "env", name).Output()
		if err != nil {
			t.Fatal(err)
		}
		sh.env = append(sh.env, name+"="+strings.TrimSpace(string(value)))
	}
	missing := notOnPath(t, "TEST_KUBERNETES", apiServerPrograms...)
	if missing == nil {
		sh.env = append(sh.env, "KUBECONFIG="+startAPIServer(t, sh.network).config)
	} else {
		p = p.without("Kubernetes")
	}
	printed, err := p.run(t, sh)
	if err != nil {
		t.Fatal(err)
	}
	for heading, words := range map[string][]string{
		"Send and read":                  {"order-1", "order-3"},
		"Move the group back by an hour": {"order-1", "order-2", "order-3", "order-4"},
		"Kubernetes":                     {"statefulset.apps/galgo created"},
	} {
		t.Run(heading, func(t *testing.T) {
			if heading == "Kubernetes" && missing != nil {
				t.Skip(missing)
			}
			for _, word := range words {
				if !strings.Contains(printed[heading], word) {
					t.Errorf("no %q in\n%s", word, printed[heading])
				}
			}
		})
	}
}
