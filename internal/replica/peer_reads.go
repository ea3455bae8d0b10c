package replica

import (
	"errors"

	"galgo/internal/replica/sched"
	"galgo/internal/storage/wal"
	"galgo/internal/sys/buffer"
	"galgo/internal/vsr"
)

// read serves a peer's request for a prepare or for headers from the log. An op that fails
// verification counts as missing.
//
// A request for a released prepare is answered at once, because the peer fetches a checkpoint only after that response.
func (g *Group[R]) read(r vsr.Read) {
	if r.Low == 0 && r.Op < g.log.First(g.id) {
		g.Core().Fetched(r, nil)
		g.Touch()
		return
	}
	var found []*vsr.Prepare
	g.host.cfg.Executor.Go(sched.QueueRepair, func() (err error) {
		found, err = readFor(g.log, g.id, r, &g.host.cfg.Replication)
		return err
	}, func(err error) {
		noTurn := errors.Is(err, buffer.ErrNoMemory)
		if err != nil && !noTurn && (g.bodyRemoved == nil || !g.bodyRemoved(r.Op, err)) {
			g.host.cfg.Note("cannot read an op that a peer has requested; the peer must get the op from another replica: check this node's disk", "group", g.id, "op", r.Op, "err", err)
		}
		if g.gone {
			return
		}
		if noTurn {
			g.Core().EndRead(r)
			return
		}
		if len(found) == 1 {
			g.host.cfg.Background.Spend(uint64(len(found[0].Body)))
		}
		g.Core().Fetched(r, found)
		g.Touch()
	})
}

// readFor returns the requested prepare or, if r.Low is set, the headers from r.Low to r.Op.
func readFor(log *wal.Log, group vsr.GroupID, r vsr.Read, cfg *Replication) ([]*vsr.Prepare, error) {
	first := log.First(group) // read this before the identities, because the event loop may free ops meanwhile
	if id, ok := log.Identity(group, r.Op); !ok || id != r.Identity {
		return nil, nil
	}
	if r.Low == 0 {
		if r.Op < first {
			return nil, nil // the log keeps only the header of the op before first
		}
		read := (*wal.Log).Read
		if cfg.OversizeAbove > 0 {
			read = cfg.readInTurn
		}
		p, err := read(log, group, r.Op)
		if err != nil || p.Identity != r.Identity {
			return nil, ignoreNotFound(err)
		}
		return []*vsr.Prepare{&p}, nil
	}
	low := max(r.Low, first)
	found := make([]*vsr.Prepare, 0, r.Op+1-low)
	for op := low; op <= r.Op; op++ {
		h, err := log.Header(group, op)
		if err != nil {
			return nil, ignoreNotFound(err)
		}
		found = append(found, &vsr.Prepare{Header: h})
	}
	return found, nil
}

// ignoreNotFound drops the error for an op that the log has already freed, which is normal.
func ignoreNotFound(err error) error {
	if errors.Is(err, wal.ErrNotFound) {
		return nil
	}
	return err
}
