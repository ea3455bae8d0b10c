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
				n.log.Warn("the checkpoint at shutdown failed; no data is lost, the next start replays the WAL", "err", err)
			}
		case <-ctx.Done():
			n.log.Warn("the checkpoint at shutdown timed out; no data is lost, the next start replays the WAL", "setting", "shutdown_timeout")
			return
		}
	}
}

// lastCheckpoint requests a checkpoint twice, because the first request may only wait for a
// checkpoint that began before the last ops. The second request does nothing if nothing has
// changed. Checkpoints from peers are installed first, because a checkpoint skips their groups.
func lastCheckpoint(d engine.Driver, done func(error)) {
	twice := func() {
		d.Checkpoint(func(err error) {
			if err != nil {
				done(err)
				return
			}
			d.Checkpoint(done)
		})
	}
	if data, ok := d.(interface{ FinishInstalls(done func()) }); ok {
		data.FinishInstalls(twice)
	} else {
		twice()
	}
}

// logCheckpointed logs whether ops remain outside the checkpoints, which the next start must
// replay. It runs after the loops have stopped, since peers can replicate ops
// until then.
func (n *Node) logCheckpointed() {
	for _, d := range n.engine.Drivers() {
		if !d.Checkpointed() {
			n.log.Info("some ops are in no checkpoint at shutdown; nothing is lost, and the next start replays them from the write-ahead log")
			return
		}
	}
	n.log.Info("the checkpoints cover all ops")
}
