package galgotest_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/client/galgotest"
)

func TestWriterAndReader(t *testing.T) {
	c, ctx := galgotest.Start(t).Client(client.WithMaxInFlight(1)), t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	_, err := c.CreateStream(ctx, "shop")
	must(err)
	topics, w := []string{"shop.orders", "shop.returns"}, client.NewWriter(c, client.WriterConfig{})
	for _, name := range topics {
		_, err = c.CreateTopic(ctx, galgo.NamedID("shop"), client.TopicSpec{Name: name[len("shop."):], Partitions: 4})
		must(err)
		for i := range 100 {
			must(w.Send(ctx, galgo.Record{Topic: name, Key: fmt.Append(nil, i), Value: []byte("v")}, nil))
		}
	}
	must(w.Flush(ctx))

	// The second member of the group continues at the record that the first has refused.
	seen, refusal := map[string]int{}, errors.New("refused")
	for _, want := range []error{refusal, nil} {
		r, err := client.NewReader(c, client.ReaderConfig{Topics: topics, Group: "g", End: client.End()})
		must(err)
		err = r.Run(ctx, func(_ context.Context, record *galgo.Record) error {
			key := record.Topic + string(record.Key)
			if want != nil && len(seen) == 77 {
				return want
			}
			if seen[key]++; seen[key] > 1 || record.Partition != galgo.KeyPartition(record.Key, 4) {
				t.Errorf("got %s %d times, in partition %d", key, seen[key], record.Partition)
			}
			return nil
		})
		if err != want {
			t.Fatalf("Run returned %v, want %v", err, want)
		}
		must(r.Close(ctx))
	}
	if len(seen) != 200 {
		t.Fatalf("the group got %d records, want 200", len(seen))
	}

	r, err := client.NewReader(c, client.ReaderConfig{Topics: topics[:1], Partitions: []uint32{0}, Start: client.End()})
	must(err)
	must(r.Seek(ctx, client.Last(3)))
	if lags, err := r.Lag(ctx); err != nil || len(lags) != 1 || lags[0].Lag != 3 {
		t.Fatalf("lag after a seek: %+v, %v", lags, err)
	}
	must(c.PurgeTopic(ctx, galgo.NamedID("shop"), galgo.NamedID("orders")))
	_, err = r.Next(ctx)
	if lost, ok := err.(*client.LostError); !ok || !lost.Purged || lost.Count != 3 {
		t.Fatalf("after a purge: %v", err)
	}
	must(errors.Join(r.Close(ctx), w.Close(ctx)))
}
