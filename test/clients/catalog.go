//go:build linux

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// published is a client library from a package registry. It is installed and run in a copy of the folder of its
// language. CLIENT_VERSION is in the environment of the commands, and replaced in their arguments.
type published struct {
	language   string
	version    string
	transports string
	build      [][]string
	run        []string
	kafka      string // for a client of Kafka's protocol: its folder below kafka
	dir        string // of the copy
	sizes      []int  // the cluster sizes to test
}

// pythonForIggy is the newest Python for which Iggy's SDK has wheels.
const pythonForIggy = "python3.13"

var mavenBuild = [][]string{{"mvn", "--quiet", "--batch-mode", "compile", "dependency:copy-dependencies"}}

// catalog is all clients, in the order of the table.
func catalog() (all []*published) {
	add := func(p published, versions ...string) {
		for _, v := range versions {
			c := p
			c.version = v
			all = append(all, &c)
		}
	}
	python := published{
		language: "Python", transports: "tcp tls ws wss quic http",
		build: [][]string{{pythonForIggy, "-m", "venv", "."}, {"bin/pip", "install", "--quiet", "--requirement", "requirements.txt"}},
		run:   []string{"bin/python", "client.py"},
	}
	add(python, "0.9.0")
	python.transports = "tcp tls ws wss http" // QUIC ends with CannotCreateEndpoint, whatever the server
	add(python, "0.8.0")
	python.transports = "tcp tls ws wss"
	add(python, "0.7.0", "0.6.0")
	python.transports = "tcp"
	add(python, "0.5.0")
	add(published{
		language: "Java", transports: "tcp tls http",
		build: mavenBuild,
		run:   []string{"java", "-cp", "target/classes:target/dependency/*", "Client"},
	}, "0.8.0", "0.7.0")
	add(published{
		language: "Go", transports: "tcp tls",
		build: [][]string{{"go", "build", "-o", "client", "."}}, run: []string{"./client"},
	}, "0.8.0")
	add(published{
		language: "Node", transports: "tcp tls",
		build: [][]string{{"npm", "install", "--no-audit", "--no-fund", "apache-iggy@CLIENT_VERSION"}}, run: []string{"node", "client.js"},
	}, "0.8.0")
	add(published{
		language: "Rust", transports: "tcp tls ws wss quic http",
		build: [][]string{ // the versions share one build of their dependencies
			{"cargo", "add", "--quiet", "iggy@=CLIENT_VERSION"},
			{"cargo", "build", "--quiet", "--features", "CLIENT_VERSION", "--target-dir", "../rust-target"},
			{"cp", "../rust-target/debug/client", "client"},
		},
		run: []string{"./client"},
	}, "0.11.1-edge.9", "0.11.0", "0.10.0")
	return append(all, kafkaCatalog()...)
}

// choose returns the clients that have one of the names and none of those with a minus, each limited to the given transports. A
// name that matches no client is an error, because the run would pass without testing it.
func choose(names, transports []string) (chosen []*published, err error) {
	var folders, wanted, unwanted []string
	for _, name := range names {
		if rest, minus := strings.CutPrefix(name, "-"); minus {
			if rest == "" || !slices.ContainsFunc(catalog(), func(c *published) bool { return c.isCalled(rest) }) {
				return nil, fmt.Errorf("%q names no client to leave out", name)
			}
			unwanted = append(unwanted, rest)
		} else {
			wanted = append(wanted, name)
		}
	}
	if wanted == nil {
		wanted = []string{""}
	}
	for _, c := range catalog() {
		folders = append(folders, c.folder())
		c.transports = strings.Join(slices.DeleteFunc(strings.Fields(c.transports), func(t string) bool { return !slices.Contains(transports, t) }), " ")
		if c.transports != "" && slices.ContainsFunc(wanted, c.isCalled) && !slices.ContainsFunc(unwanted, c.isCalled) {
			chosen = append(chosen, c)
		}
	}
	for _, name := range wanted {
		if !slices.ContainsFunc(chosen, func(c *published) bool { return c.isCalled(name) }) {
			return nil, fmt.Errorf("no client begins with %q and has one of the transports %s; the clients are %s",
				name, strings.Join(transports, ","), strings.Join(folders, ", "))
		}
	}
	return chosen, nil
}

func (p *published) isCalled(name string) bool {
	switch name {
	case "all-kafka":
		return p.kafka != ""
	case "all-iggy":
		return p.kafka == ""
	}
	return strings.HasPrefix(p.folder(), name)
}

func (p *published) speaks012() bool { return p.folder() == "rust-0.11.1-edge.9" }

// name returns, for example, "Python 0.9.0".
func (p *published) name() string { return p.language + " " + p.version }

// folder returns, for example, python-0.9.0.
func (p *published) folder() string { return strings.ToLower(p.language) + "-" + p.version }

// install copies the program below cache, and installs the client beside it.
func (p *published) install(ctx context.Context, cache string) error {
	p.dir = filepath.Join(cache, p.folder())
	source := strings.ToLower(p.language)
	if p.kafka != "" {
		source = "kafka/" + p.kafka
	}
	if err := copyChanged(p.dir, os.DirFS(filepath.Join("test/clients", source))); err != nil {
		return err
	}
	for _, args := range p.build {
		cmd := p.command(ctx, args...)
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", strings.Join(cmd.Args, " "), err, out)
		}
	}
	return nil
}

// command is a command in the folder of the client.
func (p *published) command(ctx context.Context, args ...string) *exec.Cmd {
	var expanded []string
	for _, a := range args {
		expanded = append(expanded, strings.ReplaceAll(a, "CLIENT_VERSION", p.version))
	}
	if strings.Contains(args[0], "/") {
		expanded[0] = filepath.Join(p.dir, expanded[0])
	}
	cmd := exec.CommandContext(ctx, expanded[0], expanded[1:]...)
	cmd.Dir = p.dir
	cmd.Env = append(os.Environ(), "CLIENT_VERSION="+p.version)
	return cmd
}

// copyChanged copies the files that differ, so that builds stay incremental.
func copyChanged(dir string, from fs.FS) error {
	return fs.WalkDir(from, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		to := filepath.Join(dir, name)
		if entry.IsDir() {
			return os.MkdirAll(to, 0o755)
		}
		text, err := fs.ReadFile(from, name)
		if err != nil {
			return err
		}
		old, err := os.ReadFile(to)
		if err == nil && bytes.Equal(old, text) {
			return nil
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return os.WriteFile(to, text, 0o644)
	})
}
