package iggy

import (
	"sync"
	"time"

	"github.com/zeebo/xxh3"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/validation"
	"galgo/internal/message/batch"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/sys/buffer"
)

// sends tracks a connection's pending produce requests and offset writes, and its produce requests whose outcome was
// reported as unknown.
//
// The second set deduplicates the retries of clients that send no request checksum. Such a client gets
// CodeTransientNotCommitted, while its batch may still commit, and sends the same bytes again on the same connection.
// The retry is not stored; it gets the outcome of the first request.
type sends struct {
	conn *conn

	mu         sync.Mutex
	count      int
	bytes      int64
	unresolved []*write // sends with an unknown outcome, oldest first
	responding int      // responses that the node's goroutines are about to queue
}

// futileRetriesMax limits the retries of a send whose outcome the node will never learn, as when it has forwarded the send to a
// primary that has then failed. Iggy's SDKs would retry every 50 ms for 30 s. A closed connection tells the program at once
// that the outcome is unknown, and the SDKs do not repeat a send on the next one.
const futileRetriesMax = 10

func newSends(c *conn) *sends { return &sends{conn: c} }

// write is a produce request or offset write that was passed to the node.
type write struct {
	conn        *conn
	stable      bool // conn.stable at the time of the request
	begun       time.Time
	kind        broker.Kind
	target      broker.PartitionRef
	fingerprint fingerprint    // identifies a retry of this send; zero if the connection does not deduplicate it
	charge      int64          // bytes reserved from the memory budget until the node is done
	memory      *buffer.Buffer // of the batch; see lend
	timer       *time.Timer
	context     uint64               // of the reply
	mismatch    *validation.Mismatch // nil unless the client can read it; see wire.ReplyHeader.Mismatch

	// Guarded by sends.mu.
	head     wire.RequestHeader // of the request that waits for a response
	waiting  bool               // a request waits for a response
	done     bool               // the node has returned an outcome
	outcome  outcome            // valid once done
	recorded bool               // the write is in sends.unresolved
	futile   int                // retries since the node has returned an unknown outcome
}

// outcome is the node's result for a write.
type outcome struct {
	code galgo.Code
	base uint64
	op   uint64
}

// fingerprint identifies the bytes of a produce request on one connection. The batch checksum covers ids, payloads and
// timestamps; target covers stream, topic and partitioning.
type fingerprint struct {
	request  uint64
	target   uint64
	checksum uint64
	length   uint64
}

func fingerprintOf(r *request, b batch.Batch) fingerprint {
	target := r.body[:len(r.body)-len(b)]
	return fingerprint{r.Request, xxh3.Hash(target), b.Checksum(), b.Length()}
}

// idle reports whether no write is pending and all responses are queued.
func (s *sends) idle() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.count == 0 && s.responding == 0
}

// responded is called after a response that is counted in the field responding has been queued.
func (s *sends) responded() {
	s.mu.Lock()
	s.responding--
	s.mu.Unlock()
	s.conn.wake()
}

// fits reports whether the in-flight limits allow another body of this size.
func (s *sends) fits(size int64) bool {
	o := &s.conn.server.options
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.count == 0 || s.count < o.InflightSends && s.bytes+size <= o.InflightBytes
}

// begin registers a write before it is passed to the node, whose result must go to finish. The
// write takes over the request's memory reservation.
func (s *sends) begin(r *request, place broker.PartitionRef, m fingerprint) *write {
	w := &write{
		conn: s.conn, stable: s.conn.stable, begun: s.conn.Begun(), kind: r.kind(),
		target: place, fingerprint: m, charge: r.charge, head: r.RequestHeader, waiting: true, context: r.replyContext,
	}
	r.charge, r.async = 0, true
	s.mu.Lock()
	s.count++
	s.bytes += w.charge
	s.mu.Unlock()
	w.timer = time.AfterFunc(s.conn.server.broker.ReplyTimeout(), w.expire)
	return w
}

// lend lets the node share the memory of the request, which must have the batch. That is reused once the node is done.
func (w *write) lend(r *request, b *broker.Batch) {
	w.memory = r.memory
	b.Borrowed, b.Memory = r.memory != nil, r.memory
}

// sent and stored are the completion callbacks of produce requests and offset writes.
func (w *write) sent(r partition.SendReply) { w.finish(outcome{r.Code, r.Base, r.Op}) }
func (w *write) stored(r partition.OffsetReply) {
	w.finish(outcome{code: refusedOffset(r.Code, w.stable), op: r.Op})
}

// finish records the node's outcome, and responds if a request is still waiting.
func (w *write) finish(o outcome) {
	s := w.conn.sends
	w.timer.Stop()
	s.mu.Lock()
	w.done, w.outcome = true, o
	head, waiting := w.head, w.waiting
	if waiting {
		w.endWait()
		s.responding++
	}
	s.mu.Unlock()
	w.conn.Release(w.charge)
	w.memory.Release()
	if waiting {
		w.count(o.code)
		w.conn.respondToWrite(&head, w, o)
		s.responded()
	}
}

