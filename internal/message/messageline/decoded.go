package messageline

import (
	"strings"

	"galgo/internal/message/payload"
)

// decodedGrowth is how many times longer than a preview the decoded JSON may be, since it spells out names and numbers.
const decodedGrowth = 4

// AddDecoded adds the members decoded_key and decoded to the line that was written last, where there was something to decode,
// and key_schema_sum and schema_sum where there is a sum.
func (w *Writer) AddDecoded(r *payload.Record, s Style) {
	w.addSum(`,"key_schema_sum":"`, r.Sums.Key)
	w.addSum(`,"schema_sum":"`, r.Sums.Value)
	w.addDecoded(`,"decoded_key":{"format":`, &r.Key, s)
	w.addDecoded(`,"decoded":{"format":`, &r.Value, s)
}

func (w *Writer) addSum(opening, sum string) {
	if sum != "" {
		w.Buf = append(append(append(w.Buf[:len(w.Buf)-1], opening...), sum...), `"}`...)
	}
}

// AddJSON gives the line that was written last the member json, from a value that a schema has decoded. The line then has two
// forms of its value, so it cannot be sent.
func (w *Writer) AddJSON(d *payload.Decoded, s Style) {
	isGuess := d.Format == payload.Protobuf && d.Schema == ""
	if d.JSON != nil && !isGuess && !w.hasJSON && s.HasJSON() && !s.cuts(d) {
		w.Buf = append(append(append(w.Buf[:len(w.Buf)-1], `,"json":`...), d.JSON...), '}')
	}
}

// HasJSON reports whether lines may have the member json.
func (s Style) HasJSON() bool { return s.Encoding != Text && s.Encoding != Base64 }

func (s Style) cuts(d *payload.Decoded) bool {
	return s.Truncate && uint64(len(d.JSON))/decodedGrowth > s.Preview
}

func (w *Writer) addDecoded(opening string, d *payload.Decoded, s Style) {
	if d.Format == "" {
		return
	}
	w.Buf = append(w.Buf[:len(w.Buf)-1], opening...)
	w.Str(string(d.Format))
	if d.Schema != "" {
		w.RawStr(`,"schema":`)
		w.Str(d.Schema)
	}
	if d.Warning != "" {
		w.RawStr(`,"warning":`)
		w.Str(d.Warning)
	}
	switch {
	case d.Err != nil:
		w.RawStr(`,"error":`)
		w.Str(strings.ToValidUTF8(d.Err.Error(), "\uFFFD"))
	case s.cuts(d):
		w.RawStr(`,"truncated":true`)
	default:
		w.RawStr(`,"json":`)
		w.Raw(d.JSON)
	}
	w.RawStr("}}")
}
