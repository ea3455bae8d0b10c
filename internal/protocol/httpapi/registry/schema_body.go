package registry

import (
	"strings"

	"github.com/go-faster/jx"

	"galgo/internal/metadata/subjects"
)

// schemaBody is a schema in a response, with its version if the request was for one.
type schemaBody struct {
	Subject    string
	Version    uint32
	ID         uint32
	GUID       string
	Type       string
	References []subjects.Reference
	Schema     string
	CreatedAt  uint64 // ms
	Deleted    *bool
	MaxID      uint32
}

// appendJSON needs no reflection, because every serializer asks for this body. It leaves out the members that are zero.
func (b *schemaBody) appendJSON(to []byte) []byte {
	var e jx.Encoder
	e.SetBytes(to)
	text := func(name, value string) {
		e.FieldStart(name)
		e.Str(strings.ToValidUTF8(value, "\uFFFD"))
	}
	number := func(name string, value uint64) {
		if value != 0 {
			e.FieldStart(name)
			e.UInt64(value)
		}
	}
	e.ObjStart()
	if b.Subject != "" {
		text("subject", b.Subject)
	}
	number("version", uint64(b.Version))
	number("id", uint64(b.ID))
	text("guid", b.GUID)
	text("schemaType", b.Type)
	if len(b.References) > 0 {
		e.FieldStart("references")
		e.ArrStart()
		for _, r := range b.References {
			e.ObjStart()
			text("name", r.Name)
			text("subject", r.Subject)
			number("version", uint64(r.Version))
			e.ObjEnd()
		}
		e.ArrEnd()
	}
	text("schema", b.Schema)
	number("ts", b.CreatedAt)
	if b.Deleted != nil {
		e.FieldStart("deleted")
		e.Bool(*b.Deleted)
	}
	number("maxId", uint64(b.MaxID))
	e.ObjEnd()
	return e.Bytes()
}
