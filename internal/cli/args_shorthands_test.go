package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// releasedShorthands are the released uses of a letter for another flag than elsewhere. Do not add to them: give a new
// flag a free letter, or none.
var releasedShorthands = []string{
	"message poll -a", "message send -p", "user create -u",
	"message poll -c", "ping -c", "snapshot -c", "message poll -f", "message poll -g",
	"message poll -m", "message send -m", "topic create -m", "topic update -m",
	"message poll -n", "tail -n", "message poll -s", "snapshot -s",
}

func TestAShorthandHasOneMeaning(t *testing.T) {
	meanings, left := map[string]string{}, slices.Clone(releasedShorthands)
	var walk func(*cobra.Command)
	walk = func(c *cobra.Command) {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			use := strings.TrimPrefix(c.CommandPath(), "galgo ") + " -" + f.Shorthand
			_, foreign := f.Annotations[foreignMark] // Other tools have chosen those letters, and help does not show them.
			switch i := slices.Index(left, use); {
			case f.Shorthand == "" || foreign:
			case i >= 0:
				left = slices.Delete(left, i, i+1)
			case meanings[f.Shorthand] == "":
				meanings[f.Shorthand] = f.Name
			case meanings[f.Shorthand] != f.Name:
				t.Errorf("%s is --%s, and elsewhere --%s: give it a free letter, or none", use, f.Name, meanings[f.Shorthand])
			}
		})
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	walk(build(rootCommand(), &env{}, everyCommand))
	if len(left) > 0 {
		t.Errorf("%q are gone, and scripts use them", left)
	}
}

func TestLegacyShorthandsNameTheOtherFlag(t *testing.T) {
	environ := live(t, 1)
	if r := must(t, environ, "message send orders events -p0 a b"); r.stderr != "" {
		t.Errorf("a script that works is told %q", r.stderr)
	}
	if r := must(t, environ, "message poll orders events 0 -sa --offset 1 -o json"); !strings.HasPrefix(r.stdout, `{"partition_id":0,"offset":1,`) {
		t.Errorf("it prints %s", r.stdout)
	}
	must(t, environ, "offset get 1 orders events 0")
	wantExit(t, environ, "message poll orders events 0 -f -a "+closedPort(t), ExitUsage, "-a is --auto-commit", "--tcp-server-address")
	wantExit(t, environ, "user create ann secret -u iggy", ExitUsage, "-u is --user-status", "--username")
	if r := run(strings.Fields("message send orders events -p secret a"), environ, ""); !strings.Contains(r.stderr, "--password") || strings.Contains(r.stderr, "secret") {
		t.Errorf("a password behind -p: %s", r.stderr)
	}
}

func TestRefusedFlagsNameTheirForms(t *testing.T) {
	_, environ := start(t)
	wantExit(t, environ, "me --timeout 5", ExitUsage, `--timeout "5": want a time with its unit`)
	wantExit(t, environ, "message poll s t 0 -f -m 1,5", ExitUsage, `--message-count "1,5": want a whole number`)
	must(t, environ, "message poll s t 0 -f -m 1,500")
}
