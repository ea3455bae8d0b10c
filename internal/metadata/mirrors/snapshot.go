package mirrors

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/stored"
)

var le = binary.LittleEndian

// Size returns the bytes that AppendSection appends.
func (t *Table) Size() int {
	return 4 + t.mirrors.Bytes + t.topics.Bytes + 4 + t.stops.Bytes + t.unreadable.Bytes + 4 + t.ends.Bytes
}

func (m *Mirror) size() int {
	return 40 + 1 + 8*int(min(m.WasCompleteAt, 1)) + 1 + len(m.Name) + 1 + len(m.ClusterID) + 1 + 12 + 4 + len(m.Settings) + 4 + len(m.Sealed) + 4 + 16*len(m.ACLs) + 4
}

func (t *Topic) size() int { return 1 + len(t.Name) + 16 + 8 + 16 + 4 }
func (s *Stop) size() int  { return 32 + 1 + 4 + len(s.Detail) }

const flagPromoted, flagWasComplete = 1, 2

func (m *Mirror) flags() (flags uint8) {
	if m.Promoted {
		flags |= flagPromoted
	}
	if m.WasCompleteAt > 0 {
		flags |= flagWasComplete
	}
	return flags
}

// AppendSection appends what DecodeSection reads.
func (t *Table) AppendSection(b []byte) []byte {
	b = stored.AppendList(b, slices.Collect(t.All()), func(b []byte, m *Mirror) []byte {
		b = append(stored.AppendUint64s(b, m.ID, m.Version, m.CreatedAt, m.CompleteAt, m.PointAt), m.flags())
		if m.WasCompleteAt > 0 {
			b = le.AppendUint64(b, m.WasCompleteAt)
		}
		b = Create{m.Name, m.ClusterID, m.IsGalgo, m.Creator, m.Settings, m.Sealed}.append(b)
		return stored.AppendList(appendSums(b, m.ACLs), slices.Collect(t.Topics(m.ID)), appendTopic)
	})
	stops := slices.AppendSeq(slices.Collect(cow.From(t.stops, 0)), cow.From(t.unreadable, 0))
	slices.SortFunc(stops, compareStops)
	b = stored.AppendList(b, stops, func(b []byte, s *Stop) []byte { return appendStop(b, *s) })
	return stored.AppendList(b, slices.Collect(cow.From(t.ends, 0)), func(b []byte, e *End) []byte { return appendEnd(b, *e) })
}

// DecodeSection fills an empty table.
//
//	size  field
//	   4  mirrors         count; each, ascending by id:
//	  40    id, version, created at, complete at, point at
//	   1    flags         1: promoted; from level 7, 2: has the next field
//	   8    was complete  at; not 0
//	 1+n    name
//	 1+n    cluster id    of the source
//	   1    is galgo
//	  12    creator       user and born
//	 4+n    settings
//	 4+n    credentials   encrypted
//	 4+n    claimed ACLs  count; their sums of 16 bytes, ascending
//	   4    topics        count; each, ascending by name:
//	 1+n      name
//	  16      source id
//	   8      stream, topic
//	  16      added, end sum
//	   1      phase       0: following; 1: closing; 2: open
//	   1      gone        0, or the reason 1 or 2
//	   2      lost, at point
//	   4  stops           count; each, ascending by group. An unreadable one may follow another of its group:
//	  32    group, offset, to, accepted at
//	   1    reason        1: deleted; 2: recreated; 3: truncated; 4: purged; 5: expired; 6: tombstones; 7: unreadable;
//	                      8: unverified; 9: promoted
//	 4+n    detail
//	   4  ends            count; each, ascending by group:
//	  24    group, stable, next
//	 4+n    hidden        count; first and end offset of each range, u64
func (t *Table) DecodeSection(r *stored.Reader, hasPartition func(group uint64) bool) {
	var id uint64
	for range r.Count(MirrorsMax, 1) {
		m := Mirror{ID: r.Uint64(), Version: r.Uint64(), CreatedAt: r.Uint64(), CompleteAt: r.Uint64(), PointAt: r.Uint64()}
		flags := r.Uint8()
		m.Promoted = flags&flagPromoted != 0
		if flags&flagWasComplete != 0 {
			m.WasCompleteAt = r.Uint64()
		}
		readCreate(r).Fill(&m)
		m.ACLs = readClaims(r)
		if _, taken := t.Named(m.Name); taken || m.ID <= id || m.ID == math.MaxUint64 || flags != m.flags() {
			r.Fail(stored.ErrCorrupt, "mirror %q is out of order, has an unknown flag, or its name is taken", m.Name)
			return
		}
		id = m.ID
		t.Put(m)
		t.decodeTopics(r, id)
	}
	before := Stop{Reason: Unreadable} // All stops follow it, because no partition has the group 0.
	for range r.Count(math.MaxUint32, 1) {
		s := readStop(r)
		if compareStops(&before, &s) >= 0 || s.Reason == 0 || !hasPartition(s.Group) {
			r.Fail(stored.ErrCorrupt, "the stop of group %d is out of order, or lacks its reason or its partition", s.Group)
			return
		}
		before = s
		t.PutStop(s)
	}
	t.decodeEnds(r, hasPartition)
}

