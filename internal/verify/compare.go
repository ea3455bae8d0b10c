package verify

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/zeebo/xxh3"

	"galgo/internal/shard"
	"galgo/internal/storage/snapshot"
	"galgo/internal/vsr"
)

// groupCopy is one directory's copy of a consensus group.
type groupCopy struct {
	*directory
	*shard.Audit
}

// compareSnapshots compares the metadata snapshots of the same op: they must have equal bytes.
func (r *run) compareSnapshots() {
	for i, p := range r.directories {
		for op, sum := range p.snapshots {
			for _, q := range r.directories[:i] {
				if other, ok := q.snapshots[op]; ok && other != sum && !p.givenUp && !q.givenUp {
					r.problem(vsr.MetadataGroup, "the snapshots of op %d differ: %s", op, sums(map[string]snapshot.Sum{p.name: sum, q.name: other}))
				}
			}
		}
	}
}

func sums(all map[string]snapshot.Sum) string {
	var each []string
	for name, sum := range all {
		each = append(each, fmt.Sprintf("%s has %v", name, sum))
	}
	slices.Sort(each)
	return strings.Join(each, ", ")
}

// compareGroup compares the logs of a group. It then applies each copy's log up to the last op that
// any copy knows to be committed, and compares the states at that op.
func (r *run) compareGroup(all []*groupCopy) Group {
	g := Group{Group: uint64(all[0].Group), Of: len(all), Verdict: Equal}
	before := len(r.report.Problems)
	r.compareIdentities(all)
	last := vsr.Op(0)
	for _, m := range all {
		last = max(last, m.Applied.Op)
	}
	for _, m := range all {
		r.advance(m, all, last)
	}
	last = r.advanceTogether(all, last)
	for _, m := range all {
		if m.Applied.Op < last {
			g.Verdict = Behind
		}
	}
	g.Op = uint64(last)
	id, known := committed(all, last)
	for _, m := range all {
		if own, ok := m.Identity(last); ok && own == id || !known && m.Applied.Op == last {
			g.Held++
		}
	}
	r.compareStates(all, last)
	switch {
	case len(r.report.Problems) > before:
		g.Verdict = Differs
	case len(all) == 1:
		g.Verdict = Alone
	}
	return g
}

// committed returns the identity of an op that at least one copy knows to be committed.
func committed(all []*groupCopy, op vsr.Op) (vsr.Identity, bool) {
	for _, m := range all {
		if m.Applied.Op >= op {
			if id, ok := m.Identity(op); ok {
				return id, true
			}
		}
	}
	return vsr.Identity{}, false
}

// compareIdentities reports the first committed op whose identity differs between copies.
func (r *run) compareIdentities(all []*groupCopy) {
	first, last := all[0].First(), vsr.Op(0)
	for _, m := range all {
		first, last = min(first, m.First()), max(last, m.Applied.Op)
	}
	for op := first; op <= last; op++ {
		want, known := committed(all, op)
		for _, m := range all {
			if id, ok := m.Identity(op); known && ok && m.Applied.Op >= op && id != want {
				r.problem(m.Group, "op %d, which is committed, differs: %s", op, identities(all, op))
				return
			}
		}
	}
}

func identities(all []*groupCopy, op vsr.Op) string {
	var each []string
	for _, m := range all {
		if id, ok := m.Identity(op); ok && m.Applied.Op >= op {
			each = append(each, fmt.Sprintf("%s has %v", m.name, id))
		}
	}
	return strings.Join(each, ", ")
}

// advance applies the ops in a copy's log that another copy knows to be committed.
func (r *run) advance(m *groupCopy, all []*groupCopy, last vsr.Op) {
	for m.Applied.Op < last {
		op := m.Applied.Op + 1
		id, known := committed(all, op)
		if !known {
			return
		}
		moved, err := m.Advance(op, id)
		if err != nil {
			m.problem("%v", err)
		}
		if !moved {
			return
		}
	}
}

// membersAmong returns the copies that are members of the latest epoch that any copy knows, and how many members that has.
func membersAmong(all []*groupCopy) (copies []*groupCopy, members int) {
	latest := slices.MaxFunc(all, func(a, b *groupCopy) int {
		return cmp.Or(cmp.Compare(a.State.Epoch, b.State.Epoch), a.Members.Len()-b.Members.Len())
	})
	return slices.DeleteFunc(slices.Clone(all), func(m *groupCopy) bool { return !latest.Members.Has(m.Self) }), latest.Members.Len()
}

// advanceTogether applies the ops after last that all members of one epoch have in their logs with
// the same identity. No copy knows that they are committed, but no later view can drop them. It
// returns the last op applied.
func (r *run) advanceTogether(copies []*groupCopy, last vsr.Op) vsr.Op {
	all, members := membersAmong(copies)
	if len(all) < max(members, 1) || slices.ContainsFunc(all, func(m *groupCopy) bool { return m.State.Epoch != all[0].State.Epoch }) {
		return last
	}
	for ; ; last++ {
		want, _ := all[0].Identity(last + 1)
		for _, m := range all {
			if id, ok := m.Identity(last + 1); !ok || id != want || m.Applied.Op != last {
				return last
			}
		}
		for _, m := range all {
			if _, err := m.Advance(last+1, want); err != nil {
				m.problem("%v", err)
			}
		}
	}
}

// compareStates compares the states of the copies that have applied exactly up to op at.
func (r *run) compareStates(all []*groupCopy, at vsr.Op) {
	var first *groupCopy
	var want xxh3.Uint128
	for _, m := range all {
		if m.Applied.Op != at {
			continue
		}
		sum := xxh3.Hash128(m.Encode())
		switch {
		case first == nil:
			first, want = m, sum
		case sum != want:
			r.problem(m.Group, "the states at op %d differ between %s and %s%s", at, first.name, m.name, difference(first, m))
			return
		}
	}
}

// difference describes how two states of a partition differ. It returns "" for the metadata group.
func difference(a, b *groupCopy) string {
	if a.Machine == nil {
		return ""
	}
	return ", in " + a.Machine.State().Difference(b.Machine.State())
}
