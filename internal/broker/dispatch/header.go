package dispatch

import (
	"bytes"
	"slices"
	"strings"

	"galgo"
	"galgo/internal/message/record"
)

// spellingsMax bounds the lookups for each record of a batch.
const spellingsMax = 16

// IsDeliverAt reports whether a header is galgo.HeaderDeliverAt. Case is ignored, because bridges from HTTP change it.
func IsDeliverAt(h galgo.RecordHeader) bool { return strings.EqualFold(h.Name, galgo.HeaderDeliverAt) }

// HeaderFinder finds galgo.HeaderDeliverAt in any case, and parses no message that lacks it.
type HeaderFinder struct {
	spellings [][]byte // descending, so that lower case prevails
	parsed    record.Record
}

// In returns its value in the user headers of a message, or nil. That is valid until the next call.
func (f *HeaderFinder) In(headers []byte) []byte {
	if !f.search(headers) {
		return nil
	}
	f.parsed.Read(headers)
	for _, name := range f.spellings {
		if value := f.parsed.LastHeader(string(name)); value != nil {
			return value
		}
	}
	return nil
}

// inRecord is In for a record of the batch that was searched last.
func (f *HeaderFinder) inRecord(r *record.Encoded) []byte {
	for _, name := range f.spellings {
		if value := r.LastHeader(string(name)); value != nil {
			return value
		}
	}
	return nil
}

// search notes the spellings of the name in data, and reports whether there are any. It looks for the dashes, which have no case.
func (f *HeaderFinder) search(data []byte) bool {
	const size, firstDash, secondDash = len(galgo.HeaderDeliverAt), len("galgo"), len("galgo-deliver")
	for f.spellings = f.spellings[:0]; len(data) >= size; data = data[1:] {
		skip := bytes.IndexByte(data[firstDash:], '-')
		if skip < 0 || skip+size > len(data) {
			break
		}
		data = data[skip:]
		if name := data[:size]; name[secondDash] == '-' && bytes.EqualFold(name, []byte(galgo.HeaderDeliverAt)) {
			if at, known := slices.BinarySearchFunc(f.spellings, name, func(a, b []byte) int { return bytes.Compare(b, a) }); !known {
				f.spellings = slices.Insert(f.spellings, at, name)
				f.spellings = f.spellings[:min(len(f.spellings), spellingsMax)]
			}
		}
	}
	return len(f.spellings) > 0
}
