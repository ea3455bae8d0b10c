package kafka

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/kafka/coordinator"
	"galgo/internal/protocol/kafka/gaps"
)

// A mirror reads a consistent point with a tagged OffsetFetch, and then a tagged ListOffsets. See M10 of decision 51.

// nativeCommits has commits that partitions store.
type nativeCommits map[nativeCommitKey]schema.CommittedOffset

type nativeCommitKey struct {
	partition uint64
	group     uint32
}

func readNativeCommits(s *groupReader) (_ nativeCommits, ok bool) {
	all := nativeCommits{}
	for g := range s.view.AllConsumerGroups() {
		if g.KeepsOffsets() || !seesOffsets(s.view, s.session.Actor, s.view.TopicOfGroup(g)) || s.view.IsRestoring(s.view.TopicOfGroup(g)) {
			continue
		}
		for p := range s.view.Partitions(s.view.TopicOfGroup(g)) {
			switch o, found, code := s.committed(g.Name, p); {
			case code != galgo.CodeOK:
				return nil, false
			case found:
				all[nativeCommitKey{p.Group, g.ID}] = o
			}
		}
	}
	return all, true
}

func (s *groupReader) committed(group string, p *metadata.Partition) (_ schema.CommittedOffset, found bool, _ galgo.Code) {
	if s.earlier != nil {
		t, _ := s.view.TopicOf(p)
		if g, exists := s.view.ConsumerGroup(t, galgo.NamedID(group)); exists && !g.KeepsOffsets() {
			o, found := s.earlier[nativeCommitKey{p.Group, g.ID}]
			return o, found, galgo.CodeOK
		}
	}
	return s.conn.Consumer().Committed(s.ctx, s.view, group, p)
}

// offsetsAtOneOp returns the named groups and all that the user may see. The commits in partitions come first, because a later
// one may rest on a transaction that the op has not committed.
func offsetsAtOneOp(r *request, q *kmsg.OffsetFetchRequest) kmsg.Response {
	earlier, ok := readNativeCommits(r.readGroups())
	r.refreshed = len(earlier) == 0
	s, a := r.readGroups(), new(kmsg.OffsetFetchResponse)
	if s.earlier = earlier; !ok || !r.refresh() {
		a.Groups = []kmsg.OffsetFetchResponseGroup{{ErrorCode: kerr.CoordinatorLoadInProgress.Code}}
		return a
	}
	names := slices.Collect(maps.Keys(s.native()))
	for k := range s.view.CoordinatedGroups() {
		if s.view.AllowsCoordinatedGroup(r.session.Actor, needsOf(r).group, k.Name) { // as for ListGroups
			names = append(names, k.Name)
		}
	}
	for _, g := range q.Groups {
		names = append(names, g.Group)
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		topics, err := s.offsets(kmsg.OffsetFetchRequestGroup{Group: name})
		a.Groups = append(a.Groups, kmsg.OffsetFetchResponseGroup{Group: name, Topics: topics, ErrorCode: coordinator.Code(err)})
	}
	a.UnknownTags.Set(gaps.Tag, gaps.AppendOp(nil, s.view.Op()))
	return a
}

// hiddenPerResponse bounds the ranges of a response, because a short request may name a partition many times.
const hiddenPerResponse = 1 << 16

// addEnds gives each partition that has an offset its gaps.End, and the high watermark that belongs to that.
func addEnds(r *request, q *kmsg.ListOffsetsRequest, a *kmsg.ListOffsetsResponse) {
	asked, _ := gaps.In(&q.UnknownTags)
	op, room := gaps.DecodeOp(asked), hiddenPerResponse
	if op > r.conn.View().Op() && (!r.refresh() || op > r.conn.View().Op()) {
		op = 0
	}
	for _, t := range a.Topics {
		for i := range t.Partitions {
			if p := &t.Partitions[i]; p.ErrorCode == 0 && room > 0 {
				room -= addEnd(r, partitionName{topic: t.Topic, index: p.Partition}, op, p)
			}
		}
	}
}

func addEnd(r *request, name partitionName, op uint64, to *kmsg.ListOffsetsResponseTopicPartition) (ranges int) {
	l, code := r.describeLog(name)
	if code != 0 {
		return 0
	}
	p, base := broker.PointOf(r.ctx, r.conn, l.Group(), op), l.Base()
	if p == nil || l.Stats.Generation != l.Partition().PurgeGeneration {
		return 0
	}
	end := gaps.End{Gap: gapsFieldOf(&l), Cleaned: base + p.Cleaned, Known: p.Known, Stable: base + p.Stable, Next: base + p.Next}
	for _, h := range p.Hidden {
		end.Hidden = append(end.Hidden, gaps.Range{From: base + h.From, To: base + h.To})
	}
	to.Offset = int64(base + p.End)
	to.UnknownTags.Set(gaps.Tag, end.Append(nil))
	_, versions := r.conn.View().Registry().Counts()
	gaps.Extras{Ungrouped: uint32(p.Ungrouped), HasSchema: versions > 0}.SetIn(&to.UnknownTags)
	addKeyNotes(r.conn.View(), l.Partition(), &to.UnknownTags)
	return len(end.Hidden)
}

// addKeyNotes follows the read of a partition's records or end, because a topic gets the notes before the messages that need them.
func addKeyNotes(view *metadata.View, p *metadata.Partition, to *kmsg.Tags) {
	t, exists := view.TopicOf(p)
	if exists && t.Options.Configs.MayHideKeys() {
		gaps.SetHiddenKeys(to, t.Options.HiddenKeysMovedAt())
	}
}
