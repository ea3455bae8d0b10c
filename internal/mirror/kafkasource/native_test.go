package kafkasource_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"galgo"
	"galgo/client"
	"galgo/internal/protocol/kafka/kafkatest"
)

func TestAStandbyServesIggysMessagesUnchanged(t *testing.T) {
	t.Parallel()
	s, ctx := &pinnedSource{t: t, from: kafkatest.Start(t), to: kafkatest.Start(t)}, t.Context()
	there, here := s.from.Client(), s.to.Client()
	s.admin, s.here = here.Admin(), kadm.NewClient(s.to.Kafka())
	s.from.Topic("orders", 1)
	stream, topic := galgo.NamedID("kafka"), galgo.NamedID("orders")
	headers, err := client.EncodeHeaders(galgo.Header{Key: galgo.StringValue("n"), Value: galgo.Uint64Value(5)})
	s.check(headers, err)
	s.check(there.SendMessages(ctx, stream, topic, galgo.ToPartition(0), []galgo.Message{
		{ID: galgo.MessageID{6}, Payload: []byte("a"), UserHeaders: headers, Timestamp: 1_700_000_000_000_123},
		{ID: galgo.MessageID{7}, Payload: []byte("b"), Timestamp: 1_700_000_000_000_456},
	}))
	s.check(s.from.Kafka().ProduceSync(ctx, &kgo.Record{Topic: "orders", Key: []byte("k"), Value: make([]byte, 1000)}).First())
	single := galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NamedID("billing")}
	s.check(nil, there.StoreOffset(ctx, single, stream, topic, 0, 1))

	namesOffsets := func(all []client.MirrorOmission) bool {
		return slices.ContainsFunc(all, func(o client.MirrorOmission) bool { return o.Kind == "offsets" && o.Name == "orders" })
	}
	plan, err := s.admin.CreateMirror(ctx, client.MirrorRequest{Name: "m", MirrorSettings: client.MirrorSettings{Brokers: []string{s.from.Addr}}})
	if s.check(plan, err); !namesOffsets(plan.Omissions) || strings.Contains(fmt.Sprint(plan.Warnings), "other ids") {
		t.Errorf("the plan is %+v", plan)
	}
	s.await("the copy", func() bool { return s.copied() == 3 })
	poll := func(c *client.Client) string {
		polled, err := c.Poll(ctx, client.PollRequest{Stream: stream, Topic: topic, Count: 10})
		s.check(polled, err)
		return fmt.Sprintf("%+v", slices.Collect(polled.Messages()))
	}
	if got, want := poll(here), poll(there); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if equal, differences := s.verify(); equal != 3 || len(differences) > 0 {
		t.Errorf("%d records are equal: %q", equal, differences)
	}

	isListed := func() bool {
		m, err := s.admin.Mirror(ctx, "m")
		s.check(m, err)
		return namesOffsets(m.Omissions)
	}
	s.await("the omission", isListed)
	for _, lost := range []bool{true, false} {
		promotion, err := s.admin.PromoteMirror(ctx, client.PromoteRequest{MirrorTopics: client.MirrorTopics{Name: "m"}, Lost: lost, PartialTransactions: lost, DryRun: true})
		if (err == nil) != lost || !strings.Contains(fmt.Sprint(promotion.Warnings, err), "without a group have stored 1") {
			t.Errorf("lost %t: %+v, %v", lost, promotion, err)
		}
	}
	s.check(nil, there.DeleteOffset(ctx, single, stream, topic, 0))
	s.await("the end of the omission", func() bool { return !isListed() })
}
