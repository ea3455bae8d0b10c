package galgo

import "time"

// HeaderDeliverAt is the header that makes queues hold a message until a time. Its value is text: a time with its zone as in
// RFC 3339, or a Unix time in s, ms, µs or ns. Consumers that are not queues get the message at once.
const HeaderDeliverAt = "galgo-deliver-at"

// DeliverAt returns the header that makes queues hold a record until a time.
func DeliverAt(t time.Time) RecordHeader {
	return RecordHeader{Name: HeaderDeliverAt, Value: t.UTC().AppendFormat(nil, time.RFC3339Nano)}
}
