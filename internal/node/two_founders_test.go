package node

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"galgo/internal/broker/auth"
	"galgo/internal/metadata/schema"
	"galgo/internal/sys/freeport"
)

func TestTwoFoundersRefuseAnotherOrderOnlyInNewTopics(t *testing.T) {
	t.Parallel()
	cfg, ctx := members(t, 2), t.Context()
	ports, err := freeport.Take(len(cfg))
	if err != nil {
		t.Fatal(err)
	}
	for i := range cfg {
		cfg[i].Kafka.Enabled, cfg[i].Kafka.AnonymousUser, cfg[i].Cluster.Nodes[i].Ports.Kafka = true, auth.WellKnown, ports[i]
		cfg[i].Cluster.LevelMax = int(schema.Level3)
	}
	d := newDisaster(t, cfg)
	d.start(0, 1)
	d.kill(0, 1)
	cfg[0].Cluster.LevelMax, cfg[1].Cluster.LevelMax = 0, 0
	d.start(0, 1)
	c, err := kgo.NewClient(kgo.SeedBrokers(d.nodes[0].node.Bound().Kafka))
	d.must(nil, err)
	defer c.Close()
	admin := kadm.NewClient(c)
	d.must(admin.CreateTopic(ctx, 2, 2, nil, "old"))
	eventuallyNil(t, func() error { return d.nodes[0].node.cluster.services.Load().Resize.Upgrade(ctx, schema.LevelKnown) })
	for _, list := range [][]int32{{0, 1}, {1, 0}, {0}, {1}} {
		all, err := admin.AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{"old": {0: list, 1: {0, 1}}})
		if d.must(nil, err); all["old"][0].Err != nil || all["old"][1].Err != nil {
			t.Errorf("%d in a topic from before the upgrade: %+v", list, all)
		}
	}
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
