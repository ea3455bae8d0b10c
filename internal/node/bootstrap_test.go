package node

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
)

// undecided is a backend whose every answer leaves the outcome open.
type undecided struct {
	backend.Backend
	bodies [][]byte
}

func (u *undecided) View() *metadata.View { return metadata.New().View() }

func (u *undecided) Metadata(req metadata.Request, done func(metadata.Response)) {
	u.bodies = append(u.bodies, req.Body)
	done(metadata.Response{Outcome: metadata.OutcomeResult, Code: galgo.CodeTransientNotCommitted})
}

// The root user is the same at each attempt to create it, as an earlier attempt may have
// succeeded. Its password is shown once.
func TestRootUserIsTheSameAtEachAttempt(t *testing.T) {
	c := runConfig()
	c.Root.Username, c.Root.Password, c.TCP.Address = "", "", "0.0.0.0:8090"
	var logged bytes.Buffer
	asked := &undecided{}
	n := &Node{cfg: c, log: slog.New(slog.DiscardHandler), console: &logged, backend: asked}
	for range 3 {
		if err := n.makeRoot(context.Background(), metadata.Settings{ClientsMax: 64, TokensMax: 10}); !retriable(err) {
			t.Fatal(err)
		}
	}
	if len(asked.bodies) != 3 || !bytes.Equal(asked.bodies[0], asked.bodies[1]) || !bytes.Equal(asked.bodies[0], asked.bodies[2]) {
		t.Errorf("%d attempts, not all of them the same", len(asked.bodies))
	}
	if got := strings.Count(logged.String(), generatedMark); got != 1 {
		t.Errorf("a password is told %d times:\n%s", got, logged.String())
	}
}
