package cli

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"
)

const (
	exportVersion = 1
	exportBegins  = `{"galgo_export":`
	exportLineMax = 128 << 20 // the largest message of a server fits, in base64
)

// exportMarker is a line of an export that is not a message; exactly one field is set. The first
// line of an export is Begin, and the last is End. Between them, each offset that Begin or Extended
// announces appears in order, as a messageLine or in a Removed range.
type exportMarker struct {
	Begin    *exportPlan  `json:"galgo_export,omitempty"`
	Removed  *offsetRange `json:"galgo_export_removed,omitempty"`
	Extended *offsetRange `json:"galgo_export_extended,omitempty"`
	End      bool         `json:"galgo_export_end,omitempty"`
}

// exportPlan lists the offsets in an export. While an export is written or read, it lists the
// remaining ones.
type exportPlan struct {
	Version    int           `json:"version"`
	Stream     string        `json:"stream"`
	Topic      string        `json:"topic"`
	CreatedAt  string        `json:"created_at"` // distinguishes the topic from a recreated one
	Partitions []offsetRange `json:"partitions"` // by id
}

// offsetRange is the offsets [First, End) of a partition.
type offsetRange struct {
	Partition uint32 `json:"partition_id"`
	First     uint64 `json:"first_offset"`
	End       uint64 `json:"end_offset"`
	// LastStored is the server timestamp of the last message. After a purge, these offsets have
	// later timestamps.
	LastStored uint64 `json:"last_timestamp_us,omitempty"`
}

// left counts offsets, so it is an upper bound for a compacted topic.
func (p *exportPlan) left() (messages uint64) {
	for _, r := range p.Partitions {
		messages += r.End - r.First
	}
	return messages
}

func (p *exportPlan) check() error {
	if p.Version != exportVersion {
		return fmt.Errorf("the export has version %d, and this galgo reads version %d: use the release that wrote it", p.Version, exportVersion)
	}
	for i, r := range p.Partitions {
		if int(r.Partition) != i || r.First > r.End {
			return errors.New("the list of partitions in the export's first line is corrupt; copy or export the file again")
		}
	}
	return nil
}

const hintEdited = "to import a part on purpose, remove the lines that begin with {\"galgo_export"

// take removes offsets, which must be the next ones of their partition.
func (p *exportPlan) take(got offsetRange) error {
	if uint64(got.Partition) >= uint64(len(p.Partitions)) || got.End > p.Partitions[got.Partition].End || got.End <= got.First {
		return fmt.Errorf("the first line does not announce offset %d of partition %d; %s", got.First, got.Partition, hintEdited)
	}
	r := &p.Partitions[got.Partition]
	if got.First != r.First {
		return fmt.Errorf("offset %d of partition %d, want %d: lines are missing, repeated or out of order; %s", got.First, got.Partition, r.First, hintEdited)
	}
	r.First = got.End
	return nil
}

// extend adds offsets, which must follow the announced ones of their partition.
func (p *exportPlan) extend(more offsetRange) error {
	if uint64(more.Partition) >= uint64(len(p.Partitions)) || more.First != p.Partitions[more.Partition].End || more.End <= more.First {
		return fmt.Errorf("the export cannot continue at offset %d of partition %d: lines are missing, repeated or out of order; %s", more.First, more.Partition, hintEdited)
	}
	r := &p.Partitions[more.Partition]
	r.End, r.LastStored = more.End, more.LastStored
	return nil
}

var errTruncated = errors.New("is truncated")

// exportReader reads and validates an export, or message lines without markers.
type exportReader struct {
	name string
	in   *bufio.Reader
	// wholeLines treats a last line without a line feed as truncated.
	wholeLines bool

	plan       *exportPlan // nil without markers
	ended      bool
	line       int
	messages   uint64
	validBytes int64 // bytes up to the end of the last good line
}

func newExportReader(name string, in io.Reader) *exportReader {
	return &exportReader{name: name, in: bufio.NewReaderSize(in, sendBatchBytes)}
}

// each calls do with every message.
func (r *exportReader) each(do func(inputMessage) error) error {
	for {
		r.line++
		line, err := readLine(r.in, exportLineMax)
		last := err == io.EOF
		switch {
		case last && (len(line) == 0 || r.wholeLines):
			return r.checkEnd()
		case err != nil && !last:
			return fmt.Errorf("%s, line %d: %w", r.name, r.line, err)
		}
		m, err := r.decode(line)
		switch {
		case last && errors.Is(err, errHalfLine):
			return r.truncated(fmt.Sprint("within line ", r.line))
		case err != nil:
			return fmt.Errorf("%s, line %d: %w", r.name, r.line, err)
		}
		r.validBytes += int64(len(line))
		if m != nil {
			r.messages++
			if err := do(*m); err != nil {
				return err
			}
		}
	}
}

