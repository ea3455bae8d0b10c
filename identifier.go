package galgo

import (
	"fmt"
	"strconv"
	"unicode/utf8"
)

// IdentifierKind says whether an Identifier is a number or a name.
type IdentifierKind uint8

// The kinds of identifiers.
const (
	IdentifierNumeric IdentifierKind = 1
	IdentifierNamed   IdentifierKind = 2
)

// Identifier is the number or the name of a stream, topic, user, consumer or group. The
// name "1" is not the number 1.
type Identifier struct {
	Kind IdentifierKind
	ID   uint32 // if numeric
	Name string // if named, 1..255 bytes of UTF-8
}

// NumericID returns the identifier with the number id.
func NumericID(id uint32) Identifier { return Identifier{Kind: IdentifierNumeric, ID: id} }

// NamedID returns the identifier with this name. It does not check the name; see Validate.
func NamedID(name string) Identifier { return Identifier{Kind: IdentifierNamed, Name: name} }

// ParseIdentifier parses user input: a decimal number below 2^32 is a number, and anything else is
// a name. For a name that consists of digits, use NamedID.
func ParseIdentifier(text string) (Identifier, error) {
	if id, err := strconv.ParseUint(text, 10, 32); err == nil {
		return NumericID(uint32(id)), nil
	}
	id := NamedID(text)
	return id, id.Validate()
}

// Validate returns an Error with CodeInvalidIdentifier if the kind or the name is invalid.
func (i Identifier) Validate() error {
	switch i.Kind {
	case IdentifierNumeric:
		return nil
	case IdentifierNamed:
		return ValidateName(i.Name)
	}
	return Errorf(CodeInvalidIdentifier, "kind %d is neither numeric (1) nor named (2)", i.Kind)
}

// ValidateName returns an Error with CodeInvalidIdentifier unless name has 1..255 bytes of
// UTF-8.
func ValidateName(name string) error {
	if len(name) < 1 || len(name) > NameMax {
		return Errorf(CodeInvalidIdentifier, "name has %d bytes, want 1..%d", len(name), NameMax)
	}
	if !utf8.ValidString(name) {
		return Errorf(CodeInvalidIdentifier, "name %q is not UTF-8", name)
	}
	return nil
}

// String returns the number in decimal, or the name.
func (i Identifier) String() string {
	switch i.Kind {
	case IdentifierNumeric:
		return strconv.FormatUint(uint64(i.ID), 10)
	case IdentifierNamed:
		return i.Name
	}
	return fmt.Sprintf("identifier of kind %d", i.Kind)
}
