package schema

import (
	"galgo"
	"galgo/internal/codec"
)

// BundleMax is how many changes a bundle may have.
const BundleMax = 128

// Bundles reports whether a bundle may have the change. It may not have those with a secret, which the broker rewrites,
// those that the state names by their op, those that wait for a partition, and those that deal partitions to members.
func (o Operation) Bundles() bool {
	switch o {
	case OperationCreateStream, OperationUpdateStream, OperationDeleteStream,
		OperationCreateTopic, OperationUpdateTopic, OperationDeleteTopic,
		OperationCreateConsumerGroup:
		return true
	}
	return false
}

// Bundle is several changes of a session in one request, or the answers to them. Both are parts back to back:
//
//	off  size  field
//	  0     1  operation
//	  1     4  code       0 in a request
//	  5     4  length     of the body
//	  9     n  body       of the request, or the payload of its answer; empty with a code
type Bundle []Part

// Part is a change of a bundle, or its answer.
type Part struct {
	Operation Operation
	Code      galgo.Code
	Body      []byte
}

// Append appends the part.
func (p Part) Append(b []byte) []byte {
	b = le.AppendUint32(append(b, byte(p.Operation)), uint32(p.Code))
	return append(le.AppendUint32(b, uint32(len(p.Body))), p.Body...)
}

// Append appends the parts.
func (parts Bundle) Append(b []byte) []byte {
	for _, p := range parts {
		b = p.Append(b)
	}
	return b
}

// DecodeBundle reads 1 to BundleMax parts. Their bodies are aliased.
func DecodeBundle(body []byte) (Bundle, error) {
	c := codec.NewReader("bundle", body)
	var parts Bundle
	for c.Err() == nil && (len(parts) == 0 || c.Left() > 0) {
		if len(parts) == BundleMax {
			c.Fail("parts", "too many")
		}
		p := Part{Operation: Operation(c.Uint8("operation")), Code: galgo.Code(c.Uint32("code")), Body: c.Bytes32("body")}
		if p.Code != galgo.CodeOK && len(p.Body) > 0 {
			c.Fail("body", "beside a code")
		}
		parts = append(parts, p)
	}
	if err := c.End(); err != nil {
		return nil, err
	}
	return parts, nil
}

// WithNewTopics returns the body of the reply to a bundle, with the answer to each creation of a topic replaced by what
// rewrite makes of it. A rejection of the whole bundle stays as it is.
func WithNewTopics(body []byte, rewrite func(payload []byte) []byte) []byte {
	_, payload, _ := SplitResult(body)
	answers, err := DecodeBundle(payload)
	if err != nil {
		return body
	}
	rewritten := false
	for i, a := range answers {
		if a.Operation == OperationCreateTopicWithAssignments && a.Code == galgo.CodeOK {
			answers[i].Body, rewritten = rewrite(a.Body), true
		}
	}
	if !rewritten {
		return body
	}
	return answers.Append(AppendResultOK(nil))
}
