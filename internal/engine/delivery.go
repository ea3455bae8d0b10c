package engine

import (
	"sync"

	"galgo/internal/shard/data"
	"galgo/internal/vsr/membership"
)

// delivery is a frame on its way to a data shard. It is reused with its callback, so that a frame allocates nothing.
type delivery struct {
	to    **data.Shard // Only the event loop may read it.
	frame membership.Frame
	done  func()
	run   func()
}

var deliveries sync.Pool

func newDelivery() *delivery {
	d, _ := deliveries.Get().(*delivery)
	if d == nil {
		d = new(delivery)
		d.run = d.deliver
	}
	return d
}

func (d *delivery) deliver() {
	(*d.to).Deliver(d.frame)
	d.done()
	d.to, d.frame.Prepare, d.frame.Rest, d.done = nil, nil, nil, nil
	deliveries.Put(d)
}

func (e *Engine) deliverToMetadata(m membership.Frame, done func()) {
	e.metaLoop.Post(func() {
		e.meta.Deliver(m)
		done()
	})
}
