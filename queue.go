package galgo

import (
	"strings"
	"time"
)

// HeaderDeliverAt is the header that makes queues hold a message until a time. Its value is text: a time with its zone as in
// RFC 3339, or a Unix time in s, ms, µs or ns. Consumers that are not queues get the message at once.
const HeaderDeliverAt = "galgo-deliver-at"

// DeliverAt returns the header that makes queues hold a record until a time.
func DeliverAt(t time.Time) RecordHeader {
	return RecordHeader{Name: HeaderDeliverAt, Value: t.UTC().AppendFormat(nil, time.RFC3339Nano)}
}

// QueueReasonMax is the most bytes of a worker's reason that a dead letter keeps.
const QueueReasonMax = 512

// QueueReason returns what a dead letter keeps of a text: valid UTF-8, cut between two characters.
func QueueReason(text string) string {
	text = strings.ToValidUTF8(text[:min(len(text), 2*QueueReasonMax)], "\ufffd")
	return strings.ToValidUTF8(text[:min(len(text), QueueReasonMax)], "")
}
