package codec

import (
	"fmt"
	"math"
	"strconv"

	"galgo"
)

// AppendBool writes 1 or 0.
func AppendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

// AppendFloat32 writes four bytes.
func AppendFloat32(b []byte, v float32) []byte { return le.AppendUint32(b, math.Float32bits(v)) }

// AppendBytes8 appends p with a 1-byte length prefix. It panics if p is too long: callers must
// validate user input.
func AppendBytes8[T []byte | string](b []byte, p T) []byte {
	if len(p) > math.MaxUint8 {
		panic(fmt.Sprintf("codec: bug: %d bytes do not fit a 1-byte length", len(p)))
	}
	b = append(b, byte(len(p)))
	return append(b, p...)
}

// AppendBytes32 appends p with a 4-byte length prefix.
func AppendBytes32[T []byte | string](b []byte, p T) []byte {
	if uint64(len(p)) > math.MaxUint32 {
		panic(fmt.Sprintf("codec: bug: %d bytes do not fit a 4-byte length", len(p)))
	}
	b = le.AppendUint32(b, uint32(len(p)))
	return append(b, p...)
}

// AppendIdentifier appends kind, length and value. The identifier must be valid.
func AppendIdentifier(b []byte, id galgo.Identifier) []byte {
	if id.Kind == galgo.IdentifierNumeric {
		b = append(b, byte(galgo.IdentifierNumeric), 4)
		return le.AppendUint32(b, id.ID)
	}
	return AppendBytes8(append(b, byte(galgo.IdentifierNamed)), id.Name)
}

// Identifier reads kind, length and value.
func (c *Reader) Identifier(field string) galgo.Identifier {
	switch kind := c.Uint8(field); galgo.IdentifierKind(kind) {
	case galgo.IdentifierNumeric:
		if n := c.Uint8(field); c.err == nil && n != 4 {
			c.Fail(field, "numeric identifier of "+strconv.Itoa(int(n))+" bytes, want 4")
		}
		return galgo.NumericID(c.Uint32(field))
	case galgo.IdentifierNamed:
		return galgo.NamedID(c.Name(field))
	default:
		c.Fail(field, "unknown identifier of kind "+strconv.Itoa(int(kind)))
		return galgo.Identifier{}
	}
}

// AppendConsumer writes a kind and an identifier.
func AppendConsumer(b []byte, consumer galgo.Consumer) []byte {
	return AppendIdentifier(append(b, byte(consumer.Kind)), consumer.ID)
}

// Consumer reads a kind and an identifier.
func (c *Reader) Consumer() galgo.Consumer { return c.ConsumerUpTo(galgo.ConsumerGroup) }

// ConsumerUpTo is Consumer for a protocol that knows the kinds up to last.
func (c *Reader) ConsumerUpTo(last galgo.ConsumerKind) galgo.Consumer {
	kind := galgo.ConsumerKind(c.Uint8("consumer kind"))
	if kind < galgo.ConsumerSingle || kind > last {
		c.Fail("consumer kind", kind.String())
	}
	return galgo.Consumer{Kind: kind, ID: c.Identifier("consumer")}
}

// OptionalPartition is a partition id that may be absent. The zero value is absent.
type OptionalPartition struct {
	Present bool
	ID      uint32 // 0 if absent
}

// Partition returns an OptionalPartition that is present.
func Partition(id uint32) OptionalPartition { return OptionalPartition{Present: true, ID: id} }

// AppendOptionalPartition writes a flag and the id, which is 0 if absent.
func AppendOptionalPartition(b []byte, p OptionalPartition) []byte {
	if !p.Present {
		return append(b, 0, 0, 0, 0, 0)
	}
	return le.AppendUint32(append(b, 1), p.ID)
}

// OptionalPartition reads a flag and an id. Any flag but 1 means absent, and the id is then
// ignored.
func (c *Reader) OptionalPartition() OptionalPartition {
	flag := c.Uint8("partition flag")
	id := c.Uint32("partition")
	if flag != 1 {
		return OptionalPartition{}
	}
	return OptionalPartition{Present: true, ID: id}
}

// AppendStrategy appends a polling strategy, which says where a poll starts.
func AppendStrategy(b []byte, s galgo.PollingStrategy) []byte {
	return le.AppendUint64(append(b, byte(s.Kind)), s.Value)
}

// Strategy reads a polling strategy, which says where a poll starts.
func (c *Reader) Strategy() galgo.PollingStrategy {
	kind := galgo.PollingKind(c.Uint8("polling kind"))
	if kind < galgo.PollFromOffset || kind > galgo.PollNext {
		c.Fail("polling kind", "unknown kind "+strconv.Itoa(int(kind)))
	}
	return galgo.PollingStrategy{Kind: kind, Value: c.Uint64("polling value")}
}

// AppendPartitioning writes kind, length and value. A key has 1..255 bytes.
func AppendPartitioning(b []byte, p galgo.Partitioning) []byte {
	b = append(b, byte(p.Kind))
	switch p.Kind {
	case galgo.PartitioningPartition:
		return le.AppendUint32(append(b, 4), p.PartitionID)
	case galgo.PartitioningKey:
		return AppendBytes8(b, p.Key)
	}
	return append(b, 0)
}

// Partitioning reads how the partition of a batch is chosen. A key aliases the input.
func (c *Reader) Partitioning() galgo.Partitioning {
	kind := galgo.PartitioningKind(c.Uint8("partitioning kind"))
	value := c.Bytes8("partitioning")
	switch {
	case c.err != nil:
	case kind == galgo.PartitioningBalanced && len(value) == 0:
		return galgo.Balanced()
	case kind == galgo.PartitioningPartition && len(value) == 4:
		return galgo.ToPartition(le.Uint32(value))
	case kind == galgo.PartitioningKey && len(value) > 0:
		return galgo.ByKey(value)
	default:
		c.Fail("partitioning", fmt.Sprintf("kind %d with %d bytes is invalid", kind, len(value)))
	}
	return galgo.Partitioning{}
}

// Ack reads the acknowledgement level of an offset write.
func (c *Reader) Ack() galgo.Ack {
	ack := c.Uint8("ack")
	if ack > uint8(galgo.AckQuorum) {
		c.Fail("ack", "unknown ack "+strconv.Itoa(int(ack)))
	}
	return galgo.Ack(ack)
}

// AppendNumbers writes a count and the numbers.
func AppendNumbers(b []byte, numbers []uint32) []byte {
	b = le.AppendUint32(b, uint32(len(numbers)))
	for _, n := range numbers {
		b = le.AppendUint32(b, n)
	}
	return b
}
