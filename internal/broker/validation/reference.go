package validation

import (
	"fmt"
	"slices"

	"galgo/internal/message/payload"
	"galgo/internal/metadata/subjects"
)

// reference is how a record names its schema: by an id or by a GUID.
type reference struct {
	id   uint32
	guid subjects.Hash
}

// cutReference reads the header if there is one, as deserializers do, and otherwise the key or value.
func cutReference(data, header []byte) (_ reference, rest []byte, ok bool) {
	if header != nil {
		data = header
	}
	id, guid, rest, ok := payload.CutID(data)
	return reference{id, guid}, rest, ok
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
