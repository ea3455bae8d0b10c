package data

import (
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr/membership"
)

// While the log is full, new requests are refused immediately, and accepted ones complete once
// there is space. The test also fails if a write that hit a full disk completes, or if it is
// retried without a pause.
func TestNothingIsTakenWhileTheLogIsFull(t *testing.T) {
	disk := memdisk.New(memdisk.Options{})
	d, exec := newData(t, disk, nil)
	d.Create(spec(1))
	d.Create(spec(2))
	disk.Inject(memdisk.Fault{Class: memdisk.NoSpace, Times: memdisk.Forever, Match: func(n string) bool { return strings.HasPrefix(n, "shards/") }})
	large := d.store(1, 70<<10) // needs a file of its own
	drive(d, exec)
	if small := d.store(2, 10); *small != galgo.CodeTransientNotAccepted {
		t.Errorf("a send to another group is answered %v at once, want %v", *small, galgo.CodeTransientNotAccepted)
	}
	disk.ClearFaults()
	for range replica.RetryTicksMax {
		d.Tick()
		drive(d, exec)
	}
	if *large != galgo.CodeOK {
		t.Errorf("what was taken before is answered %v", *large)
	}
	stored(t, d, exec, 2, 10)
}

// The same idempotent send arrives twice before the first is in the log. One is stored, and the
// other gets a retriable error.
//
// The test fails without any of these rules:
//
//   - An idempotent send in flight is recognized.
//   - It is looked up again just before it is proposed.
//   - The log makes one write at a time.
//   - An op counts towards the quorum only after its write has ended.
func TestIdempotentSendTwiceInFlight(t *testing.T) {
	for _, turn := range []bool{false, true} { // both wait for the turn, or one is in the pipeline
		d, exec := newData(t, memdisk.New(memdisk.Options{}), nil)
		d.Create(spec(1))
		var codes []galgo.Code
		for range 2 {
			d.Send(partition.SendRequest{Group: 1, Batch: record(10), Client: galgo.ClientID{1}, Request: 9, Idempotent: true},
				func(r partition.SendReply) { codes = append(codes, r.Code) })
			if turn {
				d.Turn()
			}
		}
		drive(d, exec)
		if !slices.Equal(codes, []galgo.Code{galgo.CodeTransientNotCommitted, galgo.CodeOK}) || d.groups.byID[1].machine.NextOffset() != 1 {
			t.Errorf("turn between them %v: answers %v, %d messages; want one stored", turn, codes, d.groups.byID[1].machine.NextOffset())
		}
	}
}

// Sends before and after a purge share one pipeline, so the offsets must restart while the purge is
// still in flight. The test also fails if the group does not sync its ops.
func TestSendsAroundAPurgeInFlight(t *testing.T) {
	disk := memdisk.New(memdisk.Options{})
	d, exec := newData(t, disk, nil)
	d.Create(spec(1))
	stored(t, d, exec, 1, 10)
	var bases []uint64
	send := func() {
		d.Send(partition.SendRequest{Group: 1, Batch: record(10)}, func(r partition.SendReply) { bases = append(bases, r.Base) })
	}
	send()
	d.Purge(1, 1, func() {})
	send()
	send()
	drive(d, exec)
	if !slices.Equal(bases, []uint64{1, 0, 1}) {
		t.Errorf("offsets %v, want 1 before the purge, then 0 and 1", bases)
	}
	again, _ := reopened(t, disk.PowerLoss(nil), shard.GroupSpec{ID: 1, Assignment: membership.Assignment{Recorded: membership.All(1)}, SegmentSize: 1 << 20, Sync: true, PurgeGeneration: 1})
	wantMessages(t, again, 1, 2)
}

// The requests that wait for room in a pipeline are bounded: one more is refused at once, and
// all that were taken are answered.
func TestFullQueueRefuses(t *testing.T) {
	d, exec := newData(t, memdisk.New(memdisk.Options{}), nil)
	d.Create(spec(1))
	const room = 32 + queueFactor*32
	var responses []*galgo.Code
	for range 32 {
		responses = append(responses, d.store(1, 10))
	}
	d.Turn() // these have their ops
	for len(responses) < room+1 {
		responses = append(responses, d.store(1, 10))
	}
	if got := *responses[room]; got != galgo.CodeTransientNotAccepted {
		t.Errorf("one more than there is room for is answered %v", got)
	}
	if got := *responses[room-1]; got != galgo.Code(^uint32(0)) {
		t.Errorf("the last that has room is answered %v before anything is done", got)
	}
	drive(d, exec)
	for i, a := range responses[:room] {
		if *a != galgo.CodeOK {
			t.Errorf("send %d is answered %v", i, *a)
		}
	}
}

// The metadata can show a purge before the shard hears of it.
func TestSendsWaitInOrderForThePurgeThatTheyName(t *testing.T) {
	d, exec := newData(t, memdisk.New(memdisk.Options{}), nil)
	d.Create(spec(1))
	stored(t, d, exec, 1, 10)
	var replies []partition.SendReply
	send := func() {
		d.Send(partition.SendRequest{Group: 1, Batch: record(10), Generation: 1}, func(r partition.SendReply) { replies = append(replies, r) })
	}
	send()
	if drive(d, exec); len(replies) > 0 {
		t.Fatalf("before the purge, a send gets %+v", replies)
	}
	if d.AbandonRequests(); len(replies) != 1 || replies[0].Code != galgo.CodeTransientNotAccepted {
		t.Fatalf("on an isolated node, the waiting send gets %+v", replies)
	}
	replies = nil
	send()
	d.Purge(1, 1, func() {})
	send()
	drive(d, exec)
	send()
	drive(d, exec)
	wantMessages(t, d, 1, 3)
	for i, r := range replies {
		if r.Code != galgo.CodeOK || r.Base != uint64(i) {
			t.Errorf("send %d gets %+v", i, r)
		}
	}
}
