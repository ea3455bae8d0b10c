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
)

// An overlay is a temporary directory with changed sources, and the binaries that are built from them.
type overlay string

// newOverlay writes the sources, which are keyed by their path in the repository, and the file that makes the go command
// use them.
func newOverlay(sources map[string][]byte) (o overlay, err error) {
	root, err := filepath.Abs(".")
	if err != nil {
		return "", err
	}
	dir, err := os.MkdirTemp("", "mutate")
	if err != nil {
		return "", err
	}
	defer func() {
		if err != nil {
			overlay(dir).remove()
		}
	}()
	replace := map[string]string{}
	for file, text := range sources {
		mutated := filepath.Join(dir, strings.ReplaceAll(file, "/", "_"))
		if err := os.WriteFile(mutated, text, 0o644); err != nil {
			return "", err
		}
		replace[filepath.Join(root, file)] = mutated
	}
	index, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	return overlay(dir), os.WriteFile(overlay(dir).index(), index, 0o644)
}

func (o overlay) index() string { return filepath.Join(string(o), "overlay.json") }

func (o overlay) remove() { _ = os.RemoveAll(string(o)) }

// compileSimulator builds this program, and returns the path of the binary.
func (o overlay) compileSimulator() (string, error) {
	return o.compile("./internal/sim/mutate", "build")
}

// test builds and runs the tests of a package. failed is false if they pass, and after an error.
func (o overlay) test(pkg string, flags ...string) (output []byte, failed bool, err error) {
	binary, err := o.compile(pkg, "test", "-c", "-vet=off")
	if err != nil {
		return nil, false, err
	}
	test := exec.Command(binary, append([]string{"-test.timeout=10m"}, flags...)...)
	test.Dir = pkg
	// A test of real processes builds the server itself, which must have the changes too.
	test.Env = append(os.Environ(), "GOFLAGS="+os.Getenv("GOFLAGS")+" -overlay="+o.index())
	output, err = test.CombinedOutput()
	if _, failed = errors.AsType[*exec.ExitError](err); failed {
		err = nil
	}
	return output, failed, err
}

// compile runs a go command that builds pkg, and returns the path of the binary. To save time, it omits debug information
// and lets the compiler collect garbage less often.
func (o overlay) compile(pkg string, command ...string) (string, error) {
	binary := filepath.Join(string(o), filepath.Base(pkg))
	flags := []string{"-overlay", o.index(), "-o", binary, "-ldflags=-s -w", "-buildvcs=false", "-gcflags=galgo/...=-dwarf=false", pkg}
	build := exec.Command("go", slices.Concat(command, flags)...)
	build.Env = append(os.Environ(), "GOGC="+strconv.Itoa(garbagePercent))
	if text, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("compile %s: %w\n%s", pkg, err, text)
	}
	return binary, nil
}
