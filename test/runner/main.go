// Command runner runs go test, and ends with what passed, what failed and what was skipped, which go test does not show.
// With a list of allowed skips it fails on any other. `make test` uses it.
//
//	runner [-skips FILE] [-shortened FILE] [-left-out PACKAGES] -- go test -json ARGUMENTS
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"

	"galgo/internal/testutil/testenv"
)

func main() {
	skips := flag.String("skips", "", "fail on a skip that matches none of the regular expressions in this file, one on each line")
	shortened := flag.String("shortened", "", "write to this file the arguments of go test that select the tests which -short has skipped or shortened")
	leftOut := flag.String("left-out", "", "list these packages, which the command leaves out, as skipped")
	flag.Parse()
	if err := run(os.Stdout, *skips, *shortened, strings.Fields(*leftOut), flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "runner:", err)
		os.Exit(1)
	}
}

func run(out io.Writer, skipsFile, shortenedFile string, leftOut, command []string) error {
	if len(command) == 0 {
		return errors.New("usage: runner [-skips FILE] [-shortened FILE] [-left-out PACKAGES] -- go test -json ARGUMENTS")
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
	if err != nil || shortenedFile == "" {
		return err
	}
	return os.WriteFile(shortenedFile, []byte(argumentsFor(r.shortened)), 0o644)
}

// argumentsFor returns the arguments with which go test runs these tests with all their subtests, one on each line.
func argumentsFor(tests []testID) string {
	var names, packages []string
	for _, t := range tests {
		name, _, _ := strings.Cut(t.Test, "/")
		if names = append(names, name); !slices.Contains(packages, t.Package) {
			packages = append(packages, t.Package)
		}
	}
	slices.Sort(names)
	return fmt.Sprintf("-run=^(%s)$\n%s\n", strings.Join(slices.Compact(names), "|"), strings.Join(packages, "\n"))
}
