package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"galgo"
	"galgo/internal/message/input"
)

// The formats of the input of produce.
const (
	formatLines = "lines"
	formatJSON  = "json"
	formatCSV   = "csv"
	formatWhole = "whole"
)

// formatNames has the values of --format and the extensions of files.
var formatNames = map[string]string{
	"lines": formatLines, "text": formatLines, "whole": formatWhole,
	"json": formatJSON, "jsonl": formatJSON, "ndjson": formatJSON, "csv": formatCSV, "tsv": formatCSV,
}

// produceInput has the flags that say what produce reads, and how.
type produceInput struct {
	hasSchema  bool // that encodes the values
	isVerbatim bool // A blank line is a message too, and a line may be binary.

	file, format string
	assumed      bool // Neither --format nor the name of the file has said what the format is.
	explicit     bool // --format is given.
	encoding     input.Encoding
	separator    byte
	headerLine   int
	columns      []string
	quotes       input.Quotes
	called       string // the value of --format, or else the extension of the file
}

func (in *produceInput) register(fs *flagSet) {
	fs.StringVar(&in.file, "file", "", "file to read instead of stdin")
	fs.StringVar(&in.format, "format", "", "lines, json, csv, or whole for one message (default: by the file's extension, json with --key-field, else lines)")
	fs.Var(&in.encoding, "encoding", input.EncodingUsage)
	fs.Func("csv-separator", "`character` between the cells of CSV, such as ; or \\t (default: as detected)", func(text string) error {
		b, err := unescape(strings.Replace(strings.ToLower(text), "tab", `\t`, 1))
		if err != nil || len(b) != 1 || strings.ContainsAny(string(b), "\"\r\n\x00") {
			return errors.New(`want one character, such as ; or \t`)
		}
		in.separator = b[0]
		return nil
	})
	fs.IntVar(&in.headerLine, "csv-header-line", 0, "line with the names of the columns, from 1 (default: the first row, below any title)")
	fs.StringSliceVar(&in.columns, "csv-columns", nil, "names of the columns of CSV without a header, separated by commas")
	fs.BoolFunc("csv-quotes", "quotes enclose cells of CSV; =false makes them plain text (default true)", func(text string) error {
		on, err := strconv.ParseBool(text)
		if in.quotes = input.QuotesOff; on {
			in.quotes = input.QuotesOn
		}
		return err
	})
}

// choose checks the flags, and settles the format.
func (in *produceInput) choose(values []string, hasKeyField bool) error {
	in.explicit = in.format != ""
	isCSV := in.separator != 0 || in.headerLine != 0 || in.columns != nil || in.quotes != input.QuotesAssumed
	in.called = strings.ToLower(orElse(in.format, strings.TrimPrefix(filepath.Ext(in.file), ".")))
	switch given := formatNames[strings.ToLower(in.format)]; {
	case in.format != "" && given == "":
		return usagef("--format %s: want lines, json, csv or whole; for a key in each line give --key-separator", in.format)
	case in.headerLine < 0:
		return usagef("--csv-header-line %d: lines are counted from 1", in.headerLine)
	case isCSV && given != "" && given != formatCSV:
		return usagef("--format %s and the flags for CSV exclude each other", in.format)
	case hasValues(values) && (in.file != "" || given != "" || isCSV || in.encoding != input.Detect):
		return usagef("each VALUE is one message as it is: --file, --format, --encoding and the flags for CSV are for a file or stdin")
	case len(values) == 1 && isFile(strings.TrimPrefix(values[0], "@")):
		return usagef("%s is a file: write --file %[1]s to send its records; to send the name itself, pipe it in", strings.TrimPrefix(values[0], "@"))
	case isCSV:
		in.format = formatCSV
	default:
		in.format = formatNames[in.called]
	}
	if in.assumed = in.format == ""; in.assumed && hasKeyField {
		in.format = formatJSON
	}
	in.format = orElse(in.format, formatLines)
	if in.format == formatWhole && in.encoding != input.Detect && in.encoding != input.Binary {
		return usagef("--format whole keeps every byte: leave out --encoding")
	}
	return nil
}

// hasValues reports whether the arguments are the input. A single - stands for stdin.
func hasValues(values []string) bool { return len(values) > 1 || len(values) == 1 && values[0] != "-" }

func isFile(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.Mode().IsRegular()
}

