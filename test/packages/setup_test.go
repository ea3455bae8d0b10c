package packages

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"
)

// What make test-packages has built.
var version, commit = os.Getenv("TEST_VERSION"), os.Getenv("TEST_COMMIT")

// hangTimeout is a timeout that only a hanging test reaches.
const hangTimeout = 10 * time.Minute

// need skips the test outside make test-packages, or if a tool is missing.
func need(t *testing.T, tools ...string) {
	t.Helper()
	if version == "" {
		t.Skip("run by make test-packages")
	}
	for _, tool := range tools {
		if _, err := exec.LookPath(tool); err != nil {
			unavailable(t, err)
		}
	}
}

func unavailable(t *testing.T, why any) {
	t.Helper()
	if os.Getenv("TEST_PACKAGES") == "required" {
		t.Fatal(why)
	}
	t.Skip(why)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// inRepository returns the absolute path of a file of the repository.
func inRepository(t *testing.T, name string) string {
	t.Helper()
	path, err := filepath.Abs(filepath.Join("../..", name))
	check(t, err)
	return path
}

func built(t *testing.T, arch, suffix string) string {
	return inRepository(t, "bin/packages/galgo_"+version+"_linux_"+arch+suffix)
}

func read(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(name)
	check(t, err)
	return string(data)
}

func write(t *testing.T, name, text string) {
	t.Helper()
	check(t, os.MkdirAll(filepath.Dir(name), 0o755))
	check(t, os.WriteFile(name, []byte(text), 0o644))
}

// try runs a program and returns its standard output. The error has all that it printed.
func try(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), hangTimeout)
	defer cancel()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Stderr, cmd.WaitDelay = &stderr, time.Minute
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", cmd, err, out, &stderr)
	}
	return string(out), err
}

func run(t *testing.T, args ...string) string {
	t.Helper()
	out, err := try(args...)
	check(t, err)
	return out
}

func contains(t *testing.T, text string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in:\n%.2000s", want, text)
		}
	}
}

// documented returns the first block of shell lines in a page that has the words, for this machine.
func documented(t *testing.T, page, words string) string {
	t.Helper()
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(read(t, inRepository(t, page)), -1) {
		if strings.Contains(block[1], words) {
			return strings.ReplaceAll(block[1], "amd64", runtime.GOARCH)
		}
	}
	t.Fatalf("%s has no lines with %q", page, words)
	return ""
}

// The root user of all servers.
const username, password = "admin", "not-the-default"

var rootVariables = []string{"GALGO_ROOT_USERNAME=" + username, "GALGO_ROOT_PASSWORD=" + password}

// commandLine runs galgo with arguments, as the root user.
type commandLine func(args string) string

func (galgo commandLine) sendAndPoll(t *testing.T) {
	t.Helper()
	contains(t, galgo("version"), "galgo "+version+" ("+runtime.Version()+")", commit)
	galgo("stream create orders")
	galgo("topic create orders incoming 1")
	galgo("message send orders incoming apples pears")
	galgo.poll(t)
}

func (galgo commandLine) poll(t *testing.T) {
	t.Helper()
	contains(t, galgo("message poll orders incoming 0 --first -m 10"), "apples", "pears")
}
