package messageline

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"

	"galgo"
	"galgo/internal/message/payload"
)

// Origin is what a line says about where its key or its value comes from.
type Origin struct {
	// Decoded is the member decoded or decoded_key as it was written, or nil.
	Decoded []byte
	// Sum is the member schema_sum or key_schema_sum as it was written, or nil.
	Sum []byte
	// IsCopy says that the bytes were read from a topic, so a schema id in them may be that of another cluster.
	IsCopy bool
}

// MayChange reports whether CheckMeaning has anything to check.
func (o Origin) MayChange() bool { return o.IsCopy || o.Decoded != nil || o.Sum != nil }

// HasReading reports whether the line has what a schema has made of the bytes.
func (o Origin) HasReading() bool {
	_, ok := o.reading()
	return ok
}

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
	Unreadable                // the line says that its source could not decode it, or had no schema for its reader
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
	case Unreadable:
		return fmt.Sprintf("where the %s was read, its %v gave it no meaning, and here that may be another schema", e.part(), e.Ref)
	case Undecoded:
		return fmt.Sprintf("where the %s was read, it is decoded by its %v, and here it would not be", e.part(), e.Ref)
	}
	return fmt.Sprintf("the %s was read %.200s, but here it would be read %.200s, because its %v is another schema", e.part(), e.was, e.is, e.Ref)
}

func (e *MeaningError) part() string {
	if e.Ref.IsKey {
		return "key"
	}
	return "value"
}

// LackRemedy is the advice for Undecoded. It has cases, because a registration gets the id only if the cluster has that schema under it.
func (e *MeaningError) LackRemedy(subject string) string {
	if e.Ref.ID == 0 {
		return fmt.Sprintf("register that schema, with galgo schema register %s FILE or galgo schema copy", subject)
	}
	return fmt.Sprintf("see what galgo schema show --id %d finds here: if that schema, run galgo schema register %s FILE with it; if none, bring it with galgo schema copy; if another, the id is taken",
		e.Ref.ID, subject)
}

// CheckMeaning returns a *MeaningError unless the readers of a topic would take the key or the value of r as those of its source did.
// A line says how by its reading, or else by its sum. A copy that says neither must have no id that they would look up.
//
// d decodes as those readers would, without guesses. Its errors are returned as they are.
func (o Origin) CheckMeaning(ctx context.Context, d *payload.Decoder, topic string, r *galgo.Record, isKey bool) error {
	ref := payload.RefIn(r, isKey)
	if ref.IsEmpty() { // What a file has decoded means the same in any topic.
		return nil
	}
	printed, isPrinted := o.reading()
	switch {
	case isPrinted:
	case o.Sum != nil:
		has, err := d.Sum(ctx, topic, r, isKey)
		if err != nil {
			return err
		}
		return compareSums(ref, string(bytes.Trim(o.Sum, `"`)), has)
	case !o.IsCopy || ref.ID == 0: // A GUID is the same schema in every cluster.
		return nil
	}
	switch got, err := d.Part(ctx, topic, r, isKey); {
	case err != nil:
		return err
	case !isPrinted && got.JSON == nil && got.Err == nil:
	case !isPrinted && o.Decoded != nil:
		return &MeaningError{Change: Unreadable, Ref: ref}
	case !isPrinted:
		return &MeaningError{Change: Unexplained, Ref: ref}
	case got.JSON == nil:
		return &MeaningError{Change: Undecoded, Ref: ref}
	case printed.Schema != got.Schema || !sameJSON(nil, got.JSON, printed.JSON):
		return &MeaningError{Misread, ref, "as " + printed.Schema + " " + string(printed.JSON), "as " + got.Schema + " " + string(got.JSON)}
	}
	return nil
}

func compareSums(ref payload.Ref, was, is string) error {
	switch {
	case was == payload.UnknownSum:
		return &MeaningError{Change: Unreadable, Ref: ref}
	case is == "" || is == payload.UnknownSum:
		return &MeaningError{Change: Undecoded, Ref: ref}
	case was != is:
		return &MeaningError{Misread, ref, "by the schema with the sum " + was, "by that with " + is}
	}
	return nil
}
