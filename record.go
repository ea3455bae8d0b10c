package galgo

import (
	"slices"
	"time"
)

// Record is a message as a Kafka client has it: with a key, a value or a tombstone, and headers of any
// length. [Message] is the form in which it is stored, and in which Iggy's protocol carries it.
type Record struct {
	Topic     string // the full name, such as "shop.orders"
	Partition uint32
	Offset    uint64

	Key   []byte // nil if there is none; an empty key is a key
	Value []byte
	// Tombstone marks a null value, which deletes the key in a compacted topic. A nil or empty Value alone does not;
	// see [NewTombstone].
	Tombstone bool
	Headers   []RecordHeader

	Time     time.Time // by the producer's clock; zero if it gave none
	StoredAt time.Time // by the server's clock, the same for a whole batch
	ID       MessageID // zero if the producer gave none
}

// NewTombstone returns the record that deletes a key from a compacted topic.
func NewTombstone(key []byte) Record { return Record{Key: key, Tombstone: true} }

// Clone returns a copy that shares no memory with r or with other records.
func (r *Record) Clone() *Record {
	c := *r
	c.Key, c.Value, c.Headers = slices.Clone(r.Key), slices.Clone(r.Value), slices.Clone(r.Headers)
	for i := range c.Headers {
		c.Headers[i].Value = slices.Clone(c.Headers[i].Value)
	}
	return &c
}

// RecordHeader is a header of a [Record]. Names may repeat.
type RecordHeader struct {
	Name  string
	Value []byte // nil is null
	// Kind and NameKind are zero unless the header has one of the types of Iggy's protocol. Value or Name
	// is then the text of the number or bool, such as "17" or "true", and has 1 to 255 bytes.
	Kind, NameKind ValueKind
}

// Header returns the value of the last header with this name, or nil if there is none.
func (r *Record) Header(name string) []byte {
	for i := len(r.Headers) - 1; i >= 0; i-- {
		if r.Headers[i].Name == name {
			return r.Headers[i].Value
		}
	}
	return nil
}
