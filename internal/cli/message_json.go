package cli

import (
	"bytes"
	"encoding/json"
	"io"

	"galgo"
	"galgo/internal/message/messageline"
	"galgo/internal/message/payload"
	"galgo/internal/message/record"
)

// messageEncoder gives messages the JSON form in which poll, tail and export print them. The older form is their
// default, because scripts read it.
type messageEncoder struct {
	v1      bool
	decoder record.Decoder
	record  galgo.Record
	line    messageline.Writer
}

func (e *messageEncoder) register(fs *flagSet) {
	fs.BoolVar(&e.v1, "v1-form", false, "write JSON lines in the form that galgo consume and the HTTP API /v1 have")
}

// decode returns the record of a message, which is valid until the next call.
func (e *messageEncoder) decode(partition uint32, m *galgo.Message) *galgo.Record {
	e.record.Partition = partition
	e.decoder.Decode(*m, &e.record)
	return &e.record
}

// printed returns what encoding/json writes for the message that was just decoded.
func (e *messageEncoder) printed(m *galgo.Message) any {
	if !e.v1 {
		return messageline.PrintedOf(&e.record, m)
	}
	e.line.Reset()
	// Indenting and the escapes for terminals would change the bytes of a value in the member json.
	e.line.Complete(&e.record, m.ID, messageline.Style{Encoding: messageline.Text})
	return json.RawMessage(e.line.Buf)
}

// withDecoded returns the line of printed, with the members that messageline.Writer.AddDecoded adds.
func (e *messageEncoder) withDecoded(m *galgo.Message, decoded *payload.Record) (json.RawMessage, error) {
	var plain bytes.Buffer
	if err := newLineEncoder(&plain).Encode(e.printed(m)); err != nil {
		return nil, err
	}
	e.line.Reset()
	e.line.Raw(bytes.TrimSpace(plain.Bytes()))
	e.line.AddDecoded(decoded, messageline.Style{})
	return e.line.Buf, nil
}

func (e *messageEncoder) writeDecoded(to io.Writer, m *galgo.Message, decoded *payload.Record) error {
	line, err := e.withDecoded(m, decoded)
	if err == nil {
		_, err = to.Write(append(line, '\n'))
	}
	return err
}

// exported is printed for an export, which must keep every byte.
func (e *messageEncoder) exported(m *galgo.Message) any {
	if !e.v1 {
		return messageline.ExportedOf(&e.record, m)
	}
	return e.printed(m)
}

func newLineEncoder(to io.Writer) *json.Encoder {
	enc := json.NewEncoder(to)
	enc.SetEscapeHTML(false)
	return enc
}
