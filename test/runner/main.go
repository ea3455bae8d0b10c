// Command runner runs go test, and ends with what passed, what failed and what was skipped, which go test does not show.
// With a list of allowed skips it fails on any other. `make test` uses it.
//
//	runner [-skips FILE] [-left-out PACKAGES] -- go test -json ARGUMENTS
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"

	"galgo/internal/testutil/testenv"
)

func main() {
	skips := flag.String("skips", "", "fail on a skip that matches none of the regular expressions in this file, one on each line")
	leftOut := flag.String("left-out", "", "list these packages, which the command leaves out, as skipped")
	flag.Parse()
	if err := run(os.Stdout, *skips, strings.Fields(*leftOut), flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "runner:", err)
		os.Exit(1)
	}
}

func run(out io.Writer, skipsFile string, leftOut, command []string) error {
	if len(command) == 0 {
		return errors.New("usage: runner [-skips FILE] [-left-out PACKAGES] -- go test -json ARGUMENTS")
	}
	allowed, err := readAllowedSkips(skipsFile)
	if err != nil {
		return err
	}
	tests := exec.Command(command[0], command[1:]...)
	tests.Stderr = os.Stderr
	events, err := tests.StdoutPipe()
	if err != nil {
		return err
	}
	if err := tests.Start(); err != nil {
		return err
	}
	r := newReport(out, allowed)
	for _, pkg := range leftOut {
		r.skipped[testenv.LongReason] = append(r.skipped[testenv.LongReason], testID{Package: pkg, Test: "the whole package"})
	}
	err = errors.Join(r.read(events), tests.Wait())
	if verdict := r.summarize(); verdict != nil {
		return verdict
	}
	return err
}
