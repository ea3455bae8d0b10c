package payload

import (
	"encoding/binary"
	"unicode/utf8"

	"github.com/twmb/avro/atype"
)

// avroMeasure passes over a value, checks its structure and counts its items. The length of the value does not bound
// those, because nulls and records take no bytes.
type avroMeasure struct {
	budget
	rest []byte
	// validates says that no decoding follows. Then the pass checks all that a reader would, and only its own time is limited.
	validates bool
	steps     int // that are left, if it validates
}

var avroMapKey = &AvroType{Kind: atype.String, Name: atype.String, avroPlan: avroPlan{kind: avroString}}

func (s *avroSchema) validate(body []byte) error {
	if s.isBare() {
		return nil
	}
	m := avroMeasure{rest: body, validates: true, steps: stepsFor(body)}
	err := m.value(s.root, 0)
	if err == nil && len(m.rest) > 0 {
		return misfitf("has %d bytes after the end of %s", len(m.rest), s.root.Name)
	}
	return err
}

func (m *avroMeasure) step(depth int) error {
	switch m.steps--; {
	case !m.validates:
		return m.spend(1, depth)
	case m.steps < 0:
		return errManySteps
	case depth > NestingMax:
		return errDeepValue
	}
	return nil
}

func (m *avroMeasure) malformed(t *AvroType) error {
	if !m.validates {
		return errMalformed
	}
	return misfitf("is truncated, or is no valid %s", t.Name)
}

func (m *avroMeasure) value(t *AvroType, depth int) error {
	if err := m.step(depth); err != nil {
		return err
	}
	switch t.kind {
	case avroNull:
		return nil
	case avroBoolean:
		return m.skip(t, 1)
	case avroFloat:
		return m.skip(t, 4)
	case avroDouble:
		return m.skip(t, 8)
	case avroFixed:
		return m.skip(t, int64(t.Size))
	case avroRecord:
		for i, field := range t.Parts {
			if err := m.value(field, depth+1); err != nil {
				return within(t.Fields[i], err)
			}
		}
		return nil
	case avroArray, avroMap:
		return m.blocks(t, depth+1)
	}
	n, err := m.long(t)
	switch {
	case err != nil, t.kind == avroLong, t.kind == avroInt && n == int64(int32(n)), t.kind == avroEnum && n >= 0 && n < int64(len(t.Symbols)):
		return err
	case t.kind == avroString, t.kind == avroBytes:
		return m.skip(t, n)
	case t.kind == avroUnion && n >= 0 && n < int64(len(t.Parts)):
		return m.value(t.Parts[n], depth)
	}
	return m.malformed(t)
}

func (m *avroMeasure) blocks(t *AvroType, depth int) error {
	for index := 0; ; {
		count, err := m.long(t)
		var size int64
		hasSize := count < 0
		if hasSize {
			count = -count
			size, err = m.long(t)
		}
		if err != nil || count == 0 {
			return err
		}
		before := len(m.rest)
		for ; count != 0; count, index = count-1, index+1 {
			if t.kind == avroMap {
				err = m.value(avroMapKey, depth)
			}
			if err == nil {
				err = m.value(t.Parts[0], depth)
			}
			if err != nil {
				return within(index, err)
			}
		}
		if m.validates && hasSize && size != int64(before-len(m.rest)) { // A reader that lacks the field skips by the size.
			return m.malformed(t)
		}
	}
}

func (m *avroMeasure) long(t *AvroType) (int64, error) {
	n, size := binary.Varint(m.rest)
	if size <= 0 || size > binary.MaxVarintLen32 && t.kind == avroInt {
		return 0, m.malformed(t)
	}
	m.rest = m.rest[size:]
	return n, nil
}

func (m *avroMeasure) skip(t *AvroType, size int64) error {
	if size < 0 || size > int64(len(m.rest)) {
		return m.malformed(t)
	}
	if m.validates && (t.kind == avroString && !utf8.Valid(m.rest[:size]) || t.kind == avroBoolean && m.rest[0] > 1) {
		return m.malformed(t)
	}
	m.rest = m.rest[size:]
	if !m.validates && t.logical == atype.Decimal { // The time to convert a decimal grows with its digits.
		return m.spend((int(size)+t.scale)/4, 0)
	}
	return nil
}
