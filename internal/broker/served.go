package broker

import (
	"time"

	"galgo"
)

// Served describes a finished request.
type Served struct {
	Kind  Kind
	Begun time.Time
	Code  galgo.Code
	HTTP  *ServedHTTP // nil for other protocols, and unless Broker.Traces
}

// ServedHTTP holds the attributes of an HTTP request.
type ServedHTTP struct {
	Method, Route string
	Status        int // 0 if it is not known
	TLS           bool
	Header        map[string][]string
}

// Tracer is called for each request that is counted. It may run on any goroutine, including a shard's event loop, and
// must not block.
type Tracer func(*Conn, Served)

// Traces reports whether there is a Tracer.
func (b *Broker) Traces() bool { return b.options.Tracer != nil }

// Served counts and traces a request. Every protocol calls it once for each request, from any
// goroutine.
func (c *Conn) Served(r Served) {
	if r.Kind == KindPoll {
		c.consumer.NotePoll()
	}
	c.broker.counters.Count(r.Kind, c.broker.clock.Now().Sub(r.Begun), r.Code)
	if c.broker.Traces() {
		c.broker.options.Tracer(c, r)
	}
}
