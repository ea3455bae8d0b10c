package integration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/protocol/kafka/kafkatest"
)

// producesAndCommits tries both twice, so that the connection remembers what it has checked. It returns the last base offset.
func (c *crew) producesAndCommits(produce, commit *kerr.Error) (base int64) {
	c.t.Helper()
	for range 2 {
		produced := producedIn(c.conn.Ask(produceTo(crewTopic, plainBatch(1))))
		c.code(produced.ErrorCode, produce)
		c.code(c.commit(&kmsg.JoinGroupResponse{Generation: -1}, 0, 1, ""), commit)
		base = produced.BaseOffset
	}
	return base
}

func TestConnectionLosesItsRightsAtOnce(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	ann := c.withACLs("ann", "write topic "+crewTopic, "read topic "+crewTopic, "read group crew")
	ann.producesAndCommits(nil, nil)
	allow(t, c.Node, "ann !write topic "+crewTopic)
	c.producesAndCommits(nil, nil) // All connections share what is known of the partition.
	ann.producesAndCommits(kerr.TopicAuthorizationFailed, nil)
	c.withdraw("ann", kmsg.ACLResourceTypeTopic)
	ann.producesAndCommits(kerr.TopicAuthorizationFailed, kerr.TopicAuthorizationFailed)
	allow(t, c.Node, "ann write topic "+crewTopic, "ann read topic "+crewTopic)
	ann.producesAndCommits(nil, nil)
	c.ok(c.own.DeleteUser(t.Context(), galgo.NamedID("ann")))
	if ann.conn.Ask(produceTo(crewTopic, plainBatch(1))) != nil {
		t.Error("a deleted user is served")
	}
}

func TestConnectionFindsATopicThatIsCreatedAgain(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	c.is(c.producesAndCommits(nil, nil), "11")
	c.deleteOrders()
	c.makeTopic("orders")
	c.is(c.producesAndCommits(nil, nil), "1")
	c.is(c.offsets(), "[0:1]")
	c.deleteOrders()
	c.producesAndCommits(kerr.UnknownTopicOrPartition, kerr.UnknownTopicOrPartition)
}

// A connection decodes each commit into the memory of the last one.
func TestCommitsOfAConnectionShareNoFields(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	type partitions = []kmsg.OffsetCommitRequestTopicPartition
	long := strings.Repeat("x", 2000)
	for _, step := range []struct {
		version         int16
		instance        *string
		partitions      partitions
		codes, afterAll string
	}{
		{8, new("i"), partitions{{Offset: 1, LeaderEpoch: 7, Metadata: new("first")}, {Partition: 1, Offset: 2, LeaderEpoch: 8, Metadata: new("second")}}, "[0 0]", "[1 7 first 2 8 second]"},
		{2, nil, partitions{{Offset: 3}}, "[0]", "[3 -1  2 8 second]"},
		{6, nil, partitions{{Partition: 9}, {Offset: 4, LeaderEpoch: 5, Metadata: new("third")}}, "[3 0]", "[4 5 third 2 8 second]"},
		{9, nil, partitions{{Offset: 5, LeaderEpoch: 6, Metadata: &long}}, "[0]", "[5 6 " + long + " 2 8 second]"},
		{5, nil, partitions{{Offset: 6, Metadata: new("4")}}, "[0]", "[6 -1 4 2 8 second]"},
		{8, nil, nil, "[]", "[6 -1 4 2 8 second]"},
	} {
		q := &kmsg.OffsetCommitRequest{Version: step.version, Group: "crew", Generation: -1, InstanceID: step.instance}
		if step.partitions != nil {
			q.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: crewTopic, Partitions: step.partitions}}
		}
		var codes, stored []any
		for _, topic := range c.conn.Ask(q).(*kmsg.OffsetCommitResponse).Topics {
			for _, p := range topic.Partitions {
				codes = append(codes, p.ErrorCode)
			}
		}
		for _, p := range c.conn.Ask(&kmsg.OffsetFetchRequest{Version: 7, Group: "crew"}).(*kmsg.OffsetFetchResponse).Topics[0].Partitions {
			stored = append(stored, p.Offset, p.LeaderEpoch, *p.Metadata)
		}
		c.is(fmt.Sprint(codes, stored), step.codes+" "+step.afterAll)
	}
}
