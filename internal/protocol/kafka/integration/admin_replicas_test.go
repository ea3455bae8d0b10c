package integration

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
)

func TestReassignmentsAndElectionsAreChecked(t *testing.T) {
	t.Parallel()
	nodes := kafkatest.StartCluster(t, func(c *config.Config) { c.Cluster.Rebalance.Settled = time.Second })
	c, ctx := crewAt(t, nodes[1]), t.Context()
	admin := kadm.NewClient(c.Kafka())
	_, err := admin.CreateTopic(ctx, 3, 3, nil, "t")
	c.ok(err)

	for _, tc := range []struct {
		topic     string
		partition int32
		replicas  []int32
		want      *kerr.Error
	}{
		{"t", 0, []int32{2, 1, 0}, nil}, {"t", 0, []int32{1}, kerr.InvalidReplicationFactor}, {"t", 1, nil, kerr.NoReassignmentInProgress},
		{"t", 0, []int32{}, kerr.InvalidReplicaAssignment}, {"t", 0, []int32{0, 1, 1}, kerr.InvalidReplicaAssignment}, {"t", 0, []int32{0, 1, 3}, kerr.InvalidReplicaAssignment},
		{"t", 3, []int32{0}, kerr.UnknownTopicOrPartition}, {"t", -1, []int32{0}, kerr.UnknownTopicOrPartition}, {"none", 0, []int32{0}, kerr.UnknownTopicOrPartition},
	} {
		q := &kmsg.AlterPartitionAssignmentsRequest{Version: 1, Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{
			{Topic: tc.topic, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: tc.partition, Replicas: tc.replicas}}},
		}}
		c.code(c.conn.Ask(q).(*kmsg.AlterPartitionAssignmentsResponse).Topics[0].Partitions[0].ErrorCode, tc.want)
	}

	c.until("no election is needed", func() bool {
		return len(c.conn.Ask(&kmsg.ElectLeadersRequest{Version: 2}).(*kmsg.ElectLeadersResponse).Topics) == 0
	})
	elect := func(kind int8, partition int32) int16 {
		q := &kmsg.ElectLeadersRequest{Version: 2, ElectionType: kind, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: "t", Partitions: []int32{partition}}}}
		return c.conn.Ask(q).(*kmsg.ElectLeadersResponse).Topics[0].Partitions[0].ErrorCode
	}
	at := slices.IndexFunc(askMetadata(c.conn, false).Topics[0].Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return p.Replicas[0] == 2 })
	c.code(elect(0, int32(at)), kerr.ElectionNotNeeded)
	c.code(elect(0, 3), kerr.UnknownTopicOrPartition)
	nodes[2].Stop()
	c.until("another node leads", func() bool {
		return elect(0, int32(at)) == kerr.PreferredLeaderNotAvailable.Code && elect(1, int32(at)) == kerr.ElectionNotNeeded.Code
	})

	q := &kmsg.DescribeQuorumRequest{Version: 2, Topics: []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}}
	c.until("the quorum has the coordinator as its leader", func() bool {
		p := c.conn.Ask(q).(*kmsg.DescribeQuorumResponse).Topics[0].Partitions[0]
		return p.ErrorCode == 0 && p.LeaderID == c.coordinator() && len(p.CurrentVoters) == 3 && p.HighWatermark > 0
	})
}

func TestToolsRecogniseTheVersion(t *testing.T) {
	t.Parallel()
	c := crewAt(t, kafkatest.Start(t))
	versions := c.conn.Ask(&kmsg.ApiVersionsRequest{Version: 3}).(*kmsg.ApiVersionsResponse)
	c.is([]any{kversion.FromApiVersionsResponse(versions).VersionGuess(), versions.FinalizedFeatures[0].Name}, "[at least v3.9 group.version]")
	admin := kadm.NewClient(c.Kafka())
	quotas, err := admin.DescribeClientQuotas(t.Context(), false, nil)
	c.is([]any{len(quotas), err}, "[0 <nil>]")
	transactions, err := admin.ListTransactions(t.Context(), nil, nil)
	c.is([]any{len(transactions), err}, "[0 <nil>]")
	credentials, err := admin.DescribeUserSCRAMs(t.Context())
	c.is([]any{len(credentials), err}, "[1 <nil>]") // those of root
}
