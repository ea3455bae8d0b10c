package broker

import (
	"maps"
	"math/bits"
	"sync"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/batch"
)

// Kind is what a request is about, whatever a protocol calls it.
type Kind uint8

// The kinds of requests.
const (
	KindLogin Kind = iota
	KindLogout
	KindSend
	KindPoll
	KindOffset // reads and writes of consumer offsets
	KindChange // of streams, topics, partitions, groups, users and tokens
	KindRead   // of the metadata, and of this node
	Kinds      // how many there are
)

// String is the kind in a word.
func (k Kind) String() string {
	return [...]string{"login", "logout", "send", "poll", "offset", "change", "read"}[k]
}

// latencies is how many buckets a histogram has: bucket i counts what took less than 2^i µs, and not less than the
// one before. The last one has all that took longer.
const latencies = 27

// Counters are what happened since the start. Any goroutine may count and read.
type Counters struct {
	kinds       [Kinds]kindCounters
	messagesIn  atomic.Uint64
	bytesIn     atomic.Uint64
	messagesOut atomic.Uint64
	bytesOut    atomic.Uint64
}

type kindCounters struct {
	latency [latencies]atomic.Uint64
	total   atomic.Uint64 // µs
	mu      sync.Mutex
	codes   map[galgo.Code]uint64 // of refusals; only known ones, which bounds it
	_       [64]byte              // kinds that are counted at the same time do not share a cache line
}

// Count counts a request that began at a time and is answered with a code. Protocols call it through Conn.Served.
func (c *Counters) Count(k Kind, begun time.Time, code galgo.Code) {
	µs := uint64(time.Since(begun).Microseconds())
	n := &c.kinds[k]
	n.latency[min(bits.Len64(µs), latencies-1)].Add(1)
	n.total.Add(µs)
	if code != galgo.CodeOK {
		n.refuse(code)
	}
}

func (n *kindCounters) refuse(code galgo.Code) {
	if !code.Known() {
		code = galgo.CodeError
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.codes == nil {
		n.codes = map[galgo.Code]uint64{}
	}
	n.codes[code]++
}

func (n *kindCounters) refusals() map[galgo.Code]uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return maps.Clone(n.codes)
}

func (c *Counters) received(b batch.Batch) {
	c.messagesIn.Add(uint64(b.MessageCount()))
	c.bytesIn.Add(uint64(len(b)))
}

// Served counts messages that a client has received.
func (c *Counters) Served(messages, bytes int) {
	c.messagesOut.Add(uint64(messages))
	c.bytesOut.Add(uint64(bytes))
}

// Totals are a copy of the counters.
type Totals struct {
	Requests              []RequestTotals       // by kind
	Refused               map[galgo.Code]uint64 // answers by code, without CodeOK; codes that are not known are CodeError
	MessagesIn, BytesIn   uint64                // that clients have sent, and that were handed to the node
	MessagesOut, BytesOut uint64                // that clients have polled
}

// RequestTotals are the requests of a kind.
type RequestTotals struct {
	Kind    Kind
	Count   uint64
	Refused uint64
	Codes   map[galgo.Code]uint64 // of the refused ones
	Total   time.Duration         // of all together
	// Latency counts requests by how long they took: element i those of less than 2^i µs that the one before does not
	// have; the last one all others.
	Latency []uint64
}

// Totals reads the counters.
func (c *Counters) Totals() Totals {
	t := Totals{
		MessagesIn: c.messagesIn.Load(), BytesIn: c.bytesIn.Load(), MessagesOut: c.messagesOut.Load(), BytesOut: c.bytesOut.Load(),
		Refused: map[galgo.Code]uint64{},
	}
	for k := range Kinds {
		n := &c.kinds[k]
		r := RequestTotals{Kind: k, Codes: n.refusals(), Total: time.Duration(n.total.Load()) * time.Microsecond}
		for i := range n.latency {
			v := n.latency[i].Load()
			r.Count += v
			r.Latency = append(r.Latency, v)
		}
		for code, v := range r.Codes {
			r.Refused += v
			t.Refused[code] += v
		}
		t.Requests = append(t.Requests, r)
	}
	return t
}