func (r *exportReader) checkEnd() error {
	switch {
	case r.plan == nil && r.messages == 0:
		return r.truncated("before its first line, or empty")
	case r.plan != nil && !r.ended:
		return r.truncated("after " + withCommas(r.messages) + " of " + count(r.messages+r.plan.left(), "message"))
	}
	return nil
}

func (r *exportReader) truncated(where string) error {
	return fmt.Errorf("%s %w %s: copy it again, or complete it with galgo topic export --resume", r.name, errTruncated, where)
}

// decode returns the message of a line; nil for a marker or a blank line.
func (r *exportReader) decode(line []byte) (*inputMessage, error) {
	line = bytes.TrimSpace(bytes.TrimPrefix(line, []byte("\ufeff")))
	if len(line) == 0 {
		return nil, nil
	}
	var l struct {
		exportMarker
		messageLine
	}
	switch err := decodeObject(line, &l); {
	case err != nil:
		return nil, err
	case r.ended:
		return nil, errors.New("the export has ended before this line; import one export at a time")
	case l.exportMarker != exportMarker{} && (l.Payload != nil || l.Tombstone):
		return nil, errors.New("the line has both a message and an export marker; put each on its own line")
	case l.exportMarker != exportMarker{}:
		return nil, r.mark(l.exportMarker)
	}
	m, err := l.message()
	if err == nil && r.plan != nil {
		err = r.plan.take(offsetRange{Partition: l.Partition, First: l.Offset, End: l.Offset + 1})
	}
	m.line = r.line
	return &m, err
}

func (r *exportReader) mark(m exportMarker) error {
	switch {
	case m.Begin != nil && (r.plan != nil || r.messages > 0):
		return errors.New("this line begins another export in the same input; import one export at a time")
	case m.Begin != nil:
		r.plan = m.Begin
		return r.plan.check()
	case r.plan == nil:
		return errors.New("the beginning of this export is missing; " + hintEdited)
	case m.Removed != nil:
		return r.plan.take(*m.Removed)
	case m.Extended != nil:
		return r.plan.extend(*m.Extended)
	case r.plan.left() > 0:
		return fmt.Errorf("the export reaches its end marker, but lacks %s; %s", count(r.plan.left(), "message"), hintEdited)
	}
	r.ended = true
	return nil
}

const lineForm = `want a JSON object on each line, such as {"payload":{"text":"hello"}}`

var errHalfLine = errors.New("the line ends within an object; " + lineForm + ": jq -c converts indented JSON to this form")

// decodeObject decodes a line, and refuses input that encoding/json would silently drop or replace.
func decodeObject(line []byte, v any) error {
	if line[0] != '{' || bytes.HasPrefix(line, []byte("{\x00")) {
		return errors.New(whyNoObject(string(line[:min(len(line), 2)])))
	}
	d := json.NewDecoder(bytes.NewReader(line))
	d.DisallowUnknownFields()
	err := d.Decode(v)
	switch kind, wrongKind := errors.AsType[*json.UnmarshalTypeError](err); {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errHalfLine
	case wrongKind:
		return fmt.Errorf("%q cannot be a JSON %.40s; %s", kind.Field[strings.LastIndexByte(kind.Field, '.')+1:], kind.Value, lineForm)
	case err != nil:
		return fmt.Errorf("%.200s; %s", strings.TrimPrefix(err.Error(), "json: "), lineForm)
	case d.InputOffset() < int64(len(line)):
		return errors.New("more follows the JSON object on the same line; " + lineForm)
	case !utf8.Valid(line):
		return errors.New("the text is not UTF-8: convert the input to UTF-8")
	}
	return nil
}

// whyNoObject guesses from its first bytes what a line is, if not a JSON object.
func whyNoObject(first string) string {
	switch {
	case first == "\xff\xfe" || first == "\xfe\xff" || first == "{\x00" || first == "\x00{":
		return "the text is UTF-16, as > of Windows PowerShell writes it: save it as UTF-8, or give topic export a FILE"
	case first == "\x1f\x8b":
		return "the input is compressed: pipe it through gunzip"
	case first[0] == '[':
		return lineForm + ": jq -c '.[]' makes that of an array"
	}
	return lineForm + "; galgo message send takes lines of text"
}
