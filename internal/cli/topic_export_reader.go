package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"galgo/internal/cli/human"
	"galgo/internal/message/input"
	"galgo/internal/message/messageline"
)

var errTruncated = errors.New("is truncated")

// inputMessage is a message that was read from a line.
type inputMessage struct {
	messageline.Line
	number int // of the line
}

// exportReader reads and validates an export, or message lines without markers.
type exportReader struct {
	name  string
	in    input.Reader
	lines messageline.Reader
	// onMarker may refuse a marker that is valid. It may be nil.
	onMarker func(exportMarker) error

	plan     *exportPlan // nil without markers
	ended    bool
	messages uint64
}

func newExportReader(from io.Reader, o input.Options) *exportReader {
	o.RecordMax = messageline.LengthMax
	return &exportReader{name: o.Name, in: input.NewJSON(from, o)}
}

// each calls do with every message, and then checks that the input is complete.
func (r *exportReader) each(do func(inputMessage) error) error {
	switch err := r.eachSoFar(do); {
	case err != nil:
		return err
	case r.plan == nil && r.messages == 0:
		return r.truncated("before its first line, or empty")
	case r.plan != nil && !r.ended:
		return r.truncated("after " + human.Number(r.messages) + " of " + human.Count(r.messages+r.plan.left(), "message"))
	}
	return nil
}

// eachSoFar is each for an export that may end after any line.
func (r *exportReader) eachSoFar(do func(inputMessage) error) error {
	for {
		line, err := r.in.Next()
		switch {
		case err == io.EOF:
			return nil
		case errors.Is(err, input.ErrTruncated):
			return r.truncated(fmt.Sprint("within line ", r.in.Line()))
		case errors.Is(err, context.Canceled):
			return err
		case err != nil:
			return r.adviseAtStart(err)
		}
		l, err := r.decode(bytes.Clone(line)) // The message may share the memory of its line.
		if err != nil {
			return fmt.Errorf("%s, line %d: %w", r.name, r.in.Line(), err)
		}
		if l.Marker == nil {
			r.messages++
			if err := do(inputMessage{l, r.in.Line()}); err != nil {
				return err
			}
		}
	}
}

func (r *exportReader) truncated(where string) error {
	return fmt.Errorf("%s %w %s: copy it again, or complete it with galgo topic export --resume", r.name, errTruncated, where)
}

// adviseAtStart adds to an error in the first line, because the input is then probably no export at all.
func (r *exportReader) adviseAtStart(err error) error {
	if r.messages > 0 || r.plan != nil {
		return err
	}
	return fmt.Errorf("%w; an import takes the lines of an export, and galgo produce sends other JSON, CSV or text", err)
}

func (r *exportReader) decode(line []byte) (messageline.Line, error) {
	l, err := r.lines.Read(line)
	if err != nil && r.plan == nil {
		if ours, refusal := translateMessage(line); refusal != nil {
			return l, refusal
		} else if ours != nil {
			l, err = r.lines.Read(ours)
		}
	}
	switch {
	case err != nil:
		return l, r.adviseAtStart(err)
	case r.ended:
		return l, errors.New("the export has ended before this line; import one export at a time")
	case l.Marker != nil:
		var m exportMarker
		d := json.NewDecoder(bytes.NewReader(line))
		if d.DisallowUnknownFields(); d.Decode(&m) != nil || m == (exportMarker{}) {
			return l, errors.New("this marker of an export is corrupt, or comes from a later release")
		}
		err = r.mark(m)
		if err == nil && r.onMarker != nil {
			err = r.onMarker(m)
		}
		return l, err
	case l.KeyDropped:
		return l, errors.New(`"key" is stored among the headers, and these are not a list; remove one or the other`)
	case r.plan != nil:
		return l, r.plan.take(offsetRange{Partition: l.Partition, First: l.Offset, End: l.Offset + 1})
	}
	return l, nil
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
	case m.Schema != nil:
		return nil
	case m.Removed != nil:
		return r.plan.take(*m.Removed)
	case m.Extended != nil:
		return r.plan.extend(*m.Extended)
	case r.plan.left() > 0:
		return fmt.Errorf("the export reaches its end marker, but lacks %s; %s", human.Count(r.plan.left(), "message"), hintEdited)
	}
	r.ended = true
	return nil
}
