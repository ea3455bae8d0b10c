package replica

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// Replay is the result of ReplayLog.
type Replay struct {
	Applied vsr.Header // last applied op, or the checkpoint's op
	Head    vsr.Header // last op of the log
	// Membership is that of the ReplayConfig. The applied ops may have begun a later epoch.
	Membership *vsr.Membership
	rest       []*vsr.Prepare
	holes      map[vsr.Op]string // the ops of rest whose body is corrupt, and the file of each
	lastShed   vsr.Op            // the last of rest that has left its body in the log, or 0; see ReplayConfig.Sheds
}

// recovered completes the VSR core's initial state with the ops of the log.
func (r *Replay) recovered(to vsr.Recovered) vsr.Recovered {
	to.Head, to.HeadIdentity, to.HeadTimestamp, to.Commit = r.Head.Op, r.Head.Identity, r.Head.Timestamp, r.Applied.Op
	for _, p := range r.rest {
		to.Suffix = append(to.Suffix, p.Header)
	}
	to.Holes = slices.Sorted(maps.Keys(r.holes))
	return to
}

// ReplayConfig says which ops ReplayLog applies.
type ReplayConfig struct {
	Log   *wal.Log
	Dir   string // of the log, for error messages
	Group vsr.GroupID
	Self  vsr.Member
	// Membership is the result of RecoveredMembership.
	Membership *vsr.Membership
	// Checkpoint is the header of the last op that the state already contains.
	Checkpoint vsr.Header
	// Committed is an op that the caller knows to be committed, or 0.
	Committed vsr.Op
	// KeepHoles turns an op with a corrupt body into a hole for peers to fill. Without it, or without peers,
	// such an op is an error.
	KeepHoles bool
	// CorruptFile returns the corrupt file that an error of Log.Read names, or "". See CorruptLogFile.
	CorruptFile func(error) string
	// Sheds, if set, says which of the ops that are not applied leave their body in the log until it is needed. The last op of
	// each group is among those, so their bodies together may be far larger than the memory.
	Sheds func(*vsr.Prepare) bool
}

// read returns an op of the log, or only its header if the op becomes a hole.
func (r *Replay) read(cfg *ReplayConfig, op vsr.Op) (vsr.Prepare, error) {
	p, err := cfg.Log.Read(cfg.Group, op)
	if file := cfg.CorruptFile(err); file != "" && cfg.KeepHoles && !cfg.Membership.IsOnly(cfg.Self) {
		r.holes[op] = file
		p.Header, err = cfg.Log.Header(cfg.Group, op)
	}
	return p, err
}

// ReplayLog checks that a group's log continues its checkpoint, and applies the committed ops after
// the checkpoint in order; see vsr.Membership.CommittedAtLeast. The VSR core decides about the
// remaining ops later.
func ReplayLog(cfg ReplayConfig, apply func(*vsr.Prepare)) (Replay, error) {
	log, dir, group, base, known := cfg.Log, cfg.Dir, cfg.Group, cfg.Checkpoint, cfg.Committed
	r := Replay{Applied: base, Head: base, Membership: cfg.Membership, holes: map[vsr.Op]string{}}
	last, err := checkReach(log, dir, group, base)
	if err != nil || last == 0 {
		return r, err
	}
	if last > base.Op && !cfg.Membership.IsOnly(cfg.Self) {
		h, err := log.Header(group, last)
		if err != nil {
			return r, err
		}
		known = max(known, h.Commit)
	}
	known = cfg.Membership.CommittedAtLeast(cfg.Self, last, known, base.Op)
	for op := base.Op + 1; op <= last; op++ {
		p, err := r.read(&cfg, op)
		if err != nil {
			return r, err
		}
		// This should be impossible: wal.Open has checked each parent, and Read each identity.
		if p.Parent != r.Head.Identity {
			return r, fmt.Errorf("%w: %s: group %d op %d follows %v, but op %d is %v; restore the write-ahead log, or rebuild this replica from its peers", ErrLogForks, dir, group, op, p.Parent, r.Head.Op, r.Head.Identity)
		}
		r.Head = p.Header
		if op > known || len(r.holes) > 0 {
			if cfg.Sheds != nil && len(r.holes) == 0 && cfg.Sheds(&p) {
				p, r.lastShed = vsr.Prepare{Header: p.Header}, op
			}
			r.rest = append(r.rest, &p)
			continue
		}
		if err := redo(&p, apply); err != nil {
			return r, fmt.Errorf("%w: %s: group %d op %d, operation %d: %w", ErrOperationUnknown, dir, group, op, p.Operation, err)
		}
		r.Applied = p.Header
	}
	return r, nil
}

