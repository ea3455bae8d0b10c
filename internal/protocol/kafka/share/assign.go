package share

import (
	"bytes"
	"math"
	"slices"
)

// windowMin is the number of partitions up to which each member gets all of a topic, so that no message waits while a member is
// idle. Larger topics are divided, because the cost of a fetch grows with its partitions.
const windowMin = 64

// Topic is a topic from which a member can receive.
type Topic struct {
	ID         [16]byte
	Partitions int
}

// Window is consecutive partitions of a topic. It wraps around after the last.
type Window struct {
	Topic
	First, Count int
}

// Indexes returns the partitions in ascending order.
func (w Window) Indexes() []int32 {
	all := make([]int32, w.Count)
	for i := range all {
		all[i] = int32((w.First + i) % w.Partitions)
	}
	slices.Sort(all)
	return all
}

// Reads reports whether the member has partitions of a topic.
func (m *Member) Reads(topic [16]byte) bool {
	_, found := slices.BinarySearchFunc(m.Assigned, topic, func(w Window, id [16]byte) int { return bytes.Compare(w.ID[:], id[:]) })
	return found
}

// Assign gives a member its partitions of some topics, and a new epoch if they have changed. ok is false if it has left.
func (g *Groups) Assign(group string, key Key, topics []Topic) (_ Member, ok bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	m, ok := g.members[group][key]
	if !ok {
		return Member{}, false
	}
	assigned := make([]Window, len(topics))
	for i, t := range topics {
		assigned[i] = windowOf(g.members[group], key, t)
	}
	slices.SortFunc(assigned, func(a, b Window) int { return bytes.Compare(a.ID[:], b.ID[:]) })
	if m.Epoch == 0 || !slices.Equal(assigned, m.Assigned) {
		m.Epoch, m.Assigned = m.Epoch%math.MaxInt32+1, assigned
	}
	return *m, true
}

// windowOf gives each partition to at least two members, so that it is served while one is slow or has crashed.
func windowOf(members map[Key]*Member, key Key, t Topic) Window {
	if t.Partitions <= windowMin {
		return Window{t, 0, t.Partitions}
	}
	rank, readers := 0, 1
	for other, m := range members {
		if other != key && m.Reads(t.ID) {
			readers++
			rank += max(key.compare(other), 0)
		}
	}
	each := (t.Partitions + readers - 1) / readers
	return Window{t, rank * t.Partitions / readers, min(max(2*each, windowMin), t.Partitions)}
}
