package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"galgo"
	"galgo/internal/cli/escape"
	"galgo/internal/message/messageline"
)

const formatHelp = `--format takes text with \n, \t, \xNN and these fields:
  %v value    %k key        %h headers, as a=1,b=2   %h{NAME} one header
  %t topic    %p partition  %o offset                %% a percent sign
  %d the producer's time    %D the server's time     %T the producer's in ms
In a pipe the bytes are unchanged, and a tombstone has an empty value. At a
terminal, control characters are escaped.`

// formatPart is a field of a record, or else text.
type formatPart struct {
	field byte
	text  string // of a field: the name of a header
}

// oneHeader is the field of %h{NAME}.
const oneHeader = '{'

// recordPrinter prints records as JSON lines, or by a format.
type recordPrinter struct {
	out     *bufio.Writer
	form    jsonForm
	line    messageline.Writer
	parts   []formatPart // nil for JSON
	scratch []byte

	escapes, namesTombstones bool
}

const printerBufferBytes = 64 << 10

func newJSONPrinter(to io.Writer, form jsonForm) *recordPrinter {
	return &recordPrinter{out: bufio.NewWriterSize(to, printerBufferBytes), form: form}
}

func newTextPrinter(to io.Writer, format string) (*recordPrinter, error) {
	parts, err := parseFormat(format)
	return &recordPrinter{out: bufio.NewWriterSize(to, printerBufferBytes), parts: parts}, err
}

// newRecordPrinter returns the printer of consume.
func newRecordPrinter(ctx context.Context, e *env, format string) (*recordPrinter, error) {
	to, isJSON := interruptibleOutput(ctx, e.program.Stdout), e.globals.output == outputJSON || strings.EqualFold(format, formatJSON)
	switch {
	case isJSON && format != "" && !strings.EqualFold(format, formatJSON):
		return nil, usagef("--format and --output json exclude each other")
	case isJSON && e.humanized():
		return newJSONPrinter(escape.JSON(to), formConsume), nil
	case isJSON:
		return newJSONPrinter(to, formConsume), nil
	}
	p, err := newTextPrinter(to, orElse(format, `%v\n`))
	if err != nil {
		return nil, usagef("--format %s: %v", format, err)
	}
	p.escapes, p.namesTombstones = e.humanized(), e.humanized()
	return p, nil
}

func (p *recordPrinter) isJSON() bool { return p.parts == nil }

func parseFormat(format string) (parts []formatPart, err error) {
	hasField := false
	for format != "" {
		text, rest, found := strings.Cut(format, "%")
		plain, err := unescape(text)
		if err != nil {
			return nil, err
		}
		parts, format = append(parts, formatPart{text: string(plain)}), rest
		switch {
		case !found:
		case strings.HasPrefix(rest, "%"):
			parts, format = append(parts, formatPart{text: "%"}), rest[1:]
		case strings.HasPrefix(rest, "h{") && strings.Contains(rest, "}"):
			var name string
			name, format, _ = strings.Cut(rest[2:], "}")
			parts, hasField = append(parts, formatPart{oneHeader, name}), true
		case rest == "" || !strings.Contains("vskhtpodDT", rest[:1]) || strings.HasPrefix(rest[1:], "{"): // %s is the value in kcat.
			return nil, fmt.Errorf("%%%.12s is not a field; want %%v, %%k, %%h, %%h{NAME}, %%t, %%p, %%o, %%T, %%d or %%D", rest)
		default:
			parts, format, hasField = append(parts, formatPart{field: rest[0]}), rest[1:], true
		}
	}
	if !hasField {
		return nil, errors.New(`want json, or a text with a field, such as '%k %v\n'`)
	}
	return parts, nil
}

// unescape replaces the escapes that a shell leaves in quoted text.
func unescape(text string) (plain []byte, err error) {
	for text != "" {
		before, after, found := strings.Cut(text, `\`)
		if plain = append(plain, before...); !found {
			break
		}
		if strings.HasPrefix(after, "0") && !strings.HasPrefix(after, "00") {
			after = "x00" + after[1:]
		}
		r, isRune, rest, err := strconv.UnquoteChar(`\`+after, 0)
		if err != nil {
			return nil, fmt.Errorf(`\%.1s is not an escape; want \n, \t, \r, \0, \xNN or \\`, after)
		}
		if text = rest; isRune {
			plain = append(plain, string(r)...)
		} else {
			plain = append(plain, byte(r))
		}
	}
	return plain, nil
}

func (p *recordPrinter) flush() error { return p.out.Flush() }

func (p *recordPrinter) print(_ context.Context, m *readMessage) error {
	if p.isJSON() {
		return p.write(p.form.line(&p.line, m))
	}
	b, r, decoded := p.scratch[:0], m.Record, &m.decoded
	for _, part := range p.parts {
		switch {
		case r.Tombstone && p.namesTombstones && (part.field == 'v' || part.field == 's'):
			b = append(p.appendKey(append(b, "(tombstone of "...), m), ')')
		case decoded.Value.JSON != nil && (part.field == 'v' || part.field == 's'):
			b = p.appendData(b, decoded.Value.JSON)
		case part.field == 'k':
			b = p.appendKey(b, m)
		default:
			b = p.appendPart(b, part, r)
		}
	}
	p.scratch = b
	return p.write(b)
}

// write never splits a record between two writes, so that escapes see whole characters, and other writers whole lines.
func (p *recordPrinter) write(b []byte) error {
	if len(b) > p.out.Available() {
		if err := p.flush(); err != nil {
			return err
		}
	}
	_, err := p.out.Write(b)
	return err
}

func (p *recordPrinter) appendPart(b []byte, part formatPart, r *galgo.Record) []byte {
	switch part.field {
	case 'v', 's':
		return p.appendData(b, r.Value)
	case oneHeader:
		return p.appendData(b, r.Header(part.text))
	case 'h':
		for i, h := range r.Headers {
			if i > 0 {
				b = append(b, ',')
			}
			b = p.appendData(append(p.appendData(b, []byte(h.Name)), '='), h.Value)
		}
		return b
	case 't':
		return append(b, r.Topic...) // A full name has only letters, digits and . _ -
	case 'p':
		return strconv.AppendUint(b, uint64(r.Partition), 10)
	case 'o':
		return strconv.AppendUint(b, r.Offset, 10)
	case 'd':
		return appendTime(b, r.Time)
	case 'T':
		if r.Time.IsZero() { // as Kafka has it
			return append(b, "-1"...)
		}
		return strconv.AppendInt(b, r.Time.UnixMilli(), 10)
	case 'D':
		return appendTime(b, r.StoredAt)
	}
	return append(b, part.text...)
}

func (p *recordPrinter) appendKey(b []byte, m *readMessage) []byte {
	if m.decoded.Key.JSON != nil {
		return p.appendData(b, m.decoded.Key.JSON)
	}
	return p.appendData(b, m.Key)
}

func (p *recordPrinter) appendData(b, data []byte) []byte {
	if p.escapes {
		return append(b, escape.Text(string(data))...)
	}
	return append(b, data...)
}

func appendTime(b []byte, t time.Time) []byte {
	if t.IsZero() {
		return append(b, '-')
	}
	return t.UTC().AppendFormat(b, "2006-01-02T15:04:05.000000Z")
}