func (w *write) count(code galgo.Code) {
	w.conn.Served(broker.Served{Kind: w.kind, Begun: w.begun, Code: code})
}

// expire responds that the outcome is unknown, after the reply timeout.
func (w *write) expire() {
	s := w.conn.sends
	s.mu.Lock()
	head, waiting := w.head, w.waiting
	if waiting {
		w.leave()
		w.record()
		s.responding++
	}
	s.mu.Unlock()
	if waiting {
		w.count(galgo.CodeTransientNotCommitted)
		w.conn.deny(&head, galgo.CodeTransientNotCommitted)
		s.responded()
	}
}

// handleRetry reports whether the request retries a produce request with an unknown outcome. If so, the retry gets the
// outcome of the first request, now or when it completes.
func (s *sends) handleRetry(r *request, m fingerprint) bool {
	s.mu.Lock()
	w := s.find(m)
	if w == nil {
		s.mu.Unlock()
		return false
	}
	again := w.waiting // a second retry while the first one still waits
	if !again {
		w.head, w.waiting = r.RequestHeader, true
		s.count++
		s.bytes += w.charge
	}
	done, o := w.done, w.outcome
	switch {
	case again:
	case done:
		w.endWait()
		if o.code == galgo.CodeTransientNotCommitted {
			w.futile++
		}
	default:
		w.timer.Reset(s.conn.server.broker.ReplyTimeout())
	}
	hangUp := w.futile > futileRetriesMax && s.count == 0 && s.responding == 0 // Other writes get their responses first.
	s.mu.Unlock()
	switch {
	case hangUp:
		r.code = o.code
		s.conn.Warn("connection closed: the outcome of a send was lost with its primary, so the client's retries cannot succeed")
		s.conn.Flush()
		s.conn.Close()
	case again:
		s.conn.refuse(r, galgo.CodeTransientNotCommitted)
	case done:
		r.code = o.code
		s.conn.respondToWrite(&r.RequestHeader, w, o)
	default:
		r.async = true
	}
	return true
}

func (s *sends) find(m fingerprint) *write {
	for _, w := range s.unresolved {
		if w.fingerprint == m {
			return w
		}
	}
	return nil
}

// endWait ends a request's wait for a completed write. If the outcome is still unknown, the write
// is remembered so that a retry gets the same response.
func (w *write) endWait() {
	w.leave()
	if w.outcome.code == galgo.CodeTransientNotCommitted {
		w.record()
	} else {
		w.forget()
	}
}

func (w *write) leave() {
	w.waiting = false
	w.conn.sends.count--
	w.conn.sends.bytes -= w.charge
}

func (w *write) record() {
	if w.recorded || w.fingerprint == (fingerprint{}) {
		return
	}
	s := w.conn.sends
	if len(s.unresolved) == unresolvedSendsMax {
		s.unresolved[0].forget()
	}
	w.recorded = true
	s.unresolved = append(s.unresolved, w)
}

func (w *write) forget() {
	if !w.recorded {
		return
	}
	w.recorded = false
	s := w.conn.sends
	for i := range s.unresolved {
		if s.unresolved[i] == w {
			s.unresolved = append(s.unresolved[:i:i], s.unresolved[i+1:]...)
			return
		}
	}
}

// respondToWrite responds to a produce request or an offset write.
func (c *conn) respondToWrite(head *wire.RequestHeader, w *write, o outcome) {
	if wire.NamesRecord(o.code) && w.mismatch != nil {
		h := wire.ReplyTo(head, o.code)
		h.Client, h.Op = c.transportID(), uint64(w.mismatch.Record)
		c.push(&h, []byte(w.mismatch.Reason), nil, nil)
		return
	}
	if o.code != galgo.CodeOK {
		c.deny(head, o.code)
		return
	}
	h := wire.ReplyTo(head, galgo.CodeOK)
	h.Client, h.Op, h.Commit, h.Context = c.transportID(), o.op, o.op, w.context
	if c.v012 {
		h.Client, h.Committed = head.Client, o.op != 0
	}
	var body [24]byte
	if head.Operation == wire.OperationSendMessages {
		c.push(&h, wire.AppendSendConfirmations(body[:0], wire.SendConfirmation{
			StreamID: w.target.Stream, TopicID: w.target.Topic, PartitionID: w.target.Partition, BaseOffset: o.base,
		}), nil, nil)
	} else {
		c.push(&h, schema.AppendResultOK(body[:0]), nil, nil)
	}
}

// wake is called after one of the node's goroutines has queued a frame. It wakes the writer to send
// it, and the reader to recheck the in-flight limits.
func (c *conn) wake() {
	c.out.signal()
	c.notify()
}
