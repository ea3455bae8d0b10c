// Package console serves the web console: the files below web, which are a client of the public HTTP API like any
// other. Its browser tests are in test/console.
package console

import (
	"embed"
	"fmt"
	"io/fs"
	"net/http"
	"path"
	"strings"
	"sync"

	"github.com/zeebo/xxh3"

	"galgo/internal/protocol/httpapi"
)

//go:embed web
var web embed.FS

// policy lets the page load only its own files and contact only its own server. Trusted Types
// without a policy make the browser reject every assignment of markup, so stored text stays text
// even if a page has a bug.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// contentTypes replaces package mime, whose results depend on the machine.
var contentTypes = map[string]string{
	".css":  "text/css; charset=utf-8",
	".html": "text/html; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".mjs":  "text/javascript; charset=utf-8",
	".svg":  "image/svg+xml",
	".txt":  "text/plain; charset=utf-8",
}

const page = "index.html"

// Routes returns the routes of the page and its files, and a redirect from the path of Apache
// Iggy's console.
func Routes(s *httpapi.Server) []httpapi.Route {
	route := func(pattern string, serve func(*httpapi.Request) error) httpapi.Route {
		if !s.ServesConsole() {
			serve = refuse
		}
		return httpapi.Route{Pattern: pattern, Open: true, Uncounted: true, Serve: serve}
	}
	routes := []httpapi.Route{route("GET /ui", redirect), route("GET /console", redirect)}
	_ = fs.WalkDir(web, "web", func(full string, entry fs.DirEntry, _ error) error { // embedded files cannot fail
		switch name := strings.TrimPrefix(full, "web/"); {
		case name == page:
			routes = append(routes, route("GET /{$}", serveFile(name)))
		case !entry.IsDir():
			routes = append(routes, route("GET /console/"+name, serveFile(name)))
		}
		return nil
	})
	return routes
}

func refuse(*httpapi.Request) error {
	return httpapi.Refuse(http.StatusNotFound, "the console is off on this server").
		Advise(`set http.console to "on"; "auto" serves it only at a loopback address`)
}

func redirect(r *httpapi.Request) error {
	r.Writer().Header().Set("Location", "./") // relative, for a proxy that adds a prefix
	r.Begin(http.StatusFound, "")
	return nil
}

func serveFile(name string) func(*httpapi.Request) error {
	load := sync.OnceValues(func() ([]byte, string) {
		body := read(name)
		return body, fmt.Sprintf(`"%016x"`, xxh3.Hash(body))
	})
	return func(r *httpapi.Request) error {
		body, tag := load()
		h := r.Writer().Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Referrer-Policy", "same-origin")
		h.Set("Cache-Control", "no-cache") // browsers revalidate each time, so an upgrade shows at the next load
		h.Set("ETag", tag)
		if strings.Contains(r.Header.Get("If-None-Match"), tag) {
			r.Begin(http.StatusNotModified, "")
			return nil
		}
		return r.Bytes(http.StatusOK, contentTypes[path.Ext(name)], body)
	}
}

// read returns an embedded file. The hooks of Preact import it by its package name, which a browser resolves only with an import
// map, and that would be an inline script.
func read(name string) []byte {
	body, _ := web.ReadFile("web/" + name)
	if name == "third-party/hooks.mjs" {
		return []byte(strings.Replace(string(body), `from"preact"`, `from"./preact.mjs"`, 1))
	}
	return body
}
