package subjects

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"math"
	"strings"
	"uuid"
)

// Limits of a definition. Apply checks them, so they may change only with a new level.
const (
	TextMax       = 1 << 20
	ReferencesMax = 100
	// NumberMax is the highest id and the highest version, because clients hold them in signed 32-bit integers.
	NumberMax = math.MaxInt32
)

// Type is the language of a schema. The numbers are stored.
type Type uint8

// The types.
const (
	Avro Type = 1 + iota
	Protobuf
	JSON
)

var typeNames = []string{"", "AVRO", "PROTOBUF", "JSON"}

func (t Type) String() string { return typeNames[t] }

// ParseType reads a name in any case. The empty one means Avro.
func ParseType(text string) (Type, error) {
	return parseWord[Type](cmp.Or(text, Avro.String()), typeNames, InvalidSchema, "schema type")
}

// Reference binds a name in the text of a schema, such as an import, to a version of a subject.
type Reference struct {
	Name    string
	Subject string // in the context of the schema, unless it names another
	Version uint32
}

// Definition is a schema as a client gives it.
type Definition struct {
	Type       Type
	Text       string
	References []Reference
}

// Check refuses a definition that exceeds a limit.
func (d *Definition) Check() error {
	switch {
	case d.Type < Avro || d.Type > JSON || d.Text == "":
		return Errorf(InvalidSchema, "the schema is empty, or has no type")
	case len(d.Text) > TextMax:
		return Errorf(TooLarge, "the schema has %d bytes, and the limit is %d MiB", len(d.Text), TextMax>>20)
	case len(d.References) > ReferencesMax:
		return Errorf(TooLarge, "the schema has %d references, and the limit is %d", len(d.References), ReferencesMax)
	}
	for _, r := range d.References {
		if r.Name == "" || max(len(r.Name), len(r.Subject)) > NameMax || ParseName(r.Subject).CheckSubject() != nil {
			return Errorf(InvalidSchema, "the reference %.100q to %.100q needs a name and a valid subject of at most %d bytes", r.Name, r.Subject, NameMax)
		}
	}
	return nil
}

// Hash is 16 bytes that identify a schema.
type Hash [16]byte

// String returns the hash in the form of a UUID.
func (h Hash) String() string { return uuid.UUID(h).String() }

// ParseHash reads what String returns.
func ParseHash(text string) (_ Hash, ok bool) {
	b, err := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	if err != nil || len(b) != len(Hash{}) {
		return Hash{}, false
	}
	return Hash(b), true
}

// Schema is a definition under its id.
type Schema struct {
	Context string
	ID      uint32
	// Sum is a cryptographic hash of the definition, and of the sums of all that it refers to. It stays if a restore moves those.
	Sum Hash
	// GUID names the schema in the headers of records. It is Sum, unless an import has given another.
	GUID Hash
	Definition

	owner Owner
}

// Version binds a number in a subject to a schema of the same context.
type Version struct {
	Name      Name
	Number    uint32
	ID        uint32
	Deleted   bool   // softly: its schema can still be read by id
	CreatedAt uint64 // µs

	createdOp uint64
	owner     Owner
}

// SchemaID returns the id, or 0 for a nil version.
func (v *Version) SchemaID() uint32 {
	if v == nil {
		return 0
	}
	return v.ID
}

// Subject exists as long as it has a version.
type Subject struct {
	Name          Name
	Live, Deleted int // how many versions

	changedOp uint64
}

// Context is a space of ids. It outlives its subjects, so that it never gives an id again.
type Context struct {
	Name   string
	LastID uint32

	removed idRange // includes the ids of all schemas that were deleted permanently
	owner   Owner
}

// Filter selects by soft deletion.
type Filter uint8

// The filters.
const (
	OnlyLive Filter = iota
	WithDeleted
	OnlyDeleted
)

func (f Filter) selects(deleted bool) bool { return f == WithDeleted || deleted == (f == OnlyDeleted) }

// numberKey sorts as the number does. Up to NumberMax its first byte is below afterAll.
func numberKey(n uint32) string { return string(binary.BigEndian.AppendUint32(nil, n)) }

// afterAll sorts after every name and number with which a key can go on.
const afterAll = "\xff"

func schemaKey(context string, id uint32) string { return numberKey(id) + context + "\x00" }
func versionKey(n Name, number uint32) string    { return n.key() + numberKey(number) }

func (s *Schema) key() string           { return schemaKey(s.Context, s.ID) }
func (s *Schema) hashKey(h Hash) string { return string(h[:]) + s.Context + "\x00" + numberKey(s.ID) }
func (v *Version) key() string          { return versionKey(v.Name, v.Number) }

func (v *Version) holderKey() string {
	return schemaKey(v.Name.Context, v.ID) + v.Name.Subject + "\x00" + numberKey(v.Number)
}

func (s *Schema) referrerKey(r Reference) string {
	return versionKey(NameIn(s.Context, r.Subject), r.Version) + s.key()
}
