package data

import (
	"errors"
	"fmt"
	"slices"

	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
)

// successions keeps the replicas apart that a node has of one group, one after the other (G7). They have the same
// directory and the same group id in the WAL, so a new one stays silent until the files of all former ones are durably gone.
// Its first record then ends theirs; see wal.Log.Forget. A row of the checkpoint table has the member id.
type successions struct {
	*env
	cfg *Config

	leaving map[vsr.GroupID][]*dataGroup // the removed replicas that may still change files or the WAL
	waiting map[vsr.GroupID]successor
}

type successor struct {
	g             *dataGroup
	removeVerdict func() error
}

// mayFollow reports whether this disk may have had another replica of a group. It has had none before one of epoch 0.
func (sc *successions) mayFollow(s *shard.GroupSpec) bool {
	return s.MemberID != 0 && !s.Assignment.Initial().Has(vsr.Member{Node: uint8(sc.cfg.Node), ID: s.MemberID})
}

func (sc *successions) add(g *dataGroup, removeVerdict func() error) {
	sc.waiting[g.spec.ID] = successor{g, removeVerdict}
	sc.release(g.spec.ID)
}

func (sc *successions) removed(g *dataGroup) {
	delete(sc.waiting, g.spec.ID)
	sc.leaving[g.spec.ID] = append(sc.leaving[g.spec.ID], g)
	sc.turn(g)
}

// turn drops a group from the WAL once the last record of its removed replicas is written. A record written after that would
// have no predecessor. The completion of each record and of the removal of its files activates a replica.
func (sc *successions) turn(g *dataGroup) {
	id := g.spec.ID
	leaving := sc.leaving[id]
	if len(leaving) == 0 || slices.ContainsFunc(leaving, func(g *dataGroup) bool { return g.replica.Writing() }) {
		return
	}
	sc.log.Forget(id)
	if !slices.ContainsFunc(leaving, func(g *dataGroup) bool { return !g.filesRemoved }) {
		delete(sc.leaving, id)
		sc.release(id)
	}
}

// release cleans up for the new replica of a group, if no former one is in its way.
func (sc *successions) release(id vsr.GroupID) {
	if s, ok := sc.waiting[id]; ok && len(sc.leaving[id]) == 0 {
		delete(sc.waiting, id)
		sc.cleanUp(s, 1)
	}
}

// cleanUp removes whatever a failed removal or a crash has left, and lets the new replica begin.
func (sc *successions) cleanUp(s successor, attempt int) {
	g, d, discard := s.g, sc.cfg.Disk, s.g.discardJob(sc.cfg)
	g.stage(sc.env, func() error {
		err := errors.Join(discard(), segment.RemoveDir(d, segment.Dir(uint64(g.spec.ID))), s.removeVerdict())
		for _, dir := range []string{layout.Groups, transferDir(sc.cfg.Shard)} {
			if failed := d.SyncDir(dir); err == nil && failed != nil && !errors.Is(failed, disk.ErrNotExist) {
				err = fmt.Errorf("%w: %s: %w", segment.ErrSync, dir, failed)
			}
		}
		return err
	}, func(err error) {
		if err == nil {
			g.replica.Begin()
			return
		}
		if sched.ShouldLog(attempt) {
			sc.note("cannot remove the files of an earlier replica of a partition that is moving to this node; retrying: check the disk", "group", g.spec.ID, "attempt", attempt, "err", err)
		}
		sc.host.Retries().Add(func() {
			if !g.gone {
				sc.cleanUp(s, attempt+1)
			}
		})
	})
}
