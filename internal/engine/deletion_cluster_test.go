package engine

import (
	"fmt"
	"testing"

	"galgo"
	"galgo/internal/codec"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr"
)

// segmented is three nodes with one partition, whose segments take two messages of fill each.
type segmented struct {
	*cluster
	admin *session
	group uint64
}

func newSegmented(t *testing.T) segmented {
	c := newCluster(t, 3, worldConfig())
	admin, group := c.begin()
	options, err := codec.NewOptions([]galgo.Header{{Key: galgo.StringValue(galgo.OptionSegmentSize), Value: galgo.Uint64Value(1 << 20)}})
	if err != nil {
		t.Fatal(err)
	}
	c.call(admin, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Name: "t", Partitions: 1, Options: options}.Append(nil))
	return segmented{c, admin, group("t", 0)}
}

func (s segmented) fill(messages int) {
	for range messages {
		s.send(s.group, big("m", 600<<10))
	}
}

var deleteOneSegment = schema.DeleteSegmentsRequest{Stream: galgo.NamedID("s"), Topic: galgo.NamedID("t"), Segments: 1}.Append(nil)

func (s segmented) firstOffset(node int) uint64 {
	f, _ := s.nodes[node].engine.Stats(s.group)
	return f.FirstOffset
}

func (s segmented) allBeginAt(offset uint64) {
	s.t.Helper()
	for i, w := range s.nodes {
		if w != nil {
			s.until(fmt.Sprintf("node %d begins at offset %d", i, offset), func() bool { return s.firstOffset(i) == offset })
		}
	}
}

// handOver restarts the primaries of a group until it is the turn of a node.
func (s segmented) handOver(group uint64, to int) {
	s.t.Helper()
	s.until(fmt.Sprintf("node %d leads group %d", to, group), func() bool {
		from := s.leads(group)
		if from >= 0 && from != to {
			s.kill(from)
			s.start(from, false)
		}
		return from == to
	})
}

// A backup may apply a purge from the partition's log before its own metadata tells of it. As the primary it must
// still carry out later deletions: their answers wait for that, and all repeated answers of the metadata behind them.
func TestSegmentsAreDeletedByWhoLearntOfAPurgeFromTheLog(t *testing.T) {
	const late = 2
	s := newSegmented(t)
	s.fill(1)
	s.all(s.group, 1)
	s.lost = func(m vsr.Message) bool { return m.To == late && m.Group == vsr.MetadataGroup }
	s.call(s.admin, schema.OperationPurgeTopic, topicBody("t"))
	s.all(s.group, 0)
	s.lost = func(vsr.Message) bool { return false }
	s.fill(3)
	s.handOver(s.group, late)
	s.call(s.admin, schema.OperationDeleteSegments, deleteOneSegment)
	s.allBeginAt(2)
}

// A replica that lags finds nothing to delete, as it lacks the segment. That is no reason to say that it is deleted.
func TestDeletionIsNotAnsweredByWhoLacksTheSegment(t *testing.T) {
	const late = 2
	s := newSegmented(t)
	s.fill(1)
	s.all(s.group, 1)
	s.lost = func(m vsr.Message) bool { return m.To == late && m.Group != vsr.MetadataGroup }
	s.fill(2)
	s.call(s.admin, schema.OperationDeleteSegments, deleteOneSegment)
	s.handOver(uint64(vsr.MetadataGroup), late)

	answered := false
	repeat := func() bool {
		s.nodes[late].engine.Metadata(metadata.Request{
			Operation: schema.OperationDeleteSegments, Client: s.admin.id, Session: s.admin.epoch, Request: s.admin.request, Body: deleteOneSegment,
		}, func(a metadata.Answer) {
			if answered = a.Outcome == metadata.OutcomeReply; answered && s.firstOffset(late) != 2 {
				t.Fatalf("the replica says that the segment is deleted, and begins at offset %d", s.firstOffset(late))
			}
		})
		return answered
	}
	for range 50 {
		repeat()
		s.round()
	}
	s.lost = func(vsr.Message) bool { return false }
	s.until("the repeated request is answered", repeat)
}
