package metadata

import (
	"cmp"
	"math"
	"slices"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// A stored offset names a message that a group has read, so a group has none in a partition that was empty so far. To tell it
// what was deleted there since, the metadata records where each partition began when the group was created. For a group whose
// commits a purge rewinds, it records where that was in the purged messages.

// UnknownStart is the offset of a partition whose replicas the primary has not heard of lately.
const UnknownStart = math.MaxUint64

// Start is the first offset that a group needs, in the present incarnation of a partition or in a purged one. A group need not
// list offset 0 of the first incarnation, so partitions that are added later have no entry.
type Start struct{ Incarnation, Offset uint64 }

// Generation returns the purge generation that the offset belongs to.
func (s Start) Generation() uint64 { return s.Incarnation >> incarnationShift }

func (s Start) partition() uint64 { return s.Incarnation % (1 << incarnationShift) }

const (
	startSize = 16
	// startsMax bounds the list of a group, and so the growth of the state by one op.
	startsMax = 4096
)

// groupStarts has no entry for a group that a coordinator or a restore has made, that shares a bundle with the creation of its topic,
// or that is from below Level7, unless a purge has rewound its commits.
type groupStarts struct {
	lists cow.Map[groupKey, []Start] // each by partition
	bytes int
}

func (gs *groupStarts) copied() groupStarts { return groupStarts{cow.Clone(gs.lists), gs.bytes} }

func (gs *groupStarts) put(key groupKey, list []Start) {
	gs.remove(key)
	cow.Set(&gs.lists, key, list)
	gs.bytes += groupKeySize + 4 + startSize*len(list)
}

func (gs *groupStarts) remove(key groupKey) {
	list, exists := cow.Get(gs.lists, key)
	if exists {
		cow.Delete(&gs.lists, key)
		gs.bytes -= groupKeySize + 4 + startSize*len(list)
	}
}

func compareStarts(a, b Start) int { return cmp.Compare(a.partition(), b.partition()) }

func findStart(list []Start, p *Partition) (start Start, listed bool) {
	start = Start{Incarnation: p.Group}
	i, listed := slices.BinarySearchFunc(list, start, compareStarts)
	if listed {
		start = list[i]
	}
	return start, listed
}

// StartOf returns the start of a group in a partition of which it has committed no message. Its offset may be UnknownStart.
func (v *View) StartOf(g *ConsumerGroup, p *Partition) (_ Start, isKept bool) {
	list, isKept := cow.Get(v.s.groups.starts.lists, g.key())
	start, listed := findStart(list, p)
	if !g.KeepsOffsets() {
		return start, isKept
	}
	_, isCommitted := g.Subscription.Offset(p.ID) // Such commits also expire, and are deleted in other ways.
	return start, listed && isCommitted
}

// CreateGroupWithStarts completes the body that Admit returns for CreateConsumerGroup. first may return UnknownStart.
func (v *View) CreateGroupWithStarts(body []byte, first func(*Partition) uint64) []byte {
	req, _ := schema.DecodeCreateGroupRequest(body) // The admission has encoded it.
	t, code := v.s.catalog.topic(req.Stream, req.Topic)
	if code != galgo.CodeOK || !v.s.level.Has(schema.ReportedLosses) {
		return body
	}
	var list []Start
	for p := range v.Partitions(t) {
		offset := first(p)
		if offset > 0 || p.PurgeGeneration > 0 {
			list = append(list, Start{p.Incarnation(), offset})
		}
	}
	if len(list) > startsMax {
		return body
	}
	slices.SortFunc(list, compareStarts)
	return appendStarts(body, list)
}

// groupCreation is the body of CreateConsumerGroup in the log.
//
//	size  field
//	      request  schema.CreateGroupRequest
//	      starts   see appendStarts; only from level 7, and if the primary has recorded them
type groupCreation struct {
	schema.CreateGroupRequest
	starts    []Start
	hasStarts bool
}

func decodeGroupCreation(body []byte) (groupCreation, error) {
	req, err := schema.DecodeCreateGroupRequest(body)
	c := groupCreation{CreateGroupRequest: req}
	if err != nil || len(req.Append(nil)) >= len(body) {
		return c, err
	}
	r := stored.NewReader("create consumer group body", body[len(req.Append(nil)):])
	c.starts, c.hasStarts = readStarts(r), true
	return c, r.End()
}

// keepStarts does without them in a large state, whose room is needed for things that clients cannot do without.
func (s *state) keepStarts(g *ConsumerGroup, list []Start) {
	if s.size() < StateMax/2 && len(list) <= startsMax {
		s.groups.starts.put(g.key(), list)
	} else {
		s.groups.starts.remove(g.key())
	}
}

// appendStarts appends
//
//	size  field
//	   4  starts       count; each, ascending by partition:
//	   8    incarnation
//	   8    offset     all ones if it is unknown
func appendStarts(b []byte, list []Start) []byte {
	b = le.AppendUint32(b, uint32(len(list)))
	for _, s := range list {
		b = le.AppendUint64(le.AppendUint64(b, s.Incarnation), s.Offset)
	}
	return b
}

func readStarts(r *stored.Reader) (list []Start) {
	for i := range r.Count(startsMax, startSize) {
		s := Start{r.Uint64(), r.Uint64()}
		if i > 0 && compareStarts(s, list[i-1]) <= 0 {
			r.Fail(stored.ErrCorrupt, "the start %d of a consumer group is out of order", i)
		}
		list = append(list, s)
	}
	return list
}

// StartChange is the body of schema.OperationMoveGroupStart.
//
//	off  size  field
//	  0     1  version      1
//	  1     8  partition    its consensus group
//	  9     4  group        id of the consumer group
//	 13     8  incarnation  of the partition
//	 21     8  offset
type StartChange struct {
	Partition uint64
	Group     uint32
	Start
}

func (c StartChange) Encode() []byte {
	b := le.AppendUint32(le.AppendUint64([]byte{stored.BodyVersion}, c.Partition), c.Group)
	return le.AppendUint64(le.AppendUint64(b, c.Incarnation), c.Offset)
}

// DecodeStartChange reads the body of schema.OperationMoveGroupStart.
func DecodeStartChange(body []byte) (StartChange, error) {
	r := stored.NewReader("move group start body", body)
	r.Version(stored.BodyVersion)
	c := StartChange{r.Uint64(), r.Uint32(), Start{r.Uint64(), r.Uint64()}}
	return c, r.End()
}

// moveGroupStart ignores a change whose partition or group is gone.
func (s *state) moveGroupStart(c StartChange) Output {
	done := Output{Body: schema.AppendResultOK(nil)}
	p, exists := s.catalog.PartitionOf(c.Partition)
	if !exists || p.Incarnation() != c.Incarnation {
		return done
	}
	key := keyOfTopic(p.Stream, p.Topic).group(c.Group)
	g, exists := cow.Get(s.groups.records, key)
	if exists && (g.hasBegun() || s.size() < StateMax-growthMax) {
		s.groups.noteBeginning(g, s.timestamp)
	}
	if !cow.Has(s.groups.starts.lists, key) {
		return done
	}
	t, _ := s.catalog.TopicOf(p)
	s.changeStarts(t, g, func(other *Partition, start Start, listed bool) (Start, bool) {
		if other.ID == p.ID {
			return c.Start, c.Offset > 0 || p.PurgeGeneration > 0
		}
		return start, listed
	})
	return done
}

// startAtCommits precedes the purge of a topic, which rewinds the commits that the metadata has.
func (s *state) startAtCommits(t *Topic) {
	for _, g := range slices.Collect(s.groups.ConsumerGroups(t)) {
		if !g.KeepsOffsets() || !s.level.Has(schema.ReportedLosses) {
			continue
		}
		s.changeStarts(t, g, func(p *Partition, start Start, listed bool) (Start, bool) {
			o, isCommitted := g.Subscription.Offset(p.ID)
			if listed && o.Next <= 0 { // It has read nothing since an earlier purge.
				return start, isCommitted
			}
			return Start{p.Incarnation(), uint64(max(o.Next, 0))}, isCommitted
		})
	}
}

// leavePurged forgets where a purge has rewound a commit from, because the group commits again. A later commit of offset 0 is a seek.
func (s *state) leavePurged(g *ConsumerGroup, p *Partition) {
	if p.PurgeGeneration == 0 || !g.KeepsOffsets() {
		return
	}
	list, _ := cow.Get(s.groups.starts.lists, g.key())
	start, listed := findStart(list, p)
	if listed && start.Generation() < p.PurgeGeneration {
		s.groups.starts.put(g.key(), slices.DeleteFunc(slices.Clone(list), func(other Start) bool { return other == start }))
	}
}

// changeStarts lists what change returns for each partition, and so forgets the deleted ones.
func (s *state) changeStarts(t *Topic, g *ConsumerGroup, change func(p *Partition, start Start, listed bool) (Start, bool)) {
	old, _ := cow.Get(s.groups.starts.lists, g.key())
	var list []Start
	for p := range s.catalog.Partitions(t) {
		start, listed := findStart(old, p)
		start, listed = change(p, start, listed)
		if listed {
			list = append(list, start)
		}
	}
	slices.SortFunc(list, compareStarts)
	s.keepStarts(g, list)
}

// appendGroupStarts appends
//
//	size  field
//	   4  groups    count; each, ascending:
//	  12    key     of the topic as u64, and the id of the group as u32, both big endian
//	        starts  see appendStarts
func (s *state) appendGroupStarts(b []byte) []byte {
	b = le.AppendUint32(b, uint32(cow.Len(s.groups.starts.lists)))
	cow.Each(s.groups.starts.lists, func(key groupKey, list []Start) bool {
		b = appendStarts(append(b, key...), list)
		return true
	})
	return b
}

func (s *state) decodeGroupStarts(r *stored.Reader) {
	var before groupKey
	for range r.Count(StateMax, groupKeySize+4) {
		key, list := groupKey(r.Bytes(groupKeySize)), readStarts(r)
		if r.Err() != nil || !cow.Has(s.groups.records, key) || key <= before || !s.level.Has(schema.ReportedLosses) {
			r.Fail(stored.ErrCorrupt, "the starts of the consumer group %x are out of order, lack their group, or are recorded below level 7", key)
			return
		}
		s.groups.starts.put(key, list)
		before = key
	}
}