// ShedBytes returns the size of the bodies that the group has to read from its log when their ops are committed.
func (g *Group[R]) ShedBytes() (bytes int64) {
	for _, p := range g.recovered {
		if p.Op <= g.lastShed {
			bytes += int64(p.Size) - int64(len(p.Body))
		}
	}
	return bytes
}

// unshed returns a recovered op with its body, which it reads again if that was shed. Nothing may apply one without it.
func (g *Group[R]) unshed(p *vsr.Prepare) (*vsr.Prepare, error) {
	if p.Op > g.lastShed || len(p.Body) == int(p.Size) { // A hole lacks its body too, but none precedes an op that was shed.
		return p, nil
	}
	whole, err := g.log.Read(g.id, p.Op)
	if err == nil && whole.Identity != p.Identity {
		err = fmt.Errorf("the log has %v, want %v", whole.Identity, p.Identity)
	}
	if err != nil {
		return nil, fmt.Errorf("read op %d of group %d, which was intact at the start: %w; check the disk, and start again", p.Op, g.id, err)
	}
	return &whole, nil
}

// withBody is unshed for a running group. After a failure it stops the group and the node, and returns nil. The next start then
// treats the op like any other that is corrupt.
func (g *Group[R]) withBody(p *vsr.Prepare) *vsr.Prepare {
	whole, err := g.unshed(p)
	if err != nil {
		g.halted = true
		g.host.cfg.Fail(err)
	}
	return whole
}

// checkReach returns an error unless the log continues the checkpoint. It returns the group's last
// op, or 0 if the log has none.
func checkReach(log *wal.Log, dir string, group vsr.GroupID, base vsr.Header) (vsr.Op, error) {
	last, _ := log.Last(group)
	first := log.First(group)
	switch {
	case last == 0:
		return 0, nil
	case last < base.Op:
		return 0, fmt.Errorf("%w: %s: group %d ends at op %d, its checkpoint is at op %d; restore the write-ahead log, or rebuild this replica from its peers", ErrLogShort, dir, group, last, base.Op)
	case first > base.Op+1:
		return 0, fmt.Errorf("%w: %s: group %d begins at op %d, its checkpoint ends at op %d; restore the checkpoint, or rebuild this replica from its peers", ErrLogGap, dir, group, first, base.Op)
	}
	if id, ok := log.Identity(group, base.Op); ok && base.Op > 0 && id != base.Identity {
		return 0, fmt.Errorf("%w: %s: group %d op %d is %v in the log and %v in the checkpoint; one of them is from another node or time: restore both from one backup, or rebuild this replica from its peers", ErrLogForks, dir, group, base.Op, id, base.Identity)
	}
	return last, nil
}

// redo applies a committed op during recovery. A state machine panics on a body that it cannot
// decode. The checksums were correct, so another release must have written the op, and redo turns
// the panic into an error for the operator.
func redo(p *vsr.Prepare, apply func(*vsr.Prepare)) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%v; start the version of galgo that wrote this op", r)
		}
	}()
	apply(p)
	return nil
}

// RecoveredGroup returns what wal.Open found for one group. The result is empty if the log does not
// know the group.
func RecoveredGroup(r *wal.Recovered, id vsr.GroupID) wal.RecoveredGroup {
	at, ok := slices.BinarySearchFunc(r.Groups, id, func(g wal.RecoveredGroup, id vsr.GroupID) int { return cmp.Compare(g.Group, id) })
	if !ok {
		return wal.RecoveredGroup{Group: id}
	}
	return r.Groups[at]
}
