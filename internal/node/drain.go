package node

import (
	"context"

	"galgo/internal/engine"
)

// drain asks every shard for a last checkpoint and waits for it.
func (n *Node) drain(ctx context.Context) {
	for i, d := range n.engine.Drivers() {
		done := make(chan error, 1)
		n.loops[i].Post(func() { lastCheckpoint(d, func(err error) { done <- err }) })
		select {
		case err := <-done:
			if err != nil {
				n.log.Warn("no checkpoint at shutdown; the next start replays the log", "err", err)
			}
		case <-ctx.Done():
			n.log.Warn("shutdown ran out of time; the next start replays the log", "setting", "shutdown_timeout")
			return
		}
	}
}

// lastCheckpoint asks twice. The first call may join a checkpoint that began before the last ops; the second takes none
// if nothing has changed.
func lastCheckpoint(d engine.Driver, done func(error)) {
	d.Checkpoint(func(err error) {
		if err != nil {
			done(err)
			return
		}
		d.Checkpoint(done)
	})
}

// logCheckpointed says whether ops are left in the logs, which an earlier release may be unable to replay. It is called
// when the loops have ended: peers bring ops until then, also after the last checkpoint.
func (n *Node) logCheckpointed() {
	for _, d := range n.engine.Drivers() {
		if !d.Checkpointed() {
			n.log.Info("some ops are in no checkpoint; the next start replays them")
			return
		}
	}
	n.log.Info("the checkpoints cover all ops")
}
