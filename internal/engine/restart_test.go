package engine

import (
	"fmt"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/message/batch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/replica/sched"
)

// Right after a restart one client consumes with "next" and commits, while another produces. The
// consumer sees every message once and in order.
func TestConsumeAndProduceRightAfterARestart(t *testing.T) {
	d := healthy()
	w, _ := openWithTopic(t, d, 1)
	group := w.group("s", "t", 0)
	const before, after = 1000, 300
	for i := range before {
		if r, ok := w.send(group, galgo.ClientID{}, 0, fmt.Sprint(i)); !ok || r.Base != uint64(i) {
			t.Fatalf("send %d: %+v", i, r)
		}
		if i == before/2 && !w.checkpoint() {
			t.Fatal(w.failed)
		}
	}
	w, err := open(t, d.Kill(), worldConfig(), 2, 2_000_000)
	if err != nil {
		t.Fatal(err)
	}
	for next, sent := 0, 0; next < before+after; {
		if sent < after {
			if r, ok := w.send(group, galgo.ClientID{}, 0, fmt.Sprint(before+sent)); !ok || r.Base != uint64(before+sent) {
				t.Fatalf("send %d: %+v", before+sent, r)
			}
			sent++
		}
		got := w.next(t, group, 7)
		if len(got) == 0 {
			t.Fatalf("nothing behind message %d", next-1)
		}
		for _, m := range got {
			if m != fmt.Sprint(next) {
				t.Fatalf("message %s where %d was due", m, next)
			}
			next++
		}
		if r, ok := w.storeOffset(group, 1, uint64(next-1)); !ok || r.Code != galgo.CodeOK {
			t.Fatalf("commit of %d: %+v", next-1, r)
		}
	}
}

// next polls the messages behind the stored offset of consumer 1.
func (w *world) next(t *testing.T, group uint64, count uint32) []string {
	t.Helper()
	stored, found := w.offsetOf(group, galgo.ConsumerSingle, 1)
	if found {
		stored++
	}
	var plan partition.Plan
	req := backend.PollRequest{Group: group, Strategy: galgo.FromNext(), Kind: galgo.ConsumerSingle, Key: 1, Count: count, Plan: &plan}
	if !w.run(func(done func()) { w.engine.Poll(req, func(backend.PollReply) { done() }) }) {
		t.Fatal(w.failed)
	}
	got, err := payloadsOf(&plan, stored)
	if err != nil {
		t.Fatal(err)
	}
	return got
}

// Messages carry client times far in the future and the past, and the server's clock goes back by
// an hour. The append times by which the server orders messages still grow, also over a restart.
func TestClientTimesFarOff(t *testing.T) {
	const hour, year2100 = 3_600_000_000, 4_102_444_800_000_000
	d := healthy()
	w, _ := openWithTopic(t, d, 1)
	w.now = 100 * hour
	group := w.group("s", "t", 0)
	send := func(origin uint64) {
		t.Helper()
		batch, err := batch.Append(nil, []galgo.Message{{ID: galgo.MessageID{1}, Payload: []byte("m"), Timestamp: origin}})
		if err != nil {
			t.Fatal(err)
		}
		var reply partition.SendReply
		if !w.run(func(done func()) {
			w.engine.Send(partition.SendRequest{Group: group, Batch: batch}, func(r partition.SendReply) { reply = r; done() })
		}) || reply.Code != galgo.CodeOK {
			t.Fatalf("%+v (%v)", reply, w.failed)
		}
	}
	send(year2100)
	send(0)
	w.now -= hour
	send(year2100)
	w, err := open(t, d.PowerLoss(nil), worldConfig(), 2, 98*hour)
	if err != nil {
		t.Fatal(err)
	}
	send(0)
	var plan partition.Plan
	var reply partition.Reply
	w.run(func(done func()) {
		w.engine.Poll(backend.PollRequest{Group: group, Strategy: galgo.FromTimestamp(100 * hour), Count: 10, Plan: &plan}, func(backend.PollReply) { done() })
	})
	if err := plan.Read(&reply); err != nil || reply.Count != 4 {
		t.Fatalf("%d messages by time, %v; want all 4: each was appended after the first", reply.Count, err)
	}
	before := uint64(100 * hour)
	for i, chunk := range reply.Chunks {
		b, _, err := batch.Split(chunk)
		if err != nil {
			t.Fatal(err)
		}
		if b.BaseTimestamp() <= before || b.BaseTimestamp() > 101*hour {
			t.Errorf("message %d was appended at %d, the one before at %d", i, b.BaseTimestamp(), before)
		}
		before = b.BaseTimestamp()
	}
}

