package cli

import (
	"galgo/internal/message/messageline"
)

// jsonForm is a form of the JSON lines of messages.
type jsonForm uint8

const (
	formConsume  jsonForm = iota
	formV1                // as /v1 has it, without the topic
	formPrinted           // the default of message poll and tail
	formExported          // the same, with every byte
)

// registerV1Form adds the flag of the commands whose default is the older form, because scripts read it.
func registerV1Form(fs *flagSet, v1 *bool) {
	fs.BoolVar(v1, "v1-form", false, "write JSON lines in the form that galgo consume and the HTTP API /v1 have")
}

// orV1 returns the form that --v1-form chooses.
func (f jsonForm) orV1(v1 bool) jsonForm {
	if v1 {
		return formV1
	}
	return f
}

// line returns a message with its line feed, in the buffer of w.
func (f jsonForm) line(w *messageline.Writer, m *readMessage) []byte {
	w.Reset()
	switch f {
	case formConsume:
		w.Record(m.Record, messageline.Style{})
	case formV1:
		unnamed := *m.Record
		unnamed.Topic = ""
		// Indenting and the escapes for terminals would change the bytes of a value in the member json.
		w.Complete(&unnamed, m.stored.ID, messageline.Style{Encoding: messageline.Text})
	case formPrinted:
		w.Printed(m.Record, &m.stored)
	case formExported:
		w.Exported(m.Record, &m.stored)
	}
	w.AddDecoded(&m.decoded, messageline.Style{})
	if f != formConsume { // That form has the bytes of a value in the member json, which an escape would change.
		w.EscapeSeparators()
	}
	w.RawStr("\n")
	return w.Buf
}
