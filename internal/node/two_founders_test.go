package node

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"galgo/internal/broker/auth"
	"galgo/internal/sys/freeport"
)

func TestTwoFoundersRefuseAnotherOrder(t *testing.T) {
	t.Parallel()
	cfg, ctx := members(t, 2), t.Context()
	ports, err := freeport.Take(len(cfg))
	if err != nil {
		t.Fatal(err)
	}
	for i := range cfg {
		cfg[i].Kafka.Enabled, cfg[i].Kafka.AnonymousUser, cfg[i].Cluster.Nodes[i].Ports.Kafka = true, auth.WellKnown, ports[i]
	}
	d := newDisaster(t, cfg)
	d.start(0, 1)
	c, err := kgo.NewClient(kgo.SeedBrokers(d.nodes[0].node.Bound().Kafka))
	d.must(nil, err)
	defer c.Close()
	admin := kadm.NewClient(c)
	d.must(admin.CreateTopic(ctx, 1, 2, nil, "t"))
	topics, err := admin.ListTopics(ctx, "t")
	d.must(nil, err)
	ids := topics["t"].Partitions[0].Replicas
	for _, list := range [][]int32{ids, {ids[1], ids[0]}, ids[1:], ids[:1]} {
		all, err := admin.AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{"t": {0: list}})
		d.must(nil, err)
		if got, met := all["t"][0], slices.Equal(list, ids[:len(list)]); (got.Err == nil) != met || !met && !strings.Contains(got.ErrMessage, "two founders") {
			t.Errorf("%d in place of %d: %+v", list, ids, got)
		}
	}
}
