// Package payload turns values in Avro, Protobuf and JSON Schema into JSON that people can read and search, and back.
//
// Schemas come from files, from the cluster's registry, or from one with Confluent's API. Neither values nor the registry's schemas are
// trusted: a short input can stand for a far larger result, so each is measured first.
//
// Libraries parse the schemas. For Avro and Protobuf, this package makes a plan of each schema, by which it turns the tokens of
// JSON into bytes, and bytes into JSON, with no tree in between.
package payload

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"galgo/internal/message/jsonscan"
)

// Limits of one value.
const (
	valueMax  = 4 << 20 // bytes
	outputMax = 8 << 20 // bytes of JSON
	itemsMax  = 100_000 // fields and elements, at all depths
	depthMax  = jsonscan.DepthMax - 2
	// decodingMax is how many values are decoded at a time, which bounds the memory of all readers together.
	decodingMax = 4
)

var (
	errLongValue  = fmt.Errorf("the value is longer than the limit of %d MiB for decoding", valueMax>>20)
	errLongOutput = fmt.Errorf("the JSON would be longer than the limit of %d MiB", outputMax>>20)
	errManyItems  = fmt.Errorf("the value has more than the limit of %d fields and elements", itemsMax)
	errDeep       = fmt.Errorf("the value is nested deeper than the limit of %d levels", depthMax)
	errMalformed  = errors.New("the value is truncated, or was written with another schema")
)

// Format is the name of an encoding.
type Format string

// The formats.
const (
	Avro       Format = "avro"
	Protobuf   Format = "protobuf"
	JSONSchema Format = "json-schema"
	Unknown    Format = "unknown" // the value has the id of a schema that is not available
)

// Decoded is the result for one value. It is the zero value if there is nothing to decode, as with text.
type Decoded struct {
	Format Format
	Schema string // the name of the type, or of the branch of a union; empty without a schema
	JSON   []byte // on one line; nil after an error
	Err    error
	// Warning says what a send of the JSON would change. There are few different ones.
	Warning string
	// Numbers has the offsets in JSON of the strings and named branches that stand for numbers, such as decimals, in ascending order.
	Numbers []int
}

// schema is a parsed schema. It does not change, so all readers share it.
type schema interface {
	// decode takes a value without its schema id. framed says that it had one.
	decode(value []byte, framed bool) Decoded
}

// Schemas has the files and the registry that the Decoders of all readers share. It is safe for concurrent use. The zero value is not usable.
type Schemas struct {
	// RequireSchema leaves values alone for which there is no schema, unless a registry that was set lacks it.
	RequireSchema bool

	registry *registry // nil if there is none
	files    map[string]schema
	decoding chan struct{}
}

// New returns Schemas that know no schema yet, and so decode only Protobuf, by field numbers.
func New() *Schemas {
	return &Schemas{files: map[string]schema{}, decoding: make(chan struct{}, decodingMax)}
}

// Registry says how to reach a schema registry.
type Registry struct {
	URL                string // may hold a user and a password
	Username, Password string
	CAFile             string // empty: the system's certificates
	ExtraCA            string // PEM; without a CAFile, it is trusted beside those
	// Timeout is how long after the start of a lookup readers wait for it. Zero is until it ends.
	Timeout time.Duration
}

// UseRegistry sets the registry, without connecting to it. It must be called before Decode.
func (s *Schemas) UseRegistry(r Registry) (err error) {
	s.registry, err = newRegistry(r)
	return err
}

// AllTopics stands for every topic that has no schema file of its own.
const AllTopics = ""

// UseFile binds a schema file to the full name of a topic. messageType chooses among the messages of a Protobuf file.
// It must be called before Decode.
func (s *Schemas) UseFile(topic, path, messageType string) error {
	if s.files[topic] != nil {
		return fmt.Errorf("topic %q has a schema file already", topic)
	}
	loaded, err := loadFile(path, messageType)
	if err == nil {
		s.files[topic] = loaded
	}
	return err
}

// HasRegistry reports whether UseRegistry was called.
func (s *Schemas) HasRegistry() bool { return s.registry != nil }

func (s *Schemas) run(ctx context.Context, with schema, value []byte, framed bool) (d Decoded) {
	if len(value) > valueMax {
		return Decoded{Format: Unknown, Err: errLongValue}
	}
	if !s.takeTurn(ctx) {
		return Decoded{Format: Unknown, Err: ctx.Err()}
	}
	defer func() { <-s.decoding }()
	return with.decode(value, framed)
}

// takeTurn first tries without waiting, because a select of two channels costs much beside the decoding of a small value.
func (s *Schemas) takeTurn(ctx context.Context) bool {
	select {
	case s.decoding <- struct{}{}:
		return true
	default:
	}
	select {
	case s.decoding <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// budget counts the fields and elements of a value.
type budget struct{ items int }

func (b *budget) spend(items, depth int) error {
	switch b.items += items; {
	case b.items > itemsMax:
		return errManyItems
	case depth > depthMax:
		return errDeep
	}
	return nil
}

// brief shortens the error of a library, which can quote much of its input.
func brief(err error) error {
	const most = 300
	if text := err.Error(); len(text) > most {
		return errors.New(strings.ToValidUTF8(text[:most], "") + "...")
	}
	return err
}
