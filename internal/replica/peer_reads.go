package replica

import (
	"errors"

	"galgo/internal/replica/sched"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// read answers a question of another replica from the log. An op that does not verify counts
// as missing.
func (g *Group[R]) read(r vsr.Read) {
	var found []*vsr.Prepare
	g.host.cfg.Executor.Go(sched.QueueTransfer, func() (err error) {
		found, err = readFor(g.log, g.id, r)
		return err
	}, func(err error) {
		if err != nil {
			g.host.cfg.Note("a peer asked for an op that cannot be read", "group", g.id, "op", r.Op, "err", err)
		}
		if g.gone {
			return
		}
		g.Core().Fetched(r, found)
		g.Touch()
	})
}

// readFor finds the prepare that a peer asks for, or the headers from Low up to it.
func readFor(log *wal.Log, group vsr.GroupID, r vsr.Read) ([]*vsr.Prepare, error) {
	first := log.First(group) // read before the identities: the loop may free ops meanwhile
	if id, ok := log.Identity(group, r.Op); !ok || id != r.Identity {
		return nil, nil
	}
	if r.Low == 0 {
		if r.Op < first {
			return nil, nil // of the op below the first there is the header alone
		}
		p, err := log.Read(group, r.Op)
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

// ignoreNotFound drops the error of an op that the log has freed, which is no fault.
func ignoreNotFound(err error) error {
	if errors.Is(err, wal.ErrNotFound) {
		return nil
	}
	return err
}
