package integration

import (
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"galgo"
	"galgo/client"
	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
)

// Each topic of such a request takes a temporary entry in the client table.
func TestARequestWithManyTopicsEvictsNoSession(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t, func(c *config.Config) { c.Metadata.ClientsTableMax = 200 })
	ctx, c, admin := t.Context(), n.Client(), kadm.NewClient(n.Kafka())
	stream, topic, group := galgo.NamedID("s"), galgo.NamedID("t"), galgo.NamedID("g")
	_, noTopic := c.Admin().CreateTopic(ctx, client.TopicSpec{Name: "s.t", Partitions: 1})
	_, noGroup := c.CreateConsumerGroup(ctx, stream, topic, "g")
	err := errors.Join(noTopic, noGroup, c.JoinConsumerGroup(ctx, stream, topic, group))
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for i := range 600 {
		names = append(names, fmt.Sprint("many.t", i))
	}
	created, notCreated := admin.CreateTopics(ctx, 1, 1, nil, names...)
	deleted, notDeleted := admin.DeleteTopics(ctx, names...)
	err = errors.Join(notCreated, created.Error(), notDeleted, deleted.Error())
	if err != nil || len(deleted) != len(names) {
		t.Fatalf("%d topics are deleted: %v", len(deleted), err)
	}
	_, isMember, err := c.SyncConsumerGroup(ctx, stream, topic, group)
	if err != nil || !isMember {
		t.Errorf("the client is still a member: %t, %v", isMember, err)
	}
}
