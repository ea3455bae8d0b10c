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
// what was deleted there since, the metadata records where each partition began when the group was created.

// UnknownStart is the offset of a partition whose replicas the primary has not heard of lately.
const UnknownStart = math.MaxUint64

// Start is the first offset that a partition had. A group lists only those that are not 0, so partitions that are added or
// purged later need no entry.
type Start struct{ Incarnation, Offset uint64 }

const (
	startSize = 16
	// startsMax bounds the list of a group, and so the growth of the state by one op.
	startsMax = 4096
)

// groupStarts has no entry for a group that a coordinator, a bundle or a restore has made, or that is from below Level7.
type groupStarts struct {
	lists cow.Map[groupKey, []Start] // each by incarnation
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

func compareStarts(a, b Start) int { return cmp.Compare(a.Incarnation, b.Incarnation) }

// StartOf returns the first offset that a group needs from a partition in which it has stored none. It may be UnknownStart.
// isKept is false for a group without starts.
func (v *View) StartOf(g *ConsumerGroup, p *Partition) (offset uint64, isKept bool) {
	list, isKept := cow.Get(v.s.groups.starts.lists, g.key())
	i, listed := slices.BinarySearchFunc(list, Start{Incarnation: p.Incarnation()}, compareStarts)
	if listed {
		return list[i].Offset, true
	}
	return 0, isKept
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
		if offset > 0 {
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
//	   4  starts       count; each, ascending:
//	   8    incarnation
//	   8    offset     not 0; all ones if it is unknown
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
		if s.Offset == 0 || i > 0 && s.Incarnation <= list[i-1].Incarnation {
			r.Fail(stored.ErrCorrupt, "the start %d of a consumer group is 0 or out of order", i)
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

// moveGroupStart ignores a change whose partition or group is gone. It also forgets the entries of purged and deleted partitions.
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
	old, isKept := cow.Get(s.groups.starts.lists, key)
	if !isKept {
		return done
	}
	t, _ := s.catalog.TopicOf(p)
	var list []Start
	for other := range s.catalog.Partitions(t) {
		i, listed := slices.BinarySearchFunc(old, Start{Incarnation: other.Incarnation()}, compareStarts)
		if listed && other.ID != p.ID {
			list = append(list, old[i])
		}
	}
	if c.Offset > 0 {
		list = append(list, c.Start)
	}
	slices.SortFunc(list, compareStarts)
	s.keepStarts(g, list)
	return done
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
