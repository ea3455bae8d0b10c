package schema

import (
	"iter"
	"slices"

	"galgo"
	"galgo/internal/message/codec"
)

// BundleMax is how many changes a bundle may have.
const BundleMax = 128

// Bundles reports whether the operation may be part of a bundle. Excluded are operations that carry
// a secret, which the broker rewrites, that create something identified by its op, that wait for a
// partition, or that change the partitions of a topic.
func (o Operation) Bundles() bool {
	switch o {
	case OperationCreateStream, OperationUpdateStream, OperationDeleteStream,
		OperationCreateTopic, OperationUpdateTopic, OperationDeleteTopic,
		OperationCreateConsumerGroup:
		return true
	}
	return o.ChangesMembers()
}

// ChangesMembers reports whether the operation joins or leaves a consumer group. A bundle has only such operations, which are
// not audited, or none. It needs BundledMembers.
func (o Operation) ChangesMembers() bool {
	return o == OperationJoinConsumerGroup || o == OperationLeaveConsumerGroup
}

// Bundle is a batch of changes in one request, or the responses to them. Both are a sequence of
// parts:
//
//	off  size  field
//	  0     1  operation
//	  1     4  code       0 in a request
//	  5     4  length     of the body
//	  9     n  body       of the request, or the payload of its response; empty with a code
type Bundle []Part

const partHeaderSize = 9

// Part is one change of a bundle, or its response.
type Part struct {
	Operation Operation
	Code      galgo.Code
	Body      []byte
}

func (p Part) Append(b []byte) []byte {
	b = le.AppendUint32(append(b, byte(p.Operation)), uint32(p.Code))
	return append(le.AppendUint32(b, uint32(len(p.Body))), p.Body...)
}

func (parts Bundle) Append(b []byte) []byte {
	size := 0
	for _, p := range parts {
		size += partHeaderSize + len(p.Body)
	}
	b = slices.Grow(b, size)
	for _, p := range parts {
		b = p.Append(b)
	}
	return b
}

// Parts iterates over the parts of a bundle without allocating. It does not validate them, and ends before one that is
// cut short.
func Parts(body []byte) iter.Seq[Part] {
	return func(yield func(Part) bool) {
		for b := body; len(b) >= partHeaderSize; {
			end := partHeaderSize + uint64(le.Uint32(b[5:]))
			if end > uint64(len(b)) || !yield(Part{Operation(b[0]), galgo.Code(le.Uint32(b[1:])), b[partHeaderSize:end:end]}) {
				return
			}
			b = b[end:]
		}
	}
}

// DecodeBundle reads 1 to BundleMax parts. Their bodies share memory with the input.
func DecodeBundle(body []byte) (Bundle, error) {
	c := codec.NewReader("bundle", body)
	count := 0
	for range Parts(body) {
		if count++; count == BundleMax {
			break
		}
	}
	parts := make(Bundle, 0, count)
	for c.Err() == nil && (len(parts) == 0 || c.Left() > 0) {
		if len(parts) == BundleMax {
			c.Fail("parts", "too many")
		}
		p := Part{Operation: Operation(c.Uint8("operation")), Code: galgo.Code(c.Uint32("code")), Body: c.Bytes32("body")}
		if p.Code != galgo.CodeOK && len(p.Body) > 0 {
			c.Fail("body", "not empty although the part has a code")
		}
		parts = append(parts, p)
	}
	if err := c.End(); err != nil {
		return nil, err
	}
	return parts, nil
}

// WithNewTopics returns the body of a bundle's reply with rewrite applied to the response of each
// created topic. It returns a rejection of the whole bundle unchanged.
func WithNewTopics(body []byte, rewrite func(payload []byte) []byte) []byte {
	_, payload, _ := SplitResult(body)
	found := false
	for a := range Parts(payload) {
		found = found || a.isNewTopic()
	}
	if !found {
		return body
	}
	rewritten := AppendResultOK(nil)
	for a := range Parts(payload) {
		if a.isNewTopic() {
			a.Body = rewrite(a.Body)
		}
		rewritten = a.Append(rewritten)
	}
	return rewritten
}

func (p Part) isNewTopic() bool {
	return p.Operation == OperationCreateTopicWithAssignments && p.Code == galgo.CodeOK
}

// PartsOf returns the changes of a request: those of a bundle, or else itself. A malformed bundle has none.
func PartsOf(op Operation, body []byte) Bundle {
	if op != OperationBundle {
		return Bundle{{Operation: op, Body: body}}
	}
	parts, _ := DecodeBundle(body)
	return parts
}
