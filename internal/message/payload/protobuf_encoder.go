package payload

import (
	"fmt"
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/reflect/protoreflect"

	"galgo/internal/message/jsonscan"
)

// protobufEncoder encodes the message that is chosen in its schema, or else the one that each value means.
type protobufEncoder struct {
	*protobufSchema
	id int
}

func (e protobufEncoder) encode(to, text []byte, isTable bool) ([]byte, error) {
	in := newProtobufInput(e.protobufSchema, isTable)
	defer in.release(text)
	v, err := readJSON(&in.index, text, math.MaxInt)
	if err != nil {
		return nil, err
	}
	message, isTyped, err := in.messageFor(v)
	if err != nil {
		return nil, err
	}
	if e.id != 0 {
		in.out, err = new(sr.ConfluentHeader).AppendEncode(in.out, e.id, message.indexes)
	}
	switch {
	case err != nil:
	case isTyped:
		err = in.fields(message, v, true, 0)
	default:
		err = in.message(message, v, 0)
	}
	if err != nil {
		return nil, fmt.Errorf("message type %s: %w", message.name, err)
	}
	return append(to, in.out...), nil
}

func (in *protobufInput) messageFor(v jsonscan.Value) (_ *messagePlan, isTyped bool, _ error) {
	s := in.schema
	if s.message != nil && !s.message.isOwn { // An imported one may have a "@type" of its own, as Any does.
		return s.message, false, nil
	}
	url := typeOf(v)
	named := s.typeAt(url)
	switch {
	case url != "" && (named == nil || !named.isOwn):
		return nil, false, fmt.Errorf("the value has the %s %.80q, which the file does not define", typeMember, url)
	case url != "" && s.message != nil && named != s.message:
		return nil, false, fmt.Errorf("the value has the %s %s, but the message type %s is chosen", typeMember, named.name, s.message.name)
	case url != "":
		return named, true, nil
	case s.message != nil:
		return s.message, false, nil
	case len(s.own) == 1, in.isTable:
		return s.own[0], false, nil
	}
	meant := in.meantBy(v)
	if len(meant) > 1 {
		var names []string
		for _, m := range meant[:min(len(meant), 5)] {
			names = append(names, m.name)
		}
		return nil, false, fmt.Errorf("the value fits several message types (%s); choose one, or name it in the value, as in %q: %q", strings.Join(names, ", "), typeMember, names[0])
	}
	return meant[0], false, nil
}

// meantBy returns the messages that an object without a "@type" can stand for. That is the first of the file if it has
// all the members. Others count only if they are printed with just these members, so that a slip does not choose one.
func (in *protobufInput) meantBy(object jsonscan.Value) (meant []*messagePlan) {
	first, others := in.schema.own[:1], in.schema.own[1:]
	if first[0].hasAll(object) {
		return first
	}
	if in.names == nil {
		in.names = map[string]bool{}
	}
	defer clear(in.names)
	for name := range object.Members {
		if protoreflect.Name(name).IsValid() && len(in.names) <= itemsMax { // Extensions and unknown fields choose nothing.
			in.names[name] = true
		}
	}
	for _, m := range others {
		if m.isPrintedWith(in.names) {
			meant = append(meant, m)
		}
	}
	if meant == nil {
		return first
	}
	return meant
}

func (m *messagePlan) hasAll(object jsonscan.Value) bool {
	for name := range object.Members {
		if m.byName[name] == nil {
			return false
		}
	}
	return true
}

func (m *messagePlan) isPrintedWith(names map[string]bool) bool {
	found := 0
	for _, f := range m.fields[:m.declared] {
		if names[f.name] {
			found++
		} else if !f.hasPresence {
			return false
		}
	}
	return found == len(names)
}
