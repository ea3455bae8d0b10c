package stored

import (
	"encoding/binary"
	"fmt"

	"galgo"
	"galgo/internal/metadata/schema"
)

// BodyVersion is the first byte of each body that galgo, not the client, has encoded.
const BodyVersion = 1

var le = binary.LittleEndian

func AppendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

// AppendName appends a name with a 1-byte length prefix. Names have at most 255 bytes.
func AppendName(b []byte, name string) []byte {
	if len(name) > galgo.NameMax {
		panic(fmt.Sprintf("metadata: bug: name of %d bytes, limit %d", len(name), galgo.NameMax))
	}
	return append(append(b, uint8(len(name))), name...)
}

func AppendNames(b []byte, names ...string) []byte {
	for _, name := range names {
		b = AppendName(b, name)
	}
	return b
}

func AppendUint64s(b []byte, values ...uint64) []byte {
	for _, v := range values {
		b = le.AppendUint64(b, v)
	}
	return b
}

// AppendList appends the length of a list as u32, and its entries.
func AppendList[T any](b []byte, list []T, one func([]byte, T) []byte) []byte {
	b = le.AppendUint32(b, uint32(len(list)))
	for _, v := range list {
		b = one(b, v)
	}
	return b
}

// ReadList reads what AppendList has written. most and sizeMin are as for Count.
func ReadList[T any](r *Reader, most uint64, sizeMin int, one func() T) (list []T) {
	n := r.Count(most, sizeMin)
	if n > 0 {
		list = make([]T, 0, min(n, 64)) // An entry may take far more memory than sizeMin.
	}
	for ; n > 0 && r.Err() == nil; n-- {
		list = append(list, one())
	}
	return list
}

// AppendActor appends the user as u32 and born as u64.
func AppendActor(b []byte, a schema.Actor) []byte {
	return le.AppendUint64(le.AppendUint32(b, a.User), a.Born)
}

func ReadActor(r *Reader) schema.Actor { return schema.Actor{User: r.Uint32(), Born: r.Uint64()} }

// CommittedOffsetSizeMin is the size of an offset without a text.
const CommittedOffsetSizeMin = 4 + 8 + 4 + 2

// AppendCommittedOffset appends
//
//	size  field
//	   4  partition
//	   8  next       signed
//	   4  epoch      signed
//	 2+n  text
func AppendCommittedOffset(b []byte, o schema.CommittedOffset) []byte {
	b = le.AppendUint64(le.AppendUint32(b, o.Partition), uint64(o.Next))
	b = le.AppendUint16(le.AppendUint32(b, uint32(o.Epoch)), uint16(len(o.Text)))
	return append(b, o.Text...)
}

func ReadCommittedOffset(r *Reader) schema.CommittedOffset {
	o := schema.CommittedOffset{Partition: r.Uint32(), Next: int64(r.Uint64()), Epoch: int32(r.Uint32()), Text: string(r.Bytes(uint64(r.Uint16())))}
	if len(o.Text) > schema.CommitTextMax {
		r.Fail(ErrCorrupt, "the metadata string of an offset has %d bytes, limit %d", len(o.Text), schema.CommitTextMax)
	}
	return o
}

func ReadTopicOptions(r *Reader) schema.TopicOptions {
	if r.Err() != nil {
		return schema.TopicOptions{}
	}
	o, rest, err := schema.DecodeTopicOptionsState(r.Peek())
	if err != nil {
		r.Fail(ErrCorrupt, "%v", err)
		return schema.TopicOptions{}
	}
	r.Bytes(uint64(r.Left() - len(rest)))
	return o
}