// Five numbered sends are in the log when the process dies, before any is answered. When the
// client repeats them, each gets the offset that it already has.
//
// It fails if the log does not record that a send was numbered.
func TestFiveSendsRepeatedAfterACrash(t *testing.T) {
	d := healthy()
	w, _ := openWithTopic(t, d, 1)
	group, id := w.group("s", "t", 0), galgo.ClientID{9}
	answers := 0
	for n := range uint64(5) {
		w.engine.Send(partition.SendRequest{Group: group, Batch: batchOf(fmt.Sprint(n)), Client: id, Request: n + 1, Idempotent: true},
			func(partition.SendReply) { answers++ })
	}
	w.turn(1)
	w.work(1, sched.QueueLog) // written, but not answered
	if answers != 0 {
		t.Fatalf("%d answers before the loop heard of the write", answers)
	}
	w, err := open(t, d.PowerLoss(nil), worldConfig(), 2, 2_000_000)
	if err != nil {
		t.Fatal(err)
	}
	for n := range uint64(5) {
		if r, ok := w.send(group, id, n+1, fmt.Sprint(n)); !ok || r.Code != galgo.CodeOK || r.Base != n {
			t.Errorf("send %d again: %+v, want base %d", n+1, r, n)
		}
	}
	if got, err := w.poll(group, 0); err != nil || !slices.Equal(got, []string{"0", "1", "2", "3", "4"}) {
		t.Errorf("%q, %v: want one copy each, in order", got, err)
	}
}

// Logins, metadata operations, sends and offsets are neither answered nor readable before the log
// has written them.
func TestNothingShowsBeforeItIsDurable(t *testing.T) {
	w, c := openWithTopic(t, healthy(), 1)
	if !script[4].run(w, c) { // three messages
		t.Fatal(w.failed)
	}
	group := w.group("s", "t", 0)
	answers := map[string]int{}
	note := func(what string) { answers[what]++ }
	w.engine.Metadata(metadata.Request{Operation: schema.OperationRegister, Client: galgo.ClientID{7}, Body: rootPassword(2)}, func(metadata.Response) { note("login") })
	created := w.submit(c.admin, schema.OperationCreateStream, schema.CreateStreamRequest{Name: "late"}.Append(nil))
	w.engine.Send(partition.SendRequest{Group: group, Batch: batchOf("late")}, func(partition.SendReply) { note("send") })
	w.engine.Write(partition.WriteHeader{Group: group}, partition.StoreOffset{Kind: galgo.ConsumerSingle, Key: 2, Offset: 1}, func(partition.OffsetReply) { note("offset") })
	var release []func()
	for i := range w.loops {
		w.turn(i)
		release = append(release, w.hold(i, sched.QueueLog))
	}
	w.patience = 1 // too short for a tick to mark the log
	w.settle()
	if got, err := w.poll(group, 0); err != nil || len(got) != 3 {
		t.Errorf("polled %q, %v before the log holds the fourth", got, err)
	}
	if _, found := w.offsetOf(group, galgo.ConsumerSingle, 2); found {
		t.Error("an offset can be read that the log does not hold")
	}
	if _, ok := w.engine.View().Stream(galgo.NamedID("late")); ok || len(answers) != 0 || *created {
		t.Errorf("answers %v, stream visible %v, its creation answered %v", answers, ok, *created)
	}
	for _, r := range release {
		r()
	}
	w.settle()
	if got, err := w.poll(group, 0); err != nil || len(got) != 4 || answers["login"] != 1 || answers["send"] != 1 || answers["offset"] != 1 || !*created {
		t.Errorf("polled %q, %v; answers %v, creation %v", got, err, answers, *created)
	}
}
