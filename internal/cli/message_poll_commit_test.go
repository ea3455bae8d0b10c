package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"galgo/client/galgotest"
)

// live starts a server with the topic orders/events of some partitions and the group workers, and returns the
// environment for commands there.
func live(t *testing.T, partitions int) (environ []string) {
	t.Helper()
	environ = []string{"GALGO_ADDRESS=" + galgotest.Start(t).Addr(), "GALGO_HOME=" + t.TempDir()}
	token := must(t, environ, "pat create test").stdout // spares a password hash for each command
	environ = append(environ, "GALGO_TOKEN="+token)
	must(t, environ, "stream create orders")
	must(t, environ, fmt.Sprint("topic create orders events ", partitions))
	must(t, environ, "group create orders events workers")
	return environ
}

type fullDisk struct{}

var errFull = errors.New("the disk is full")

func (fullDisk) Write([]byte) (int, error) { return 0, errFull }

func TestOffsetIsStoredAfterTheOutput(t *testing.T) {
	t.Parallel()
	environ := live(t, 1)
	must(t, environ, "message send orders events -p 0 a b")
	polls := map[string]string{"consumer": "message poll orders events 0 -n -a -m 9 -c c1", "group": "message poll orders events -g workers -a -m 9"}
	for name, poll := range polls {
		t.Run(name, func(t *testing.T) {
			if r := run(append(strings.Fields(poll), "--output-file", filepath.Join(t.TempDir(), "none", "f")), environ, ""); r.status != int(ExitError) {
				t.Fatalf("into no directory: exit %d, want %d", r.status, ExitError)
			}
			for _, output := range []string{"json", "table"} {
				var errs bytes.Buffer
				p := Program{Args: append([]string{"galgo"}, append(strings.Fields(poll), "--output", output)...), Environ: environ, Stdin: strings.NewReader(""), Stdout: fullDisk{}, Stderr: &errs}
				if status := Run(context.Background(), p); status != int(ExitError) || !strings.Contains(errs.String(), errFull.Error()) {
					t.Fatalf("%s to a full disk: exit %d: %s", output, status, errs.String())
				}
			}
			if r := must(t, environ, poll+" --output json"); strings.Count(r.stdout, "\n") != 2 {
				t.Errorf("after failures the poll has %q, want both messages again", r.stdout)
			}
			if r := must(t, environ, poll+" --output json"); r.stdout != "" {
				t.Errorf("after a poll that was written the next one has %q, want nothing", r.stdout)
			}
		})
	}
	must(t, environ, "message poll orders events 0 -f -a -c c1")
	if r := must(t, environ, "message poll orders events 0 -n -c c1 --output json"); r.stdout != "" {
		t.Errorf("polling the first message again took the offset back: %q", r.stdout)
	}
}
