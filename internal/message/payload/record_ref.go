package payload

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"uuid"

	"galgo"
)

// Ref is how a key or a value of a topic names its schema: by an id, or else by a GUID.
type Ref struct {
	Topic string
	IsKey bool
	ID    uint32
	GUID  [16]byte
}

// SubjectOf returns the subject that serializers use by default.
func SubjectOf(topic string, isKey bool) string {
	if isKey {
		return topic + "-key"
	}
	return topic + "-value"
}

// Subject chooses the context of the id.
func (r Ref) Subject() string { return SubjectOf(r.Topic, r.IsKey) }

// IsEmpty reports whether it has neither an id nor a GUID.
func (r Ref) IsEmpty() bool { return r.ID == 0 && r.GUID == [16]byte{} }

func (r Ref) String() string {
	if r.ID == 0 {
		return "schema GUID " + uuid.UUID(r.GUID).String()
	}
	return fmt.Sprint("schema id ", r.ID)
}

// RefHeader returns the name of the header in which Confluent's serializers can name a schema.
func RefHeader(isKey bool) string {
	if isKey {
		return "__key_schema_id"
	}
	return "__value_schema_id"
}

// afterRef is a key or a value without its Ref.
type afterRef struct {
	data    []byte
	indexes []byte // Protobuf's message indexes, if the Ref is in a header; otherwise nil
}

// of returns the bytes that would follow a leading id of a schema.
func (a afterRef) of(s schema) []byte {
	switch s.(type) {
	case *protobufSchema, numbered:
		if len(a.indexes) > 0 {
			return slices.Concat(a.indexes, a.data)
		} else if a.indexes != nil {
			return slices.Concat([]byte{0}, a.data) // the first message
		}
	}
	return a.data
}

// CutID reads how a header, a key or a value names its schema, in Confluent's format: the byte 0 and an id, or the byte 1 and a GUID.
func CutID(data []byte) (id uint32, guid [16]byte, rest []byte, ok bool) {
	switch {
	case len(data) >= 5 && data[0] == 0:
		id = binary.BigEndian.Uint32(data[1:])
		return id, guid, data[5:], id != 0 // Many binary numbers begin with five zeros, and no registry gives out that id.
	case len(data) >= 17 && data[0] == 1:
		return 0, [16]byte(data[1:]), data[17:], true
	}
	return 0, guid, nil, false
}

// RefIn returns how a record names the schema of its key or its value. It has no Topic, and is empty if it names none.
func RefIn(r *galgo.Record, isKey bool) Ref {
	ref, _ := cutRef(r, isKey)
	return ref
}

func cutRef(r *galgo.Record, isKey bool) (Ref, afterRef) {
	ref, data := Ref{IsKey: isKey}, r.Value
	if isKey {
		data = r.Key
	}
	body, _ := ref.cut(r.Header(RefHeader(isKey)), data)
	return ref, body
}

// IDIn returns the id by which a key or a value names its schema, or 0. header is that of RefHeader, or nil.
func IDIn(header, data []byte) uint32 {
	var ref Ref
	ref.cut(header, data)
	return ref.ID
}

// cut sets the id or the GUID, from the header or else from the data. Serializers write a GUID only into the header.
func (r *Ref) cut(header, data []byte) (_ afterRef, named bool) {
	if r.ID, r.GUID, header, named = CutID(header); named {
		return afterRef{data, header}, true
	}
	r.ID, _, data, _ = CutID(data)
	return afterRef{data: data}, r.ID != 0
}

// errLongID is no lookup, because Apicurio has two kinds of ids, and the wrong one would read the value as something else.
var errLongID = errors.New("the value seems to have a schema id of 8 bytes, as Apicurio writes it, which Confluent's API cannot look up; give a schema file")

// cutLongID returns the value without an id in one of Apicurio's forms, or nil if it has none.
func cutLongID(r *galgo.Record) []byte {
	if r.Header("apicurio.value.globalId") != nil || r.Header("apicurio.value.contentId") != nil {
		return r.Value
	}
	if v := r.Value; len(v) > 9 && v[0] == 0 && binary.BigEndian.Uint64(v[1:])-1 < 1<<24 {
		return v[9:]
	}
	return nil
}
