package node_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/client"
)

func TestAuditOfOffsets(t *testing.T) {
	t.Parallel()
	n, ctx := startAudited(t), t.Context()
	consumer := func(name string) galgo.Consumer {
		return galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NamedID(name)}
	}
	n.must(n.root.StoreOffset(ctx, consumer("set"), shop, orders, 0, 2))
	n.must(n.root.DeleteOffset(ctx, consumer("set"), shop, orders, 0))
	n.http("PUT /streams/shop/topics/orders/consumer-offsets", `{"consumer_id": "web", "partition_id": 0, "offset": 1}`)
	if n.ann.StoreOffset(ctx, consumer("set"), shop, orders, 0, 1) == nil {
		t.Fatal("ann has stored an offset")
	}

	_, err := n.root.Poll(ctx, client.PollRequest{Consumer: consumer("reader"), Stream: shop, Topic: orders, Strategy: galgo.FromNext(), Count: 3})
	n.must(err)
	for _, offset := range []uint64{1, 2, 0} {
		n.must(n.root.StoreOffset(ctx, consumer("reader"), shop, orders, 0, offset))
	}
	if got := strings.Count(n.logged(), "consumer=reader"); got != 1 {
		t.Errorf("two commits and a step back have %d records, want 1", got)
	}

	trim := &kmsg.DeleteRecordsRequest{Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: "shop.orders", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 2}}}}}
	n.kafka(trim)
	n.must(n.root.UpdatePermissions(ctx, galgo.NamedID("ann"), new(galgo.AllPermissions())))
	n.kafka(trim)

	const partition = " address=local stream=shop topic=orders partition=0 "
	n.want(
		`"store offset" user=iggy`+partition+`consumer=set offset=2 outcome=done`,
		`"delete offset" user=iggy`+partition+`consumer=set outcome=done`,
		`"store offset" user=iggy`+partition+`consumer=web offset=1 outcome=done`,
		`"change offset" user=ann`+partition+`consumer=set outcome=refused reason=Unauthorized`,
		`"store offset" user=iggy`+partition+`consumer=reader offset=0 outcome=done`,
		`DeleteRecords user=ann address=local partition=0 offset=2 topic=shop.orders outcome=refused`,
		`DeleteRecords user=ann address=local partition=0 offset=2 topic=shop.orders outcome=done`,
	)
}

// The first seek finds no offset to delete.
func TestAuditOfASeekToTheStart(t *testing.T) {
	t.Parallel()
	n := startAudited(t)
	for _, to := range []string{"start", "end", "start"} {
		n.http("POST /v1/streams/shop/topics/orders/groups/billing/seek", `{"to": "`+to+`"}`)
	}
	const record = `"seek to start" user=iggy address=local stream=shop topic=orders partition=0 group=billing outcome=done`
	if log := n.logged(); strings.Count(log, record) != 2 || strings.Contains(log, "delete offset") {
		t.Errorf("want two seeks to the start, and no deletion:\n%s", log)
	}
}
