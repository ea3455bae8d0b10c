package payload

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Limits of one schema with its references. Stored schemas are parsed again, so none may be lowered.
const (
	SchemaSizeMax     = 1 << 20 // bytes
	ReferencesMax     = 100     // direct and indirect
	NestingMax        = 200     // levels of a schema's syntax, and of a value that is validated
	NameSizeMax       = 512     // bytes. Parsers copy a namespace into each name within it.
	SubschemasMax     = 10_000  // objects and booleans in a JSON Schema. The time to compile grows with their square.
	RefTargetsMax     = 1000    // different values of $ref in a JSON Schema
	OneofsMax         = 2000    // of a Protobuf message. The compiler passes over all fields for each.
	RequiredFieldsMax = 1024    // of a Protobuf message
)

// stepsPerByte bounds the time of a validation by the length of the value, whatever the schema is.
const stepsPerByte = 32

// sizePerByte estimates the memory of a parsed schema by its text.
const sizePerByte = 56

// A parser takes up to 200 times the memory of its text, so the process parses one large schema at a time.
const largeSize = 128 << 10

var parsingLarge sync.Mutex

func stepsFor(value []byte) int { return stepsPerByte * (len(value) + 64) }

var (
	errLongSchema     = fmt.Errorf("the schema with its references is longer than the limit of %d MiB", SchemaSizeMax>>20)
	errLongName       = fmt.Errorf("a name is longer than the limit of %d bytes", NameSizeMax)
	errManyReferences = fmt.Errorf("the schema has more than the limit of %d references", ReferencesMax)
	errDeepValue      = fmt.Errorf("the value is nested deeper than the limit of %d levels", NestingMax)
	errManySteps      = fmt.Errorf("validating the value takes more than the limit of %d steps for each byte; simplify the schema", stepsPerByte)
)

// FormatOf returns the format of a type of schema as registries name it, or "".
func FormatOf(schemaType string) Format {
	return map[string]Format{"AVRO": Avro, "PROTOBUF": Protobuf, "JSON": JSONSchema}[schemaType]
}

// Source is the text of a schema, under the name by which others refer to it.
type Source struct{ Name, Text string }

// Schema is a schema as a registry holds it. It does not change, and is safe for concurrent use.
type Schema struct {
	format    Format
	parsed    schema
	canonical string
	sum       string
	size      int
	validate  func(body []byte) error
	normalize func() string
	formats   map[string]func() (string, error) // those that differ from the canonical text
}

// Parse parses the last of the sources. The earlier ones are its direct and indirect references, each after those that it
// refers to. Protobuf is .proto text or a FileDescriptorProto in base64. Parse opens no file and no address.
func Parse(f Format, sources []Source) (s *Schema, err error) {
	defer func() {
		if p := recover(); p != nil { // A parser's bug must not let a schema end the process.
			s, err = nil, brief(fmt.Errorf("the parser of the schema failed: %v", p))
		}
	}()
	sources = slices.Clone(sources)
	for i := range sources {
		sources[i].Text = strings.TrimPrefix(sources[i].Text, "\uFEFF")
	}
	size, err := measureSources(sources)
	if err != nil {
		return nil, err
	}
	if size > largeSize {
		parsingLarge.Lock()
		defer parsingLarge.Unlock()
	}
	root := &sources[len(sources)-1]
	if root.Name == "" {
		root.Name = "the text"
	}
	switch f {
	case Avro:
		s, err = newAvro(sources)
	case Protobuf:
		s, err = newProtobuf(sources[:len(sources)-1], root.Text)
	case JSONSchema:
		s, err = newJSONSchema(sources)
	default:
		err = fmt.Errorf("the format %q is unknown; want %s, %s or %s", f, Avro, Protobuf, JSONSchema)
	}
	if err != nil {
		return nil, brief(err)
	}
	if size-len(root.Text)+len(s.canonical) > SchemaSizeMax { // What is stored must parse too.
		return nil, errLongSchema
	}
	const sizeMin = 8 << 10
	s.format, s.size, s.sum = f, s.size+sizeMin+sizePerByte*size, sumOf(f, sources)
	return s, nil
}

// CheckSources returns the error of Parse for texts that no registry can hold, whatever they say.
func CheckSources(sources []Source) error {
	_, err := measureSources(sources)
	return err
}

func measureSources(sources []Source) (size int, _ error) {
	if len(sources) == 0 || strings.TrimSpace(sources[len(sources)-1].Text) == "" {
		return 0, errors.New("the schema is empty")
	}
	if len(sources)-1 > ReferencesMax {
		return 0, errManyReferences
	}
	for _, each := range sources {
		switch size += len(each.Text); {
		case size > SchemaSizeMax:
			return 0, errLongSchema
		case len(each.Name) > NameSizeMax:
			return 0, errLongName
		case !utf8.ValidString(each.Text):
			return 0, errors.New("the schema is not valid UTF-8")
		}
	}
	return size, nil
}

// Format returns the format that Parse was given.
func (s *Schema) Format() Format { return s.format }

// Canonical returns the text that a registry stores, returns and compares. It does not depend on spacing, and is its
// own canonical text. It is a stored format: after a change, lookups would miss the schemas that are registered.
func (s *Schema) Canonical() string { return s.canonical }

// Normalized returns a canonical text in which all is sorted whose order has no meaning.
func (s *Schema) Normalized() string { return s.normalize() }

// Formatted returns the text in one of the formats of Confluent's API: "resolved" for Avro, "serialized" and
// "ignore_extensions" for Protobuf. Clients ask before they know the type, so any other format gives the canonical text.
func (s *Schema) Formatted(format string) (string, error) {
	format = strings.ToLower(format)
	if text := s.formats[format]; text != nil {
		return text()
	}
	return s.canonical, nil
}

// Validate checks the bytes after a value's schema id. Its error names the field. Valid Avro and Protobuf allocate nothing.
func (s *Schema) Validate(body []byte) error {
	if err := s.validate(body); err != nil {
		return brief(err)
	}
	return nil
}

// Encoder makes values that begin with an id, unless that is 0. messageType chooses among the messages of a Protobuf file.
func (s *Schema) Encoder(id int, messageType string) (*Encoder, error) {
	return newEncoder(s.parsed, id, messageType)
}

// Size estimates the bytes of memory that the schema holds.
func (s *Schema) Size() int { return s.size }

// Avro returns the type of a schema whose format is Avro. The caller must not change it.
func (s *Schema) Avro() *AvroType { return s.parsed.(*avroSchema).root }

// Protobuf returns the file of a schema whose format is Protobuf.
func (s *Schema) Protobuf() protoreflect.FileDescriptor { return s.parsed.(*protobufSchema).files[0] }

// JSONSchema returns the root of a schema whose format is JSONSchema. The caller must not change it. Its patterns are of type *Pattern.
func (s *Schema) JSONSchema() *jsonschema.Schema { return s.parsed.(*jsonValidator).root }
