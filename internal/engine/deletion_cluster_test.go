package engine

import (
	"fmt"
	"testing"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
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
// still carry out later deletions: their answers wait for that.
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

	if s.repeats(late, schema.OperationDeleteSegments, deleteOneSegment) {
		t.Fatalf("the replica says that the segment is deleted, and begins at offset %d", s.firstOffset(late))
	}
	s.wantOthersRepeated(late)
}

// After a start a node cannot tell which deletions its partitions still lack. Only repeated deletions wait for that.
func TestPartitionThatLagsAfterAStartHoldsBackOnlyDeletions(t *testing.T) {
	const late = 2
	s := newSegmented(t)
	s.fill(3)
	s.call(s.admin, schema.OperationDeleteSegments, deleteOneSegment)
	s.allBeginAt(2)
	s.lose(late)
	s.lost = func(m vsr.Message) bool { return m.To == late && m.Group != vsr.MetadataGroup }
	s.start(late, true)
	s.until("the new disk has the metadata", s.nodes[late].engine.Current)
	s.handOver(uint64(vsr.MetadataGroup), late)
	if s.repeats(late, schema.OperationDeleteSegments, deleteOneSegment) {
		t.Fatal("an empty replica says that the segment is deleted")
	}
	s.wantOthersRepeated(late)
}

// repeats sends the last request of the administrator again for a while, and reports whether a node repeats its answer.
func (s segmented) repeats(node int, op schema.Operation, body []byte) (answered bool) {
	for range 50 {
		req := metadata.Request{Operation: op, Client: s.admin.id, Session: s.admin.epoch, Request: s.admin.request, Body: body}
		s.nodes[node].engine.Metadata(req, func(a metadata.Response) { answered = answered || a.Outcome == metadata.OutcomeReply })
		s.round()
	}
	return answered
}

// wantOthersRepeated checks that a deletion which waits holds back no other answer, and ends when the replica catches up.
func (s segmented) wantOthersRepeated(node int) {
	s.t.Helper()
	other, body := s, schema.CreateStreamRequest{Name: "other"}.Append(nil)
	other.admin = s.signInAt(1, node)
	other.call(other.admin, schema.OperationCreateStream, body)
	if !other.repeats(node, schema.OperationCreateStream, body) {
		s.t.Error("the answer to another request is not repeated")
	}
	s.lost = func(vsr.Message) bool { return false }
	s.allBeginAt(2)
	if !s.repeats(node, schema.OperationDeleteSegments, deleteOneSegment) {
		s.t.Error("the deletion is done, and not answered")
	}
}

// A primary whose metadata lags may take a commit of a consumer group that is deleted. Another replica can get that in a
// checkpoint, after it has swept the group's offsets.
func TestOffsetOfADeletedGroupThatComesWithACheckpointIsSwept(t *testing.T) {
	const sweeper, late = 1, 2
	s := newSegmented(t)
	s.call(s.admin, schema.OperationCreateConsumerGroup, schema.CreateGroupRequest{Stream: galgo.NamedID("s"), Topic: galgo.NamedID("t"), Name: "g"}.Append(nil))
	s.call(s.admin, schema.OperationJoinConsumerGroup, namedGroup())
	s.send(s.group, "m")
	s.stepDownTo(sweeper)
	unheard := func(m vsr.Message) bool { return m.To == late && m.Group == vsr.MetadataGroup }
	s.lost = unheard
	s.call(s.admin, schema.OperationDeleteConsumerGroup, namedGroup())
	s.stepDownTo(late)
	s.lost = func(m vsr.Message) bool { return unheard(m) || m.To == sweeper && m.Group != vsr.MetadataGroup }
	s.commitAs(s.group, s.admin.id, 0)
	s.sendMany(s.group, nil, 300)
	s.checkpoints()
	s.lost = unheard
	s.all(s.group, 301)
	if s.data[vsr.MessageChunk] == 0 {
		t.Fatal("no checkpoint was taken")
	}
	s.stepDownTo(sweeper)
	found := true
	s.until("the offset is gone", func() bool {
		s.nodes[sweeper].engine.Offset(s.group, galgo.ConsumerGroup, 0, func(r partition.OffsetReply) { found = r.Found || r.Code != galgo.CodeOK })
		return !found
	})
}

// stepDownTo has the primaries of the partition give it up until a node leads it. No node restarts.
func (s segmented) stepDownTo(node int) {
	s.t.Helper()
	for range 2 * len(s.nodes) {
		s.idle(10)
		from := s.leader(s.group)
		if from == node {
			return
		}
		s.stepDown(from, backend.StepDown{Group: s.group})
	}
	s.t.Fatalf("node %d does not get to lead", node)
}
