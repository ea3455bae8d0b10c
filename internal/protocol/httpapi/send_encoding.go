package httpapi

import (
	"slices"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/message/batch"
	"galgo/internal/metadata/subjects"
	"galgo/internal/partition"
)

// Encoding has the versions by which the keys and the values of a request are encoded. Each may be nil.
type Encoding struct{ Key, Value *subjects.Version }

// EncodedSend is the attempt of a send whose messages depend on the schemas of its topic.
type EncodedSend struct{ r *Request }

// BeginEncodedSend needs the body to be read. The route goes on with EncodedSend.Use and Send.
func BeginEncodedSend(r *Request) (EncodedSend, error) {
	_, err := r.beginAttempt()
	return EncodedSend{r}, err
}

// AwaitSchemas waits until this node has every schema whose registration any node has acknowledged.
func (e EncodedSend) AwaitSchemas() error { return e.r.CatchUp() }

// Earlier returns the encoding of an earlier try at this node.
func (e EncodedSend) Earlier() (_ Encoding, exists bool) {
	s := &e.r.attempt.send
	return s.encoding, s.parts != nil
}

// HasIdempotencyKey reports whether every node must recognise a retry.
func (e EncodedSend) HasIdempotencyKey() bool { return e.r.attempt.keyed }

// Use sets the encoding, which Earlier returns to a retry.
func (e EncodedSend) Use(by Encoding) { e.r.attempt.send.encoding = by }

// RefuseRetry returns the error for a request of which something may be stored.
func (e EncodedSend) RefuseRetry(err error) error { return e.r.outcomeUnknown(err) }

// StoredParts says which parts of a request are known to be stored.
type StoredParts struct{ Any, All bool }

// FindStored asks each partition whether it has its part of the request, which must have an Idempotency-Key.
// The parts are not built.
func (e EncodedSend) FindStored(stream, topic galgo.Identifier, split func(broker.Partitioner) []Part) (stored StoredParts, _ error) {
	code := e.r.retryWrite(func() galgo.Code {
		var s sending
		parts, code := e.r.assignParts(&s, stream, topic, split)
		if code != galgo.CodeOK {
			return code
		}
		stored.All = true
		for _, reply := range e.r.submit(&s, slices.Repeat([]batch.Batch{{}}, len(parts)), broker.Probe()) {
			stored.All = stored.All && reply.Code == galgo.CodeOK
			switch reply.Code {
			case galgo.CodeOK:
				stored.Any = true
			case galgo.CodeSchemaMismatch, partition.KeyReused:
			default:
				if code != galgo.CodeTransientNotCommitted {
					code = reply.Code
				}
			}
		}
		if stored.Any {
			return galgo.CodeOK
		}
		return code
	})
	return stored, e.r.Refusal(code)
}
