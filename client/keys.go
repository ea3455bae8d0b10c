package client

import (
	"galgo"
	"galgo/internal/message/record"
)

// KeyedMessage returns a message that stores a key. A compacted topic keeps the last message of each
// key in a partition, and Kafka's consumers get it as the key of the record.
//
// The key does not choose the partition. Send the message with [galgo.ByKey], so that all messages of
// a key are in one partition.
func KeyedMessage(key, payload []byte, headers ...galgo.Header) (galgo.Message, error) {
	encoded, err := encodeBesideKey(key, headers)
	if err != nil {
		return galgo.Message{}, err
	}
	return galgo.Message{Payload: payload, UserHeaders: record.AppendKeyed(nil, encoded, key)}, nil
}

// Tombstone returns a message that deletes a key from a compacted topic. Kafka's consumers get it as
// a null value. Send it to the partition that has the key; see [KeyedMessage].
func Tombstone(key []byte, headers ...galgo.Header) (m galgo.Message, err error) {
	encoded, err := encodeBesideKey(key, headers)
	if err == nil {
		m.UserHeaders, err = record.AppendTombstone(nil, encoded, key)
	}
	return m, err
}

func encodeBesideKey(key []byte, headers []galgo.Header) ([]byte, error) {
	if len(key) == 0 {
		return nil, galgo.Errorf(galgo.CodeInvalidKeyValueLength, "the message key is empty")
	}
	return EncodeHeaders(headers...)
}

// Key returns the key that is stored with a message, or nil if it has none. It may share the memory of
// the message.
func Key(m galgo.Message) []byte {
	if _, key := record.CutKey(m.UserHeaders); key != nil {
		return key
	}
	var r record.Record // Some of Iggy's SDKs sort headers, so the key may be anywhere.
	r.Read(m.UserHeaders)
	return r.Key
}

// IsTombstone reports whether a message deletes its key. An empty payload alone does not.
func IsTombstone(m galgo.Message) bool { return record.IsTombstone(m.Payload, m.UserHeaders) }
