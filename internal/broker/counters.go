package broker

import (
	"maps"
	"math/bits"
	"sync"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/message/batch"
)

// Kind classifies requests across protocols.
type Kind uint8

const (
	KindLogin Kind = iota
	KindLogout
	KindSend
	KindPoll
	KindOffset // reads and writes of consumer offsets
	KindChange // of streams, topics, partitions, groups, users and tokens
	KindRead   // of the metadata or of the node's status
	Kinds      // the number of kinds
)

// String returns the label of the kind in metrics.
func (k Kind) String() string {
	return [...]string{"login", "logout", "send", "poll", "offset", "change", "read"}[k]
}

// latencies is the number of histogram buckets. See RequestTotals.Latency.
const latencies = 27

// Counters counts requests and messages since the start. It is safe for concurrent use.
type Counters struct {
	kinds       [Kinds]kindCounters
	messagesIn  atomic.Uint64
	bytesIn     atomic.Uint64
	messagesOut atomic.Uint64
	bytesOut    atomic.Uint64
	mismatches  atomic.Uint64
}

type kindCounters struct {
	latency [latencies]atomic.Uint64
	total   atomic.Uint64 // µs
	mu      sync.Mutex
	codes   map[galgo.Code]uint64 // of refusals; unknown codes count as CodeError, which bounds the map
	_       [64]byte              // keeps the counters of different kinds on different cache lines
}

// Count records a finished request. Protocols call it through Conn.Served.
func (c *Counters) Count(k Kind, took time.Duration, code galgo.Code) {
	µs := uint64(took.Microseconds())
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
	Refused               map[galgo.Code]uint64 // responses by code, without CodeOK; unknown codes count as CodeError
	MessagesIn, BytesIn   uint64                // sent by clients and passed to the backend
	MessagesOut, BytesOut uint64                // delivered to clients
	SchemaMismatches      uint64                // batches
}

// RequestTotals are the counters of one kind of request.
type RequestTotals struct {
	Kind    Kind
	Count   uint64
	Refused uint64
	Codes   map[galgo.Code]uint64 // of the refused requests
	Total   time.Duration         // the sum of the latencies
	// Latency is a histogram. Element i counts the requests that took from 2^(i-1) µs to less than
	// 2^i µs; the last element also counts all slower ones.
	Latency []uint64
}

// Totals returns a copy of the counters.
func (c *Counters) Totals() Totals {
	t := Totals{
		MessagesIn: c.messagesIn.Load(), BytesIn: c.bytesIn.Load(), MessagesOut: c.messagesOut.Load(), BytesOut: c.bytesOut.Load(),
		Refused: map[galgo.Code]uint64{}, SchemaMismatches: c.mismatches.Load(),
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
