package galgotest_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/client/galgotest"
)

// renewed is a topic with one partition, which a test purges or recreates.
type renewed struct {
	*testing.T
	c             *client.Client
	stream, topic galgo.Identifier
}

func newRenewed(t *testing.T, c *client.Client) renewed {
	s, err := c.CreateStream(t.Context(), t.Name())
	r := renewed{t, c, galgo.NumericID(s.ID), galgo.NamedID("t")}
	r.must(err)
	r.create()
	r.send("old", 10)
	return r
}

func (r renewed) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r renewed) create() {
	_, err := r.c.CreateTopic(r.Context(), r.stream, client.TopicSpec{Name: "t", Partitions: 1})
	r.must(err)
}

func (r renewed) purge() { r.must(r.c.PurgeTopic(r.Context(), r.stream, r.topic)) }

func (r renewed) newTopic() {
	r.must(r.c.DeleteTopic(r.Context(), r.stream, r.topic))
	r.create()
}

func (r renewed) newPartition() {
	r.must(r.c.DeletePartitions(r.Context(), r.stream, r.topic, 1))
	r.must(r.c.CreatePartitions(r.Context(), r.stream, r.topic, 1))
}

func (r renewed) send(text string, n int) {
	messages := make([]galgo.Message, n)
	for i := range messages {
		messages[i].Payload = fmt.Append(nil, text, i)
	}
	_, err := r.c.SendMessages(r.Context(), r.stream, r.topic, galgo.ToPartition(0), messages)
	r.must(err)
}

func (r renewed) want(next func(context.Context) (*client.Batch, error), text string, n int) {
	r.Helper()
	ctx, cancel := context.WithTimeout(r.Context(), time.Minute)
	defer cancel()
	for i := 0; i < n; {
		b, err := next(ctx)
		r.must(err)
		for m := range b.Messages() {
			if want := fmt.Sprint(text, i); string(m.Payload) != want {
				r.Fatalf("got %s, want %s", m.Payload, want)
			}
			i++
		}
	}
}

var reader = galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(7)}

func (r renewed) consumer(mode client.CommitMode) *client.Consumer {
	return r.c.NewConsumer(client.ConsumerSpec{Consumer: reader, Stream: r.stream, Topic: r.topic, Commit: mode, Count: 5})
}

func TestConsumersFollowARecreatedPartition(t *testing.T) {
	c := galgotest.Start(t).Client()
	for how, renew := range map[string]func(renewed){"purge": renewed.purge, "topic": renewed.newTopic, "partition": renewed.newPartition} {
		for _, mode := range []client.CommitMode{client.CommitOnNext, client.CommitManually, client.CommitOnPoll} {
			t.Run(fmt.Sprint(how, mode), func(t *testing.T) {
				r := newRenewed(t, c)
				var reports []string
				onLost := func(e *client.LostError) { reports = append(reports, fmt.Sprint(e.Purged, e.Offset, e.Count)) }
				single := c.NewConsumer(client.ConsumerSpec{Consumer: reader, Stream: r.stream, Topic: r.topic, Commit: mode, Count: 5, OnLost: onLost})
				group := c.NewGroupConsumer(client.GroupConsumerSpec{Stream: r.stream, Topic: r.topic, Group: galgo.NamedID("g"), Create: true, Commit: mode, OnLost: onLost})
				r.want(single.Next, "old", 10)
				r.want(group.Next, "old", 10)
				for _, n := range []int{13, 4} { // past the old position, and short of it
					renew(r)
					r.send("new", n)
					r.want(single.Next, "new", n)
					r.want(group.Next, "new", n)
				}
				want := "[true 10 0 true 10 0 true 13 0 true 13 0]" // Nobody knows where a deleted partition has ended.
				if how == "purge" {
					want = "[]"
				}
				if fmt.Sprint(reports) != want {
					t.Errorf("reports %v, want %v", reports, want)
				}
			})
		}
	}
}

func TestConsumerOfARecreatedPartitionOfTheSameLength(t *testing.T) {
	r := newRenewed(t, galgotest.Start(t).Client())
	k := r.consumer(client.CommitOnNext)
	r.want(k.Next, "old", 10)
	r.purge()
	r.must(k.Commit(t.Context()))
	r.send("new", 10)
	r.want(k.Next, "new", 10)
}

// The next process starts from the stored offset.
func TestNoOldOffsetIsStoredInARecreatedPartition(t *testing.T) {
	r := newRenewed(t, galgotest.Start(t).Client())
	k := r.consumer(client.CommitOnNext)
	r.want(k.Next, "old", 10)
	r.purge()
	r.send("new", 15)
	r.must(k.Commit(t.Context()))
	k = r.consumer(client.CommitOnPoll)
	r.want(k.Next, "new", 15)
	r.purge()
	r.send("newer", 30)
	r.want(k.Next, "newer", 5)
	if o, _, err := r.c.Offset(t.Context(), reader, r.stream, r.topic, 0); err != nil || o.Stored != 4 {
		t.Errorf("offset %d is stored, %v; want 4", o.Stored, err)
	}
}
