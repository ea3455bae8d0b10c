package messageline

import (
	"strings"

	"galgo/internal/message/payload"
)

// decodedGrowth is how many times longer than a preview the decoded JSON may be, since it spells out names and numbers.
const decodedGrowth = 4

// AddDecoded adds the members decoded_key and decoded to the line that was written last, where there was something to decode.
func (w *Writer) AddDecoded(r *payload.Record, s Style) {
	w.addDecoded(`,"decoded_key":{"format":`, &r.Key, s)
	w.addDecoded(`,"decoded":{"format":`, &r.Value, s)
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
	switch {
	case d.Err != nil:
		w.RawStr(`,"error":`)
		w.Str(strings.ToValidUTF8(d.Err.Error(), "\uFFFD"))
	case s.Truncate && uint64(len(d.JSON))/decodedGrowth > s.Preview:
		w.RawStr(`,"truncated":true`)
	default:
		w.RawStr(`,"json":`)
		w.Raw(d.JSON)
	}
	w.RawStr("}}")
}
