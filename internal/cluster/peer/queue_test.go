package peer

import (
	"slices"
	"sync/atomic"
	"testing"

	"galgo/internal/vsr"
)

func sized(n int) entry { return entry{kind: recordCall, size: n} }

// A queue without a connection takes nothing, and is empty when the next one comes.
func TestQueueTakesNothingWithoutAConnection(t *testing.T) {
	q := newQueue(new(atomic.Int64))
	if q.put(sized(1), priorityConsensus) {
		t.Error("taken before there is a connection")
	}
	q.reopen(true)
	if !q.put(sized(1), priorityConsensus) {
		t.Error("not taken")
	}
	q.reopen(false)
	if q.put(sized(1), priorityConsensus) || len(q.take(nil)) != 0 {
		t.Error("something is left of a connection that ended")
	}
}

// Each priority is bounded by count and by bytes, on its own.
func TestQueueIsBounded(t *testing.T) {
	for _, c := range []struct {
		name string
		size int
		room int
	}{{"by count", 1, queueCountMax}, {"by bytes", queueBytesMax / 4, 4}, {"but for one that is longer", queueBytesMax + 1, 1}} {
		q := newQueue(new(atomic.Int64))
		q.reopen(true)
		n := 0
		for q.put(sized(c.size), priorityConsensus) {
			n++
		}
		if n != c.room {
			t.Errorf("%s: %d fit, want %d", c.name, n, c.room)
		}
		if !q.put(sized(1), priorityRepair) {
			t.Errorf("%s: the other rank has no room of its own", c.name)
		}
	}
}

// Slow peers cannot make a node hold a full queue for each, nor take all the room from a fast one.
func TestQueuesShareABudget(t *testing.T) {
	var total atomic.Int64
	queues := make([]*queue, 100)
	for i := range queues {
		queues[i] = newQueue(&total)
		queues[i].reopen(true)
		for queues[i].put(sized(1<<20), priorityResponse) {
		}
	}
	last := queues[len(queues)-1]
	if got := last.bytes[priorityResponse]; got != queueBytesMin || total.Load() > nodeBytesMax+100*queueBytesMin {
		t.Errorf("the last queue has %d bytes, and all have %d", got, total.Load())
	}
	for _, q := range queues {
		q.take(nil)
		q.reopen(false)
	}
	if total.Load() != 0 {
		t.Errorf("empty queues count as %d bytes", total.Load())
	}
}

// Prepares go before repair, and repair still gets its turn.
func TestQueuePriorities(t *testing.T) {
	q := newQueue(new(atomic.Int64))
	q.reopen(true)
	const size = 256 << 10
	q.put(sized(size+1), priorityRepair)
	q.put(sized(size+1), priorityRepair)
	for range 2 * turnBytes / size {
		q.put(sized(size), priorityConsensus)
	}
	first, turn, n := true, 0, 0
	for {
		batch := q.take(nil)
		if len(batch) == 0 {
			break
		}
		for _, e := range batch {
			n++
			if e.size == size+1 && turn == 0 {
				turn = n
			}
			first = first && (n > 1 || e.size == size)
		}
	}
	if !first || turn != 1+turnBytes/size || n != 2+2*turnBytes/size {
		t.Errorf("an entry of the first rank came first: %v; the second had its turn at %d of %d", first, turn, n)
	}
}

// Requests go after prepares and before repair, and get their turn under load.
func TestQueuePriorityOfRequests(t *testing.T) {
	q := newQueue(new(atomic.Int64))
	q.reopen(true)
	q.put(sized(3), priorityRepair)
	for range 3 {
		q.put(sized(2), priorityRequest)
	}
	q.put(sized(1), priorityConsensus)
	var sizes []int
	for batch := q.take(nil); len(batch) > 0; batch = q.take(nil) {
		for _, e := range batch {
			sizes = append(sizes, e.size)
		}
	}
	if !slices.Equal(sizes, []int{1, 2, 2, 2, 3}) {
		t.Errorf("left in the order %v", sizes)
	}
	q.put(sized(2), priorityRequest)
	for range 2 * turnBytes / batchBytesMax {
		q.put(sized(batchBytesMax), priorityConsensus)
	}
	for n := 0; q.waiting[priorityRequest].len() > 0; n++ {
		if q.take(nil); n > turnBytes/batchBytesMax {
			t.Fatal("under load no request leaves")
		}
	}
}

// A batch is bounded. An entry beyond the bound is a batch of its own.
func TestQueueBatches(t *testing.T) {
	q := newQueue(new(atomic.Int64))
	q.reopen(true)
	for range batchCountMax + 1 {
		q.put(sized(1), priorityConsensus)
	}
	q.put(sized(batchBytesMax+1), priorityConsensus)
	for i, want := range []int{batchCountMax, 1, 1, 0} {
		if got := len(q.take(nil)); got != want {
			t.Errorf("batch %d has %d entries, want %d", i, got, want)
		}
	}
	for r := range priorities {
		if q.bytes[r] != 0 {
			t.Errorf("%d bytes are left of rank %d", q.bytes[r], r)
		}
	}
}

// The size that the bounds count is close to the encoded one.
func TestSizeOfFrames(t *testing.T) {
	p := prepare(1, 1000)
	for _, m := range []vsr.Message{
		{Kind: vsr.MessagePrepare, Op: 1, Identity: p.Identity, Prepare: p},
		{Kind: vsr.MessageChunk, Rest: &vsr.Rest{Data: make([]byte, 5000)}},
		{Kind: vsr.MessageHeaders, Rest: &vsr.Rest{Headers: make([]vsr.Header, 100)}},
	} {
		e := frameEntry(m)
		head, body := appendRecord(nil, &e)
		if got := len(head) + len(body); got > e.size+100 || got < e.size-100 {
			t.Errorf("%v has %d bytes, reckoned with %d", m.Kind, got, e.size)
		}
	}
}

func TestMetadataOvertakesTheBacklogOfPartitions(t *testing.T) {
	q := newQueue(new(atomic.Int64))
	q.reopen(true)
	put := func(group vsr.GroupID, kind vsr.MessageKind) {
		m := vsr.Message{Group: group, Kind: kind, Prepare: &vsr.Prepare{Body: make([]byte, batchBytesMax)}}
		_, r := route(&m, 1)
		q.put(frameEntry(m), r)
	}
	for range 8 {
		put(1, vsr.MessagePrepare)
	}
	for _, kind := range []vsr.MessageKind{vsr.MessagePrepare, vsr.MessageRepairPrepare} {
		put(vsr.MetadataGroup, kind)
		if batch := q.take(nil); len(batch) != 2 || batch[0].message.Group != vsr.MetadataGroup {
			t.Errorf("%v: the batch has %d entries, and begins with group %d", kind, len(batch), batch[0].message.Group)
		}
	}
}
