package engine

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// The memory for recent batches is bounded over all partitions together. The partitions that were
// written longest ago move their batches to segments, from where polls read them.
func TestTailsOfManyPartitionsAreBoundedTogether(t *testing.T) {
	w, err := open(t, healthy(), worldConfig(), 1, 1_000_000)
	if err != nil {
		t.Fatal(err)
	}
	w.bootstrap()
	s, _ := w.login(galgo.ClientID{1})
	const partitions, payload = 100, 200 << 10
	if r, ok := w.call(s, schema.OperationCreateStream, schema.CreateStreamRequest{Name: "s"}.Append(nil)); !ok || r.Outcome != metadata.OutcomeReply {
		t.Fatalf("%+v", r)
	}
	body := schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Partitions: partitions, Name: "t"}.Append(nil)
	if r, ok := w.call(s, schema.OperationCreateTopic, body); !ok || r.Outcome != metadata.OutcomeReply {
		t.Fatalf("%+v", r)
	}
	for p := range uint32(partitions) {
		if r, ok := w.send(w.group("s", "t", p), galgo.ClientID{}, 0, big("x", payload)); !ok || r.Code != galgo.CodeOK {
			t.Fatalf("partition %d: %+v (%v)", p, r, w.failed)
		}
	}
	var resident uint64
	for p := range uint32(partitions) {
		f, _ := w.engine.Stats(w.group("s", "t", p))
		resident += f.Resident
	}
	if resident > worldTails+payload+1024 {
		t.Errorf("%d bytes in memory, the bound is %d", resident, worldTails)
	}
	for p := range uint32(partitions) {
		if got, err := w.poll(w.group("s", "t", p), 0); err != nil || len(got) != 1 || len(got[0]) != payload {
			t.Fatalf("partition %d: %d messages, %v", p, len(got), err)
		}
	}
}

// The last batch of each partition waits for its commit after a kill. Together they exceed the memory, so most stay in the log.
func TestBatchesThatAStartLeavesInTheLogAreAppliedWhole(t *testing.T) {
	const topics, payload = 60, 200 << 10
	c := newCluster(t, 3, worldConfig())
	admin, groupOf := c.begin()
	var all []uint64
	for i := range topics {
		c.createTopic(admin, fmt.Sprint(i))
		all = append(all, groupOf(fmt.Sprint(i), 0))
		c.send(all[i], big("x", payload))
		c.all(all[i], 1)
	}
	for i := range c.nodes {
		c.kill(i)
	}

	in, _, err := Survey(c.disks[0], c.options(0, &world{t: t, rng: rand.New(rand.NewPCG(1, 1))}, false))
	if err != nil || len(in.Partitions) != topics {
		t.Fatalf("a recovery finds %d partitions: %v", len(in.Partitions), err)
	}
	for _, p := range in.Partitions {
		if p.NextOffset != 1 {
			t.Errorf("a recovery finds %d messages in group %d", p.NextOffset, p.Group)
		}
	}

	for i := range c.nodes {
		c.start(i, false)
	}
	for _, group := range all {
		c.all(group, 1)
		c.equal(group, []string{big("x", payload)})
	}
}
