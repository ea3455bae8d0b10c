package payload

import (
	"fmt"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
)

func (s *protobufSchema) checkRequiredFields() error {
	for _, m := range s.types {
		if len(m.required) > RequiredFieldsMax {
			return fmt.Errorf("a message has more than the limit of %d required fields", RequiredFieldsMax)
		}
	}
	return nil
}

func (s *protobufSchema) validate(body []byte) error {
	indexes, data, err := cutIndexes(body)
	if err != nil {
		return err
	}
	message, err := s.messageAt(indexes)
	if err != nil {
		return err
	}
	return message.check(data, 0)
}

// check accepts fields that the message does not declare, because programs pass on those that they have read.
func (m *messagePlan) check(data []byte, depth int) error {
	if depth > NestingMax {
		return errDeepValue
	}
	var seen [RequiredFieldsMax / 64]uint64
	for len(data) > 0 {
		found, rest, ok := cutField(data)
		field := m.numbered(found.number)
		isDeclared := field != nil && !field.isExtension
		switch {
		case !ok && !isDeclared:
			return misfitf("is truncated, or is no Protobuf message")
		case !ok:
			return within(field.name, misfitf("is truncated"))
		case isDeclared:
			err := field.check(found, depth)
			if err != nil {
				return within(field.name, err)
			}
			if field.required >= 0 {
				seen[field.required/64] |= 1 << (field.required % 64)
			}
		}
		data = rest
	}
	for i, field := range m.required {
		if seen[i/64]&(1<<(i%64)) == 0 {
			return field.missing()
		}
	}
	return nil
}

func (f *fieldPlan) missing() error { return within(f.name, misfitf("is required, but missing")) }

func (f *fieldPlan) check(found wireField, depth int) error {
	switch {
	case !f.accepts(found.kind), found.kind != f.wire && packedCount(f.wire, found.data) < 0:
		return misfitf("is not encoded as %s", f.kind)
	case f.message != nil:
		return f.message.check(found.data, depth+1)
	case f.isUTF8 && !utf8.Valid(found.data):
		return misfitf("is not valid UTF-8")
	}
	return nil
}

// packedCount returns the number of elements in a packed list, or -1 if it is malformed.
func packedCount(element protowire.Type, data []byte) (count int) {
	for ; len(data) > 0; count++ {
		size := protowire.ConsumeFieldValue(1, element, data)
		if size < 0 {
			return -1
		}
		data = data[size:]
	}
	return count
}
