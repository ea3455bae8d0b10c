package node_test

import (
	"testing"

	"galgo/client"
)

func TestAuditOfQueues(t *testing.T) {
	t.Parallel()
	n, ctx := startAudited(t), t.Context()
	q := n.root.Queue("shop.orders", "q")
	_, err := q.Create(ctx, client.End(), client.QueueOptions{})
	n.must(err)
	_, err = q.Update(ctx, client.QueueOptions{Attempts: new(uint32(2))})
	n.must(err)
	if n.ann.Queue("shop.orders", "q").Delete(ctx, true) == nil {
		t.Fatal("ann has deleted the queue")
	}
	n.must(q.Delete(ctx, true))
	const about = " user=iggy address=local stream=shop topic=orders queue=q "
	n.want(`"create queue"`+about+"outcome=done", `"update queue"`+about+`options="attempts=2" outcome=done`, `"delete queue" user=ann`, `"delete queue"`+about+"outcome=done")
}
