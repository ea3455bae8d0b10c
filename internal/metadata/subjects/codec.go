package subjects

import (
	"encoding/binary"

	"galgo/internal/metadata/stored"
)

var le = binary.LittleEndian

// The kinds of changes. The numbers are stored.
const (
	kindRegistration = 1 + iota
	kindDeletion
	kindConfiguration
	kindReservation
	kindSuperseding
	kindApart
)

// DecodeChange reads
//
//	size  field
//	   1  version     1
//	   1  kind        1: a registration; 2: a deletion; 3: a configuration; 4: a reservation of ids;
//	                  5 (level 6): a registration that supersedes, with the fields of kind 1;
//	                  6 (level 7): one whose id is apart, likewise
//	 2+n  name        the subject or the context, as ":.context:subject"; in the default context only the subject
//	   8  seen        kinds 1 and 2: the last op that the proposer has seen
//	   4  number      kinds 1 and 2: of the version; 0 for the next one, or for all
//	   3  checked     kind 1: compatibility, mode, normalize + 16 × validate new (level 6)
//	   4  id          kind 1: 0 unless it is imported
//	  32  sum, guid   kind 1: the guid is zero unless it is imported
//	   n  definition  kind 1: as in the snapshot
//	   1  supersedes  kind 6
//	   1  permanent   kind 2
//	   6  from, to    kind 3: each as checked; 0 is inherited
//	   1  force       kind 3
//	   4  last id     kind 4
func DecodeChange(body []byte) (c Change, _ error) {
	r := stored.NewReader("alter subject body", body)
	r.Version(stored.BodyVersion)
	switch kind, name := r.Uint8(), readName(r); kind {
	case kindRegistration, kindSuperseding, kindApart:
		added := &Registration{Name: name, Apart: kind == kindApart, Seen: r.Uint64(), Version: r.Uint32(), Checked: readSettings(r), ID: r.Uint32(), Sum: r.Array16(), GUID: r.Array16(), Definition: readDefinition(r)}
		added.Supersedes = kind == kindSuperseding || added.Apart && r.Bool()
		c = added
	case kindDeletion:
		c = &Deletion{Name: name, Seen: r.Uint64(), Version: r.Uint32(), Permanent: r.Bool()}
	case kindConfiguration:
		c = &Configuration{Name: name, From: readSettings(r), To: readSettings(r), Force: r.Bool()}
	case kindReservation:
		c = &Reservation{name, r.Uint32()}
	default:
		r.Fail(stored.ErrVersion, "the change of a subject is of the unknown kind %d", kind)
	}
	return c, r.End()
}

func (r *Registration) Append(b []byte) []byte {
	kind := uint8(kindRegistration)
	switch {
	case r.Apart:
		kind = kindApart
	case r.Supersedes:
		kind = kindSuperseding
	}
	b = le.AppendUint32(le.AppendUint64(appendHead(b, kind, r.Name), r.Seen), r.Version)
	b = le.AppendUint32(appendSettings(b, r.Checked), r.ID)
	b = AppendDefinition(append(append(b, r.Sum[:]...), r.GUID[:]...), &r.Definition)
	if r.Apart {
		return stored.AppendBool(b, r.Supersedes)
	}
	return b
}

func (d *Deletion) Append(b []byte) []byte {
	b = le.AppendUint32(le.AppendUint64(appendHead(b, kindDeletion, d.Name), d.Seen), d.Version)
	return stored.AppendBool(b, d.Permanent)
}

func (c *Configuration) Append(b []byte) []byte {
	return stored.AppendBool(appendSettings(appendSettings(appendHead(b, kindConfiguration, c.Name), c.From), c.To), c.Force)
}

func (r *Reservation) Append(b []byte) []byte {
	return le.AppendUint32(appendHead(b, kindReservation, r.Context), r.LastID)
}

// AppendResult appends the response to a registration: the id and the number of the version, as u32.
func AppendResult(b []byte, v *Version) []byte {
	return le.AppendUint32(le.AppendUint32(b, v.ID), v.Number)
}

// DecodeResult reads what AppendResult has written.
func DecodeResult(payload []byte) (id, number uint32, _ error) {
	r := stored.NewReader("alter subject result", payload)
	return r.Uint32(), r.Uint32(), r.End()
}

func appendHead(b []byte, kind uint8, n Name) []byte {
	return appendText(append(b, stored.BodyVersion, kind), n.String())
}

func appendText(b []byte, text string) []byte {
	return append(le.AppendUint16(b, uint16(len(text))), text...)
}
func readText(r *stored.Reader) string { return string(r.Bytes(uint64(r.Uint16()))) }

// readID also takes 0.
func readID(r *stored.Reader) uint32 {
	id := r.Uint32()
	if id > NumberMax {
		r.Fail(stored.ErrCorrupt, "the id %d of a schema is above %d", id, NumberMax)
	}
	return id
}

func (n Name) size() int { return 2 + len(n.String()) }

func readName(r *stored.Reader) Name {
	text := readText(r)
	n := ParseName(text)
	if n.Check() != nil || n.String() != text {
		r.Fail(stored.ErrCorrupt, "%.100q is no subject or context", text)
	}
	return n
}

// appendSettings puts Normalize into the low four bits of the last byte, and ValidateNew into the high ones.
func appendSettings(b []byte, s Settings) []byte {
	return append(b, uint8(s.Compatibility), uint8(s.Mode), uint8(s.ValidateNew<<4|s.Normalize))
}

func readSettings(r *stored.Reader) Settings {
	compatibility, mode, switches := Compatibility(r.Uint8()), Mode(r.Uint8()), Switch(r.Uint8())
	s := Settings{compatibility, mode, switches & 0xf, switches >> 4}
	if s.Compatibility > FullTransitive || s.Mode > Import || s.Normalize > On || s.ValidateNew > On {
		r.Fail(stored.ErrCorrupt, "the settings %d of a subject are unknown", appendSettings(nil, s))
	}
	return s
}

const referenceSizeMin = 2 + 2 + 4

// AppendDefinition appends a definition as ops and snapshots hold it.
func AppendDefinition(b []byte, d *Definition) []byte {
	b = append(le.AppendUint32(append(b, uint8(d.Type)), uint32(len(d.Text))), d.Text...)
	return stored.AppendList(b, d.References, func(b []byte, r Reference) []byte {
		return le.AppendUint32(appendText(appendText(b, r.Name), r.Subject), r.Version)
	})
}

func readDefinition(r *stored.Reader) Definition {
	d := Definition{Type: Type(r.Uint8()), Text: string(r.Bytes(uint64(r.Count(TextMax, 1))))}
	d.References = stored.ReadList(r, ReferencesMax, referenceSizeMin, func() Reference { return Reference{readText(r), readText(r), r.Uint32()} })
	if err := d.Check(); err != nil {
		r.Fail(stored.ErrCorrupt, "%v", err)
	}
	return d
}
