package validation

import (
	"encoding/binary"
	"fmt"
	"slices"

	"galgo/internal/metadata/subjects"
)

// reference is how a record names its schema, in Confluent's format: the byte 0 and an id, or the byte 1 and a GUID.
type reference struct {
	id   uint32
	guid subjects.Hash
}

// cutReference reads the header if there is one, as deserializers do, and otherwise the key or value.
func cutReference(data, header []byte) (_ reference, rest []byte, ok bool) {
	if header != nil {
		data = header
	}
	switch {
	case len(data) >= 5 && data[0] == 0:
		return reference{id: binary.BigEndian.Uint32(data[1:])}, data[5:], true
	case len(data) >= 17 && data[0] == 1:
		return reference{guid: subjects.Hash(data[1:])}, data[17:], true
	}
	return reference{}, nil, false
}

func (r reference) isGUID() bool { return r.guid != subjects.Hash{} }

func (r reference) String() string {
	if r.isGUID() {
		return "schema " + r.guid.String()
	}
	return fmt.Sprint("schema ", r.id)
}

// candidates returns the schemas that the reference can mean to a reader of a subject, which may be empty.
func (r reference) candidates(view *subjects.View, subject string) []*subjects.Schema {
	if r.isGUID() {
		return slices.Collect(view.WithGUID(r.guid))
	}
	if s := view.Resolve(r.id, subjects.Name{Subject: subject}); s != nil {
		return []*subjects.Schema{s}
	}
	return nil
}