func appendTopic(b []byte, t *Topic) []byte {
	b = le.AppendUint32(le.AppendUint32(append(stored.AppendName(b, t.Name), t.SourceID[:]...), t.Stream), t.Topic)
	b = stored.AppendBool(append(stored.AppendUint64s(b, t.Added, t.EndSum), uint8(t.Phase), uint8(t.Gone)), t.Lost)
	return stored.AppendBool(b, t.AtPoint)
}

func (t *Table) decodeTopics(r *stored.Reader, mirror uint64) {
	before := ""
	for range r.Count(TopicsMax, 1) {
		e := Topic{
			Mirror: mirror, Name: r.Name(1, galgo.NameMax), SourceID: r.Array16(), Stream: r.Uint32(), Topic: r.Uint32(),
			Added: r.Uint64(), EndSum: r.Uint64(), Phase: Phase(r.Uint8()), Gone: readReason(r, Recreated), Lost: r.Bool(), AtPoint: r.Bool(),
		}
		if _, taken := t.ReadOnlyAt(e.Stream, e.Topic); e.Name <= before || e.Phase > Open || e.Phase != Open && taken {
			r.Fail(stored.ErrCorrupt, "the mirrored topic %q is out of order, has an unknown phase, or has no topic of its own", e.Name)
			return
		}
		before = e.Name
		t.PutTopic(e)
	}
}

// compareStops gives the order in a snapshot. In that order, no stop that is put replaces another.
func compareStops(a, b *Stop) int {
	rank := func(s *Stop) int {
		if s.Reason == Unreadable {
			return 1
		}
		return 0
	}
	return cmp.Or(cmp.Compare(a.Group, b.Group), rank(a)-rank(b))
}

func appendStop(b []byte, s Stop) []byte {
	return appendTexts(append(stored.AppendUint64s(b, s.Group, s.Offset, s.To, s.AcceptedAt), uint8(s.Reason)), s.Detail)
}

func readStop(r *stored.Reader) Stop {
	return Stop{Group: r.Uint64(), Offset: r.Uint64(), To: r.Uint64(), AcceptedAt: r.Uint64(), Reason: readReason(r, Promoted), Detail: readText(r, DetailMax)}
}

func readReason(r *stored.Reader, most Reason) Reason {
	reason := Reason(r.Uint8())
	if reason > most {
		r.Fail(stored.ErrCorrupt, "the reason is %d, want at most %d", reason, most)
	}
	return reason
}

func appendTexts(b []byte, texts ...string) []byte {
	for _, text := range texts {
		b = append(le.AppendUint32(b, uint32(len(text))), text...)
	}
	return b
}

func readText(r *stored.Reader, most uint64) string { return string(r.Bytes(uint64(r.Count(most, 1)))) }
