package cli

import (
	"fmt"
	"io"
	"os"
	"strings"

	"galgo/internal/message/input"
)

// payloads is the part of an input.Reader that message send needs.
type payloads interface {
	Next() ([]byte, error)
	Buffered() bool
}

// source returns the payloads to send: of the file, the arguments or stdin.
func (f *sendFlags) source(e *env, args []string) (payloads, error) {
	stdin := len(args) == 0 && f.file == "" && !f.tombstone || len(args) == 1 && args[0] == "-"
	switch {
	case f.tombstone && (f.file != "" || len(args) > 0):
		return nil, usagef("a tombstone has no payload: leave out the messages and --input-file")
	case f.file != "" && len(args) > 0:
		return nil, usagef("--input-file and messages exclude each other")
	case f.encoding != input.Detect && !stdin:
		return nil, usagef("--encoding is for the lines of stdin; arguments and --input-file are sent as they are")
	case f.tombstone:
		return &fixedPayloads{nil}, nil
	case f.file != "":
		b, err := readMessageFile(f.file)
		return &fixedPayloads{b}, err
	case !stdin:
		noteFileName(e, args)
		var p fixedPayloads
		for _, a := range args {
			p = append(p, []byte(a))
		}
		return &p, nil
	}
	if isTerminal(e.program.Stdin) {
		e.say("Type messages, one per line; end with Ctrl-D.")
	}
	lines := input.NewLines(e.program.Stdin, input.Options{Name: "stdin", Encoding: f.encoding, Note: func(s string) { e.say("%s", s) }})
	lines.KeepBinary = true
	return lines, nil
}

// noteFileName warns if the only message is the name of a file, with or without the @ of curl.
func noteFileName(e *env, messages []string) {
	name := strings.TrimPrefix(messages[0], "@")
	if info, err := os.Stat(name); len(messages) == 1 && err == nil && info.Mode().IsRegular() {
		e.say("note: the message is the text %q, not the file of that name. --input-file FILE sends a file as one message, and < FILE sends its lines.", messages[0])
	}
}

func readMessageFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, messageMax+1))
	if err == nil && len(b) > messageMax {
		err = fmt.Errorf("%s is too large: %w", name, errMessageTooLarge)
	}
	return b, err
}

type fixedPayloads [][]byte

func (p *fixedPayloads) Next() ([]byte, error) {
	if len(*p) == 0 {
		return nil, io.EOF
	}
	first := (*p)[0]
	*p = (*p)[1:]
	return first, nil
}

func (p *fixedPayloads) Buffered() bool { return len(*p) > 0 }
