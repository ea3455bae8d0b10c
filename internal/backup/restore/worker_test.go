package restore

import (
	"testing"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/sys/clock"
)

// The methods of Metadata let a service propose its ops to a catalog.

func (c *catalog) View() *metadata.View  { return c.m.View() }
func (c *catalog) Fresh(done func(bool)) { done(true) }

func (c *catalog) Metadata(req metadata.Request, done func(metadata.Response)) {
	done(metadata.Response{Outcome: metadata.OutcomeReply, Operation: req.Operation, Body: c.apply(metadata.Input{Operation: req.Operation, Body: req.Body}).Body})
}

func TestThePrimaryTakesBackTheDelayOfADeadNode(t *testing.T) {
	for _, c := range []struct{ leads, responsive, stays bool }{{true, false, false}, {true, true, true}, {false, false, true}} {
		cluster := newCatalog(t, "root")
		cluster.restore(metadata.RestoreSource{}, &plan{}, false)
		delay := metadata.RestoreOp{Step: metadata.RestoreDelay, Number: 1, Node: "other", Reason: "the disk is full"}
		cluster.succeed(metadata.Input{Operation: schema.OperationRestore, Body: delay.Encode()})
		w := worker{Service: NewService(Options{
			Node: "self", Metadata: cluster, Clock: clock.System{},
			LeadsMetadata: func() bool { return c.leads }, Responsive: func(string) bool { return c.responsive },
		})}
		w.publishDelay(t.Context())
		if got := cluster.View().Restore().Delay; got != "" != c.stays {
			t.Errorf("%+v: the delay is %q", c, got)
		}
	}
}