// open returns the records of the input. If that can be read twice, it first passes them all to check.
func (in *produceInput) open(ctx context.Context, e *env, values []string, check func([]byte) error) (*produceSource, error) {
	if hasValues(values) {
		open := func() *produceSource { return &produceSource{values: values, close: func() {}} }
		return open(), open().each(check)
	}
	from, name, closeFile := e.program.Stdin, "stdin", func() {}
	if in.file != "" && in.file != "-" {
		f, err := os.Open(in.file)
		if err != nil {
			return nil, err
		}
		from, name, closeFile = f, in.file, func() { _ = f.Close() } // It was only read.
	} else if isTerminal(from) {
		e.say("Type messages, one per line; end with Ctrl-D.")
	}
	if f, ok := from.(*os.File); ok {
		if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
			start, err := f.Seek(0, io.SeekCurrent)
			if err == nil {
				err = in.source(ctx, io.NewSectionReader(f, start, 1<<62), name, nil).closeAfter(check)
			}
			if err != nil {
				closeFile()
				return nil, withHint(err, "Nothing was sent.")
			}
		}
	}
	s := in.source(ctx, from, name, func(note string) { e.say("%s", note) })
	closePipe := s.close
	s.close = func() { closePipe(); closeFile() }
	return s, nil
}

func (in *produceInput) source(ctx context.Context, from io.Reader, name string, note func(string)) *produceSource {
	pipe := interruptible(ctx, from)
	s := &produceSource{name: name, in: in, close: func() { _ = pipe.Close() }} // cannot fail
	options := input.Options{Name: name, RecordMax: messageMax, Encoding: in.encoding, Note: note}
	switch in.format {
	case formatJSON:
		values := input.NewJSON(pipe, options)
		values.Lines = in.called == "jsonl" || in.called == "ndjson"
		s.records = values
	case formatCSV:
		csv := input.NewCSV(pipe, options)
		csv.Separator, csv.HeaderLine, csv.Columns = in.separator, in.headerLine, in.columns
		csv.Quotes, csv.Tabs, csv.EmptyIsNull = in.quotes, in.called == "tsv", in.hasSchema
		s.records = csv
	case formatWhole:
		s.whole = pipe
	default:
		lines := input.NewLines(pipe, options)
		lines.KeepBinary = in.isVerbatim
		s.records = lines
	}
	return s
}

// produceSource is an input that is open. It has one of values, whole and records.
type produceSource struct {
	values  []string
	whole   io.Reader
	records input.Reader

	name    string
	in      *produceInput
	close   func()
	blank   uint64 // lines that were skipped
	largest int    // bytes of a record
}

func (s *produceSource) closeAfter(do func([]byte) error) error {
	defer s.close()
	return s.each(do)
}

// each passes the records to do, and adds their place to its error.
func (s *produceSource) each(do func([]byte) error) error {
	for i, value := range s.values {
		if err := s.pass(do, []byte(value)); err != nil {
			return fmt.Errorf("value %d: %w", i+1, err)
		}
	}
	if s.whole != nil {
		all, err := io.ReadAll(io.LimitReader(s.whole, messageMax+1))
		if err == nil {
			err = s.pass(do, all)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	for first := true; s.records != nil; {
		text, err := s.records.Next()
		switch {
		case err == io.EOF:
			return nil
		case first && s.in.assumed && errors.Is(err, input.ErrNotJSON):
			return fmt.Errorf("%w, which --key-field expects: for CSV give --format csv", err)
		case err != nil:
			return err
		case s.in.isVerbatim:
			err = s.pass(do, text)
		case len(text) == 0, s.in.encoding != input.Binary && len(bytes.TrimLeft(text, " \t")) == 0:
			s.blank++
			continue
		case first && s.in.assumed && opensJSON(text):
			err = errors.New("this looks like indented JSON: give --format json, or --format lines to send each line")
		case first && !s.in.explicit && wholeMessage.Match(text):
			err = errors.New("this is a message as galgo prints it: galgo topic import copies it with its key and headers, and --format json sends the line as a value")
		default:
			first, err = false, s.pass(do, text)
		}
		if err != nil {
			return fmt.Errorf("%s, line %d: %w", s.name, s.records.Line(), err)
		}
	}
	return nil
}

func (s *produceSource) pass(do func([]byte) error, text []byte) error {
	s.largest = max(s.largest, len(text))
	err := checkMessageSize(galgo.Message{Payload: text})
	if err != nil {
		return err
	}
	return do(text)
}

// wholeMessage matches the start of what consume --output json and topic export write.
var wholeMessage = regexp.MustCompile(`^\{("topic":"[^"]*","partition":\d+,"offset":\d+,"time":"|"galgo_export":)`)

func opensJSON(line []byte) bool {
	line = bytes.TrimSpace(line)
	return string(line) == "{" || string(line) == "[" || string(line) == "[{"
}
