package coordinator

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	uniformAssignor = "uniform"
	rangeAssignor   = "range"
)

// TopicID is Kafka's id of a topic.
type TopicID [16]byte

// MarshalText lets a TopicID be a key of a JSON object.
func (id TopicID) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, id[:]), nil }

// UnmarshalText reads what MarshalText wrote.
func (id *TopicID) UnmarshalText(text []byte) error {
	b, err := hex.AppendDecode(nil, text)
	copy(id[:], b)
	return err
}

// SortedIDs returns the keys of a map, ascending.
func SortedIDs[V any](m map[TopicID]V) []TopicID {
	return slices.SortedFunc(maps.Keys(m), func(a, b TopicID) int { return bytes.Compare(a[:], b[:]) })
}

// Assignment is an immutable set of partitions. Its lists are sorted and not empty.
type Assignment map[TopicID][]int32

func assignmentOf(topics []kmsg.ConsumerGroupHeartbeatRequestTopic) Assignment {
	if topics == nil {
		return nil
	}
	s := Assignment{}
	for _, t := range topics {
		if len(t.Partitions) > 0 {
			s[t.TopicID] = append(s[t.TopicID], t.Partitions...)
		}
	}
	for _, list := range s {
		slices.Sort(list)
	}
	return s
}

func (s Assignment) equal(other Assignment) bool { return maps.EqualFunc(s, other, slices.Equal) }

func (s Assignment) without(other Assignment) Assignment {
	rest := Assignment{}
	for id, list := range s {
		for _, p := range list {
			if _, found := slices.BinarySearch(other[id], p); !found {
				rest[id] = append(rest[id], p)
			}
		}
	}
	return rest
}

func (s Assignment) with(other Assignment) Assignment {
	all := Assignment{}
	maps.Copy(all, s)
	for id, list := range other {
		all[id] = slices.Compact(slices.Sorted(slices.Values(slices.Concat(s[id], list))))
	}
	return all
}

// topicPlan is a topic whose partitions are being assigned.
type topicPlan struct {
	id      TopicID
	readers []*Member
	owners  []*Member // by partition
}

// retarget starts the next group epoch and computes its target assignment, with the assignor that
// most members request.
func (g *Group) retarget() {
	g.Generation++
	g.State, g.changed = Reconciling, true
	plans, votes := g.plans(), map[string]int{}
	for _, m := range g.Members {
		votes[m.Assignor]++
	}
	if votes[rangeAssignor] > votes[uniformAssignor] {
		g.Protocol = rangeAssignor
		assignRanges(plans)
	} else {
		g.Protocol = uniformAssignor
		assignUniformly(plans)
	}
	for _, m := range g.Members {
		m.Target = Assignment{}
	}
	for _, d := range plans {
		for p, m := range d.owners {
			m.Target[d.id] = append(m.Target[d.id], int32(p))
		}
	}
}

func (g *Group) plans() (plans []topicPlan) {
	readers, partitions := map[TopicID][]*Member{}, map[TopicID]int32{}
	for _, m := range g.Members {
		for id, n := range m.Reads {
			readers[id], partitions[id] = append(readers[id], m), max(partitions[id], n)
		}
	}
	for _, id := range SortedIDs(readers) {
		plans = append(plans, topicPlan{id, readers[id], make([]*Member, partitions[id])})
	}
	return plans
}

// assignRanges is the range assignor. Topics with the same partition count and subscribers are
// co-partitioned.
func assignRanges(plans []topicPlan) {
	for _, d := range plans {
		slices.SortFunc(d.readers, func(a, b *Member) int {
			return cmp.Or(cmp.Compare(text(a.Instance), text(b.Instance)), cmp.Compare(a.ID, b.ID))
		})
		for p := range d.owners {
			d.owners[p] = d.readers[p*len(d.readers)/len(d.owners)]
		}
	}
}

// loads counts the partitions of each member.
type loads map[*Member]int

func (l loads) idlest(d topicPlan) *Member {
	return slices.MinFunc(d.readers, func(a, b *Member) int { return l[a] - l[b] })
}

func (l loads) give(d topicPlan, p int, m *Member) {
	l[d.owners[p]]--
	l[m]++
	d.owners[p] = m
}

// assignUniformly is the sticky uniform assignor. A partition moves only if another subscriber has
// at least two fewer.
func assignUniformly(plans []topicPlan) {
	l := loads{nil: 0}
	for _, d := range plans {
		for _, m := range d.readers {
			for _, p := range m.Target[d.id] {
				if uint(p) < uint(len(d.owners)) {
					l.give(d, int(p), m)
				}
			}
		}
	}
	for _, d := range plans {
		for p, owner := range d.owners {
			if owner == nil {
				l.give(d, p, l.idlest(d))
			}
		}
	}
	for l.evenOut(plans) {
	}
}

// evenOut takes partitions from the busiest members first, so that no member loses one partition
// and gains another. With large assignments it takes longer steps, which bounds its time.
func (l loads) evenOut(plans []topicPlan) (moved bool) {
	for level := slices.Max(slices.Collect(maps.Values(l))); level > 1; level -= 1 + level/64 {
		for _, d := range plans {
			to := l.idlest(d)
			for p, from := range d.owners {
				if l[from] >= max(level, l[to]+2) {
					l.give(d, p, to)
					to, moved = l.idlest(d), true
				}
			}
		}
	}
	return moved
}
