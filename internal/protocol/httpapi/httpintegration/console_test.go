package httpintegration

import (
	"io/fs"
	"net/http"
	"os"
	"strings"
	"testing"

	"galgo/internal/config"
	"galgo/internal/protocol/httpapi/apitest"
)

func TestConsoleFiles(t *testing.T) {
	n := apitest.Start(t).With("")
	err := fs.WalkDir(os.DirFS("../console/web"), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		line := strings.TrimSuffix("GET /console/"+name, "console/index.html")
		a := n.Do(line, "", `If-None-Match: "of another release"`).Want(http.StatusOK)
		policy := a.Header.Get("Content-Security-Policy")
		if !strings.Contains(policy, "default-src 'none'") || !strings.Contains(policy, "frame-ancestors 'none'") || strings.Contains(policy, "unsafe") {
			t.Errorf("%s: policy %q", line, policy)
		}
		if kind := a.Header.Get("Content-Type"); strings.HasPrefix(kind, "text/plain") != strings.HasSuffix(name, ".txt") || kind == "" {
			t.Errorf("%s: content type %q", line, kind)
		}
		if strings.Contains(a.Body, `from"preact"`) {
			t.Errorf("%s imports a package by its name, which no browser resolves", line)
		}
		n.Do(line, "", `If-None-Match: "other", W/`+a.Header.Get("ETag")).Want(http.StatusNotModified)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"/console/lib", "/console/missing.js", "/console/%2e%2e/console.go"} {
		n.Do("GET "+path, "").Want(http.StatusNotFound)
	}
	if to := n.Do("GET /ui", "").Want(http.StatusFound).Header.Get("Location"); to != "./" {
		t.Errorf("/ui leads to %q", to)
	}
}

func TestConsoleOff(t *testing.T) {
	n := apitest.Start(t, func(c *config.Config) { c.HTTP.Console = "off" }).With("")
	for _, path := range []string{"/", "/ui", "/console/main.js"} {
		n.Do("GET "+path, "").Want(http.StatusNotFound, "http.console")
	}
}
