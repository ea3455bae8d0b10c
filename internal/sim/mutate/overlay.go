package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// An overlay is a temporary directory with changed sources, and the binaries that are built from them.
type overlay struct {
	dir      string
	builds   onceEach
	building sync.Mutex // Two go commands at once would both compile the packages that they share.
}

// newOverlay writes the sources, which are keyed by their path in the repository, and the file that makes the go command
// use them.
func newOverlay(sources map[string][]byte) (_ *overlay, err error) {
	root, err := filepath.Abs(".")
	if err != nil {
		return nil, err
	}
	o := &overlay{}
	if o.dir, err = os.MkdirTemp("", "mutate"); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			o.remove()
		}
	}()
	replace := map[string]string{}
	for file, text := range sources {
		if err := os.WriteFile(o.pathFor(file), text, 0o644); err != nil {
			return nil, err
		}
		replace[filepath.Join(root, file)] = o.pathFor(file)
	}
	index, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return nil, err
	}
	return o, os.WriteFile(o.index(), index, 0o644)
}

func (o *overlay) pathFor(name string) string {
	return filepath.Join(o.dir, strings.ReplaceAll(name, "/", "+")) // Names have underscores, so a/b.go and a_b.go would share one.
}

func (o *overlay) index() string { return o.pathFor("overlay.json") }

func (o *overlay) remove() { _ = os.RemoveAll(o.dir) }

// compileAll builds the server, which has every package that a mutation may change.
func (o *overlay) compileAll() error {
	_, err := o.compile("./cmd/galgo", "build")
	return err
}

// compile runs a go command that builds pkg, unless it has before, and returns the path of the binary. To save time, it
// omits debug information and lets the compiler collect garbage less often.
func (o *overlay) compile(pkg string, command ...string) (string, error) {
	binary := o.pathFor(command[0] + pkg)
	return binary, o.builds.do(binary, func() error {
		o.building.Lock()
		defer o.building.Unlock()
		flags := []string{"-overlay", o.index(), "-o", binary, "-ldflags=-s -w", "-buildvcs=false", pkg}
		build := exec.Command("go", slices.Concat(command, flags)...)
		build.Env = append(os.Environ(), "GOGC=400")
		if text, err := build.CombinedOutput(); err != nil {
			return fmt.Errorf("compile %s: %w\n%s", pkg, err, text)
		}
		return nil
	})
}

// A variant is galgo with one mutation, or with none.
type variant struct {
	*overlay
	number int // see selectorEnv
}

func (v variant) environment() []string {
	// A test of real processes builds the server itself, which must have the changes too.
	return append(os.Environ(), selectorEnv+"="+strconv.Itoa(v.number), "GOFLAGS="+os.Getenv("GOFLAGS")+" -overlay="+v.index())
}

// test runs one test of a package. failed is false if it passes, and after an error.
func (v variant) test(pkg, name string, flags ...string) (output []byte, failed bool, err error) {
	binary, err := v.compile(pkg, "test", "-c", "-vet=off")
	if err != nil {
		return nil, false, err
	}
	test := exec.Command(binary, append([]string{"-test.timeout=10m", "-test.failfast", "-test.run=^" + name + "$"}, flags...)...)
	// A property that fails must not leave its case for later runs to find, and nobody reads how small it can be.
	test.Dir, test.Env = pkg, append(v.environment(), "RAPID_NOFAILFILE=true", "RAPID_SHRINKTIME=0s")
	output, err = test.CombinedOutput()
	if _, failed = errors.AsType[*exec.ExitError](err); failed {
		err = nil
	}
	return output, failed, err
}
