package kafkasource_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"galgo/client"
	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
)

// The nodes run in this process, so that the race detector sees a whole mirror.
func TestAClusterFollowsAndTakesOver(t *testing.T) {
	t.Parallel()
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	from, ctx := kafkatest.Start(t), t.Context()
	to := kafkatest.StartCluster(t, func(c *config.Config) {
		c.Cluster.Auth = config.ClusterAuth{Enabled: true, SharedSecret: strings.Repeat("s", 32)}
	})
	from.Topic("orders", 6)
	manual, admin, all := kgo.RecordPartitioner(kgo.ManualPartitioner()), to[1].Client().Admin(), client.MirrorTopics{Name: "m"}
	request := client.MirrorRequest{Name: "m", MirrorSettings: client.MirrorSettings{Brokers: []string{from.Addr}}}
	check(admin.CreateMirror(ctx, request))

	producer, sent, last := from.Kafka(manual), int64(0), int64(0)
	for status := (client.Mirror{}); status.CompleteAt.IsZero(); sent++ {
		r, err := producer.ProduceSync(ctx, &kgo.Record{Topic: "orders", Partition: int32(sent % 6), Value: strconv.AppendInt(nil, sent, 10)}).First()
		if check(r, err); r.Partition == 0 {
			last = r.Offset
		}
		time.Sleep(10 * time.Millisecond)
		status, err = admin.Mirror(ctx, "m")
		check(status, err)
	}
	request.Paused = true
	check(admin.UpdateMirror(ctx, request))
	check(nil, kadm.NewClient(producer).CommitAllOffsets(ctx, "g", kadm.OffsetsList{{Topic: "orders", At: last}}.Offsets()))
	if _, err := admin.PromoteMirror(ctx, client.PromoteRequest{MirrorTopics: all}); err == nil || !strings.Contains(err.Error(), "paused") {
		t.Fatalf("the promotion of a paused mirror gives %v", err)
	}
	request.Paused = false
	check(admin.UpdateMirror(ctx, request))
	for done := false; !done; {
		p, err := admin.PromoteMirror(ctx, client.PromoteRequest{MirrorTopics: all})
		check(p, err)
		done = p.Done
	}

	equal := int64(0)
	for step, more := (client.VerifyMirrorRequest{MirrorTopics: all}), true; more; more = step.Cursor != "" {
		v, err := admin.VerifyMirror(ctx, step)
		check(v, err)
		equal, step.Cursor = equal+int64(v.Records), v.Cursor
	}
	moved := to[2].Kafka(manual)
	next, err := moved.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("next")}).First()
	check(next, err)
	commits, err := kadm.NewClient(moved).FetchOffsets(ctx, "g")
	check(commits, err)
	if commit, ok := commits.Lookup("orders", 0); !ok || commit.At != last || equal != sent || next.Offset != last+1 {
		t.Errorf("%d of %d records are equal. The last offset was %d, the commit is %+v, and the next send gets %d", equal, sent, last, commit, next.Offset)
	}
	check(nil, admin.DeleteMirror(ctx, client.MirrorDeletion{Name: "m"}))
}
