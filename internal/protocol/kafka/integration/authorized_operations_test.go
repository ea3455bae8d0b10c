package integration

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"galgo"
	"galgo/client"
	"galgo/internal/protocol/kafka/kafkatest"
)

func TestAuthorizedOperationsFollowThePermissions(t *testing.T) {
	t.Parallel()
	n := withTopic(kafkatest.Start(t), 1)
	rights := &galgo.Permissions{Streams: []galgo.StreamPermissions{{Topics: []galgo.TopicPermissions{topicRights[sender]}}}}
	if _, err := n.Client().CreateUser(t.Context(), client.UserSpec{Name: sender, Password: "password", Permissions: rights}); err != nil {
		t.Fatal(err)
	}
	for c, want := range map[*kgo.Client]string{
		n.Kafka(): "[READ WRITE CREATE DELETE ALTER DESCRIBE DESCRIBE_CONFIGS ALTER_CONFIGS] [CREATE ALTER DESCRIBE CLUSTER_ACTION DESCRIBE_CONFIGS ALTER_CONFIGS IDEMPOTENT_WRITE]",
		n.Kafka(kgo.SASL(plain.Auth{User: sender, Pass: "password"}.AsMechanism())): "[WRITE DESCRIBE] [DESCRIBE IDEMPOTENT_WRITE]",
	} {
		topics, err := (&kmsg.MetadataRequest{IncludeTopicAuthorizedOperations: true}).RequestWith(t.Context(), c)
		if err != nil {
			t.Fatal(err)
		}
		cluster, err := (&kmsg.DescribeClusterRequest{EndpointType: 1, IncludeClusterAuthorizedOperations: true}).RequestWith(t.Context(), c)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(kadm.DecodeACLOperations(topics.Topics[0].AuthorizedOperations), kadm.DecodeACLOperations(cluster.ClusterAuthorizedOperations)); got != want {
			t.Errorf("the operations are %s, want %s", got, want)
		}
	}
}
