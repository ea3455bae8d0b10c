//go:build linux

package test

import (
	"testing"

	"galgo"
	"galgo/client"
)

// Iggy's SDKs hash a key themselves, and send only its partition.
func TestJobsWithHiddenKeysRunOneAtATimeOrAreRefused(t *testing.T) {
	t.Parallel()
	f := startWithTopic(t, 3, 3)
	ctx, c := t.Context(), f.dial(0)
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(c.Admin().CreateTopic(ctx, client.TopicSpec{Name: "s.keyed", Partitions: 3}))
	for _, topic := range []string{"s.t", "s.keyed"} {
		must(c.Queue(topic, "work").Create(ctx, client.Beginning(), client.QueueOptions{Ordered: new(true)}))
	}
	for key := range byte(20) {
		must(c.SendMessages(ctx, streamS, galgo.NamedID("keyed"), galgo.ByKey([]byte{key}), []galgo.Message{textMessage("job")}))
	}
	sdk, err := dialRaw(f[0].address)
	must(nil, err)
	defer sdk.conn.Close()
	_, err = sdk.send("s", "keyed", 1, "job")
	if code, _ := galgo.CodeOf(err); code != galgo.CodeKeyMisplaced {
		t.Errorf("a topic with Kafka's hash answers %v", err)
	}

	// A key that is shown comes first, and its hash is theirs too.
	key := []byte{0}
	for galgo.KeyPartition(key, 3) != 1 {
		key[0]++
	}
	must(c.SendMessages(ctx, streamS, galgo.NamedID("t"), galgo.ByKey(key), []galgo.Message{textMessage("open")}))
	jobs, queue := []string{"open", "pay", "ship", "close"}, c.Queue("s.t", "work")
	for _, job := range jobs[1:] {
		must(sdk.send("s", "t", 1, job))
	}
	for len(jobs) > 0 {
		got, err := queue.Receive(ctx, client.ReceiveOptions{Max: 10})
		must(nil, err)
		if len(got) > 1 || len(got) == 1 && string(got[0].Value) != jobs[0] {
			t.Fatalf("got %d jobs from %s on, want only %s", len(got), got[0].Value, jobs[0])
		}
		must(nil, queue.Acknowledge(ctx, client.AckAll(got, client.AckAccept)))
		jobs = jobs[len(got):]
	}
}
