package payload

import (
	"encoding/binary"

	"github.com/twmb/avro/atype"
)

// avroMeasure passes over a value and counts what decoding would allocate. The length of the value does not bound
// that, because nulls and records take no bytes.
type avroMeasure struct {
	budget
	rest []byte
}

func (m *avroMeasure) value(t *avroType, depth int) error {
	if err := m.spend(1, depth); err != nil {
		return err
	}
	switch t.kind {
	case atype.Null:
		return nil
	case atype.Boolean:
		return m.skip(t, 1)
	case atype.Float:
		return m.skip(t, 4)
	case atype.Double:
		return m.skip(t, 8)
	case atype.Fixed:
		return m.skip(t, int64(t.size))
	case atype.Record, atype.Error:
		for _, field := range t.parts {
			if err := m.value(field, depth+1); err != nil {
				return err
			}
		}
		return nil
	case atype.Array, atype.Map:
		return m.blocks(t, depth+1)
	}
	n, err := m.long()
	switch {
	case err != nil, t.kind == atype.Int, t.kind == atype.Long, t.kind == atype.Enum:
		return err
	case t.kind == atype.String, t.kind == atype.Bytes:
		return m.skip(t, n)
	case t.kind == atype.Union && n >= 0 && n < int64(len(t.parts)):
		return m.value(t.parts[n], depth)
	}
	return errMalformed
}

func (m *avroMeasure) blocks(t *avroType, depth int) error {
	for {
		count, err := m.long()
		if err != nil || count == 0 {
			return err
		}
		if count < 0 { // The length of the block in bytes follows.
			count = -count
			_, err = m.long()
		}
		for ; count != 0 && err == nil; count-- {
			if t.kind == atype.Map {
				err = m.value(&avroType{kind: atype.String}, depth)
			}
			if err == nil {
				err = m.value(t.parts[0], depth)
			}
		}
		if err != nil {
			return err
		}
	}
}

func (m *avroMeasure) long() (int64, error) {
	n, size := binary.Varint(m.rest)
	if size <= 0 {
		return 0, errMalformed
	}
	m.rest = m.rest[size:]
	return n, nil
}

func (m *avroMeasure) skip(t *avroType, size int64) error {
	if size < 0 || size > int64(len(m.rest)) {
		return errMalformed
	}
	m.rest = m.rest[size:]
	if t.logical == atype.Decimal { // The time to convert a decimal grows with its digits.
		return m.spend((int(size)+t.scale)/4, 0)
	}
	return nil
}
