//go:build linux

package test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"galgo/internal/testutil/markdown"
)

// page is the sh blocks of a Markdown file, in order.
type page []markdown.Block

// readPage reads a file by its path from the root of the tree.
func readPage(t *testing.T, name string) page {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", name))
	if err != nil {
		t.Fatal(err)
	}
	p := parsePage(string(text))
	if len(p) == 0 {
		t.Fatalf("%s has no sh block", name)
	}
	return p
}

func parsePage(text string) page { return markdown.ShellBlocks(text) }

// without leaves out the blocks under these headings.
func (p page) without(headings ...string) page {
	return slices.DeleteFunc(slices.Clone(p), func(b markdown.Block) bool { return slices.Contains(headings, b.Heading) })
}

// pageShell is where a page runs.
type pageShell struct {
	dir     string
	env     []string   // all variables
	network *namespace // nil: that of this machine
}

// pageMark comes before the heading of each block in the output of the shell.
const pageMark = "\n=== under the heading "

// script has each command on the line that it has in the page, so that bash names that line.
func (p page) script() string {
	s := `set -euo pipefail; trap 'echo "line $LINENO of the page failed: $BASH_COMMAND"' ERR; `
	for _, b := range p {
		s += strings.Repeat("\n", b.Line-2-strings.Count(s, "\n"))
		s += fmt.Sprintf("echo; echo '%s'\n%s", strings.ReplaceAll(pageMark[1:]+b.Heading, "'", `'\''`), b.Text)
	}
	return s
}

// run runs all blocks in one bash, up to the first command that fails, and ends what they leave running. It
// returns what was printed under each heading. The error has the whole output.
func (p page) run(t *testing.T, sh pageShell) (printed map[string]string, err error) {
	// Not a pipe: processes in the background would keep it open.
	output, err := os.Create(filepath.Join(t.TempDir(), "output"))
	if err != nil {
		return nil, err
	}
	defer output.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute) // a page may wait in a loop
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-c", p.script())
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = sh.dir, sh.env, output, output
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	if err := sh.network.start(cmd); err != nil {
		return nil, err
	}
	failed := cmd.Wait()
	syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
	text, err := os.ReadFile(output.Name())
	if failed != nil {
		return nil, fmt.Errorf("%w\n%s", failed, text)
	}
	printed = map[string]string{}
	for _, part := range strings.Split(string(text), pageMark)[1:] {
		heading, rest, _ := strings.Cut(part, "\n")
		printed[heading] += rest
	}
	return printed, err
}

// The blocks of a page share a shell, other blocks are not run, and a failure names its line.
func TestPageRunner(t *testing.T) {
	needOnPath(t, "TEST_PAGES", "bash")
	p := parsePage(strings.ReplaceAll("# One\n^sh\n# a comment\nx=7\n^\n^text\nfalse\n^\n## It's two\n  ^sh\n  echo $x\n  ^\n# Bad\n^sh\nfalse | true\ntrue\n^\n", "^", "```"))
	if printed, err := p.without("Bad").run(t, pageShell{}); err != nil || printed["It's two"] != "7\n" {
		t.Errorf("got %q, %v", printed, err)
	}
	if _, err := p.run(t, pageShell{}); err == nil || !strings.Contains(err.Error(), "line 15 of the page") {
		t.Errorf("got %v, want a failure at line 15", err)
	}
}

// notOnPath returns an error for the first program that is not on the PATH. If the variable is
// "required", the test fails instead.
func notOnPath(t *testing.T, variable string, programs ...string) error {
	t.Helper()
	for _, name := range programs {
		if _, err := exec.LookPath(name); err != nil {
			if os.Getenv(variable) == "required" {
				t.Fatal(err)
			}
			return err
		}
	}
	return nil
}

// needOnPath skips the test where notOnPath finds one.
func needOnPath(t *testing.T, variable string, programs ...string) {
	t.Helper()
	if err := notOnPath(t, variable, programs...); err != nil {
		t.Skip(err)
	}
}
