package dispatch

import (
	"testing"
	"time"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/record"
	"galgo/internal/metadata"
	"galgo/internal/metadata/queues"
	"galgo/internal/partition/queue"
)

func TestEachDeathHasOneNumberOnAllNodes(t *testing.T) {
	producers := map[galgo.ClientID]bool{}
	number := func(generation, offset, diedAt uint64, now int64) uint64 {
		c := copier{source: Source{Queue: &queues.Queue{}, Partition: &metadata.Partition{PurgeGeneration: generation}}, epoch: uint64(now), now: time.Unix(now, 0)}
		c.addMessage(galgo.Message{Offset: offset, UserHeaders: []byte("not a list")}, &queue.Run{Time: diedAt})
		if err := c.copies[0].Err; err != nil {
			t.Fatal(err)
		}
		producers[c.copies[0].Producer] = true
		return c.copies[0].Number
	}
	first := number(1, 1, 1, 1)
	if first != number(1, 1, 1, 2) || first == number(2, 1, 1, 1) || first == number(1, 2, 1, 1) || first == number(1, 1, 2, 1) {
		t.Error("a retry would be stored twice, or another death not at all")
	}
	if len(producers) != 1 {
		t.Errorf("one source has %d producers", len(producers))
	}
}

func TestAnExportOfHeadersReadsNoMessage(t *testing.T) {
	e := export{source: Source{Queue: &queues.Queue{}, Partition: &metadata.Partition{}}}
	c := copier{source: e.source, now: time.Unix(1, 0), headersOnly: true}
	listed := queue.Result{Runs: []queue.Run{{From: 3, To: 5, State: queue.Dead}}, Next: 9}
	if err := e.read(Caller{}, &c, listed, exportBytes); err != nil || len(c.copies) != 2 || e.from != 9 {
		t.Fatalf("%d copies up to offset %d: %v", len(c.copies), e.from, err)
	}
	for i, offset := range []string{"3", "4"} {
		var r galgo.Record
		new(record.Decoder).Decode(batch.AppendMessages(nil, c.copies[i].Records)[0], &r)
		if len(r.Key)+len(r.Value) > 0 || len(r.Headers) != 6 || string(r.Headers[2].Value) != offset {
			t.Errorf("the copy of offset %s is %+v", offset, r)
		}
	}
}

func TestACopyHasNoMalformedTimeOfDelivery(t *testing.T) {
	for value, name := range map[string]string{"soon": "__dlq.errors.deliver.at", "2020-01-31T09:00:00Z": "Galgo-Deliver-At"} {
		c := copier{source: Source{Queue: &queues.Queue{}, Partition: &metadata.Partition{}}, now: time.Unix(1, 0)}
		m, _, _ := record.Encode(nil, &galgo.Record{Headers: []galgo.RecordHeader{{Name: "Galgo-Deliver-At", Value: []byte(value)}}})
		c.addMessage(m, &queue.Run{})
		var r galgo.Record
		new(record.Decoder).Decode(batch.AppendMessages(nil, c.copies[0].Records)[0], &r)
		if h := r.Headers[0]; h.Name != name || string(h.Value) != value {
			t.Errorf("the copy of %q has %+v", value, r.Headers)
		}
	}
}
