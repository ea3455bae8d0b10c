package engine

import (
	"slices"
	"sync"
	"sync/atomic"

	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// Deliver passes a frame from another node to its consensus group. It drops a frame that is not addressed to this node.
func (e *Engine) Deliver(m membership.Frame) { e.DeliverAll([]membership.Frame{m}, func() {}) }

// DeliverAll is Deliver for several frames. It calls done when all have been handled, and uses the slice until then.
func (e *Engine) DeliverAll(frames []membership.Frame, done func()) {
	d, _ := deliveries.Get().(*delivery)
	if d == nil {
		d = new(delivery)
	}
	d.engine, d.frames, d.done, d.shards = e, frames, done, d.shards[:0]
	for i := range frames {
		d.shards = append(d.shards, e.recipientOf(&frames[i].Message))
	}
	d.open.Store(1)
	for i, shard := range d.shards {
		if shard != noShard && slices.Index(d.shards, shard) == i {
			d.post(i)
		}
	}
	d.close()
}

// The recipients of frames other than data shards.
const (
	noShard = -1 - iota
	metadataShard
)

func (e *Engine) recipientOf(m *vsr.Message) int {
	switch {
	case membership.NodeID(m.To) != e.node:
		return noShard
	case m.Group == vsr.MetadataGroup:
		return metadataShard
	}
	return e.shardOf(uint64(m.Group))
}

// delivery is frames on their way to their shards, each of which gets its part as one input. It is reused with its callbacks.
type delivery struct {
	engine *Engine
	frames []membership.Frame
	shards []int        // the recipient of each frame
	from   []func()     // deliverFrom for each index
	open   atomic.Int32 // the inputs that have yet to run, and 1 while more may be posted
	done   func()
}

var deliveries sync.Pool

// post passes a frame, and the later ones for the same shard, to the event loop of that.
func (d *delivery) post(first int) {
	for len(d.from) <= first {
		i := len(d.from)
		d.from = append(d.from, func() { d.deliverFrom(i) })
	}
	loop := d.engine.metaLoop
	if d.shards[first] != metadataShard {
		loop = d.engine.dataLoops[d.shards[first]]
	}
	d.open.Add(1)
	loop.Post(d.from[first])
}

func (d *delivery) deliverFrom(first int) {
	shard := d.shards[first]
	for i := first; i < len(d.frames); i++ {
		switch {
		case d.shards[i] != shard:
		case shard == metadataShard:
			d.engine.meta.Deliver(d.frames[i])
		default:
			d.engine.data[shard].Deliver(d.frames[i])
		}
	}
	d.close()
}

func (d *delivery) close() {
	if d.open.Add(-1) == 0 {
		d.done()
		d.engine, d.frames, d.done = nil, nil, nil
		deliveries.Put(d)
	}
}
