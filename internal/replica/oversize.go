package replica

import (
	"errors"
	"fmt"
	"time"

	"galgo/internal/replica/sched"
	"galgo/internal/storage/wal"
	"galgo/internal/sys/buffer"
	"galgo/internal/vsr"
)

// turnWait is how long the read of an oversize op holds up the other reads of the log.
const turnWait = time.Second

// readInTurn is Log.Read that fails with buffer.ErrNoMemory if the op is oversize and cannot be in memory now.
func (r *Replication) readInTurn(log *wal.Log, group vsr.GroupID, op vsr.Op) (vsr.Prepare, error) {
	h, err := log.Header(group, op)
	if err == nil && r.RefusesTurn != nil && r.RefusesTurn(h.Size) {
		return vsr.Prepare{}, buffer.ErrNoMemory
	}
	if err != nil || !buffer.IsOversize(int(h.Size)) {
		return log.Read(group, op)
	}
	turn := buffer.TryAdmit(buffer.Follow, int(h.Size), turnWait)
	if turn == nil {
		return vsr.Prepare{}, buffer.ErrNoMemory
	}
	p, err := log.Read(group, op)
	turn.Bind(p.Body)
	return p, err
}

// load carries out vsr.Ready.Load. The op is committed, so it tries until the core has it, or a checkpoint instead.
func (g *Group[R]) load(h vsr.Header) {
	if g.gone || !g.Core().Loads(&h) {
		return
	}
	var p vsr.Prepare
	g.host.cfg.Executor.Go(sched.QueueRepair, func() (err error) {
		p, err = g.host.cfg.readInTurn(g.log, g.id, h.Op)
		return err
	}, func(err error) {
		switch {
		case g.gone || !g.Core().Loads(&h):
		case err == nil && p.Identity == h.Identity:
			if g.host.cfg.Loaded != nil {
				g.host.cfg.Loaded()
			}
			g.Core().Loaded(&p)
			g.Touch()
		case errors.Is(err, buffer.ErrNoMemory) || g.Core().Transferring(): // An installation restarts the log before the core knows.
			g.host.retries.Add(func() { g.load(h) })
		default:
			g.haltAt(&h, &p, err)
		}
	})
}

// loadNow reads an oversize op on the event loop, for a caller that does not keep it. After a failure it returns nil.
func (g *Group[R]) loadNow(h *vsr.Header) *vsr.Prepare {
	p, err := g.log.Read(g.id, h.Op)
	if err != nil || p.Identity != h.Identity {
		g.haltAt(h, &p, err)
		return nil
	}
	return &p
}

// haltAt stops the group and the node. The next start treats the op like any other that is corrupt.
func (g *Group[R]) haltAt(want *vsr.Header, found *vsr.Prepare, err error) {
	if err == nil {
		err = fmt.Errorf("the log has %v, want %v", found.Identity, want.Identity)
	}
	g.halted = true
	g.host.cfg.Fail(fmt.Errorf("read op %d of group %d, which was intact when it was written: %w; check the disk, and start again", want.Op, g.id, err))
}
