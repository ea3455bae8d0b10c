package search

import (
	"bytes"
	"strconv"

	"github.com/go-faster/jx"

	"galgo/internal/message/jsonscan"
)

func (m *Matcher) anyField(want reading) verdict {
	document := m.record.Value
	if m.decoded.Value != nil {
		document = m.decoded.Value
	}
	document = trimDocument(document)
	mustParse := bytes.HasPrefix(bytes.TrimLeft(document, "[ \t\r\n"), []byte("{")) // [INFO] begins plain text.
	if !mustParse && !jsonscan.MayBeValue(document) {
		return no
	}
	m.walker.ResetBytes(document)
	m.inBrokenList = false
	v, whole := m.walk(want.name, &want, jsonscan.DepthMax)
	if mustParse && !whole && v != yes && (!m.hasName || m.inBrokenList) {
		m.fail(malformedJSON)
		return undecided
	}
	return v
}

// cutStep removes a name from the start of a dotted path. Names may contain dots themselves.
func cutStep(path, name []byte) (rest []byte, ok bool) {
	if rest, ok = bytes.CutPrefix(path, name); !ok || len(rest) == 0 {
		return rest, ok
	}
	return bytes.CutPrefix(rest, []byte("."))
}

// walk tests the values at a dotted path below the walker's next value. Unless one meets the condition, goOn reports
// that the walker has consumed the value and can continue.
func (m *Matcher) walk(path []byte, want *reading, depth int) (v verdict, goOn bool) {
	d := &m.walker
	var found verdict
	switch kind := d.Next(); {
	case kind == jx.Array && depth > 0:
		m.hasName = m.hasName || len(path) == 0
		elements, err := d.ArrIter()
		goOn = err == nil
		for i := int64(0); goOn && v != yes && elements.Next(); i++ {
			rest, chosen := path, true
			if step, _, _ := bytes.Cut(path, []byte(".")); want.indexes && len(step) > 0 && isDigits(step) {
				m.text = strconv.AppendInt(m.text[:0], i, 10)
				rest, chosen = cutStep(path, m.text)
			}
			if chosen {
				found, goOn = m.walk(rest, want, depth-1)
				v = max(v, found)
			} else {
				goOn = d.Skip() == nil
			}
		}
		m.inBrokenList = !goOn || elements.Err() != nil
		return v, !m.inBrokenList
	case kind == jx.Object && depth > 0 && len(path) > 0:
		members, err := d.ObjIter()
		for goOn = err == nil; goOn && v != yes && members.Next(); {
			if rest, ok := cutStep(path, members.Key()); ok {
				found, goOn = m.walk(rest, want, depth-1)
				v = max(v, found)
			} else {
				goOn = d.Skip() == nil
			}
		}
		return v, goOn && members.Err() == nil
	case len(path) > 0:
		return no, d.Skip() == nil
	}
	raw, err := d.Raw()
	if err != nil {
		return no, false
	}
	m.results = m.results[:0]
	return m.meets(m.fromJSON(raw), *want), true
}
