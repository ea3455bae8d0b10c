package messageline

import (
	"encoding/json"
	"fmt"

	"galgo"
	"galgo/internal/message/payload"
)

// Origin is what a line says about where its key or its value comes from.
type Origin struct {
	// Decoded is the member decoded or decoded_key as it was written, or nil.
	Decoded []byte
	// IsCopy says that the bytes were read from a topic, so a schema id in them may be that of another cluster.
	IsCopy bool
}

// MayChange reports whether CheckMeaning has anything to check.
func (o Origin) MayChange() bool { return o.IsCopy || o.Decoded != nil }

// reading is what a schema has made of a key or a value where its line was printed.
type reading struct {
	Format payload.Format  `json:"format"`
	Schema string          `json:"schema"`
	JSON   json.RawMessage `json:"json"`
}

// reading parses the member. A failure and a guess are no reading.
func (o Origin) reading() (r reading, ok bool) {
	if o.Decoded == nil || json.Unmarshal(o.Decoded, &r) != nil {
		return r, false
	}
	return r, r.JSON != nil && (r.Format != payload.Protobuf || r.Schema != "")
}

// Change is how a key or a value would lose its meaning in a topic.
type Change uint8

const (
	Unexplained Change = iota // its readers would look up an id, and the line does not say what that has meant
	Undecoded                 // they would not decode it
	Misread                   // they would decode it by another schema
)

// MeaningError refuses a copy. Its text has decoded values, and no advice, because that depends on the tool.
type MeaningError struct {
	Change  Change
	Ref     payload.Ref // without its topic
	was, is string
}

func (e *MeaningError) Error() string {
	switch e.Change {
	case Unexplained:
		return fmt.Sprintf("the line does not say what its %v has meant, and here it may be another schema", e.Ref)
	case Undecoded:
		return fmt.Sprintf("the message was decoded by its %v, and here it would not be", e.Ref)
	}
	return fmt.Sprintf("the message was read as %.200s, but here it would be read as %.200s, because its %v is another schema", e.was, e.is, e.Ref)
}

// CheckMeaning returns a *MeaningError unless the readers of a topic would decode the key or the value of r as the line says that
// those of its source did. A copy that does not say must have no id that they would look up.
//
// read decodes it as those readers would, without guesses; isPrinted says that the line has a reading. Its errors are returned as they are.
func (o Origin) CheckMeaning(r *galgo.Record, isKey bool, read func(isPrinted bool) (payload.Decoded, error)) error {
	ref := payload.RefIn(r, isKey)
	if ref.IsEmpty() { // What a file has decoded means the same in any topic.
		return nil
	}
	printed, isPrinted := o.reading()
	if !isPrinted && (!o.IsCopy || ref.ID == 0) { // A GUID is the same schema in every cluster.
		return nil
	}
	switch got, err := read(isPrinted); {
	case err != nil:
		return err
	case !isPrinted && (got.JSON != nil || got.Err != nil):
		return &MeaningError{Change: Unexplained, Ref: ref}
	case !isPrinted:
	case got.JSON == nil:
		return &MeaningError{Change: Undecoded, Ref: ref}
	case printed.Schema != got.Schema || !sameJSON(nil, got.JSON, printed.JSON):
		return &MeaningError{Misread, ref, printed.Schema + " " + string(printed.JSON), got.Schema + " " + string(got.JSON)}
	}
	return nil
}

// Protection is a part of the first line of an export.
type Protection struct {
	Protected bool `json:"protected,omitempty"`
	// Denied has the principals that are denied reads, with a host if only there. DeniedHidden means that there may be some, but the user may not list ACLs.
	Denied       []string `json:"denied_readers,omitempty"`
	DeniedHidden bool     `json:"denied_readers_hidden,omitempty"`
}
