package framed

import (
	"encoding/binary"
	"errors"
	"io"

	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/protocol/transport"
)

// framing finds the end of a frame from its header.
type framing struct {
	headerSize int64 // bytes needed to compute the frame's size
	size       func(header []byte) int64
}

// dialect is the framing of one version of Iggy's protocol, in both directions.
type dialect struct {
	requests, responses framing
	// matches reports whether a frame is a valid response to a request. Both arguments are headers.
	matches func(response, request []byte) bool
}

// The dialects of the packages wire (long headers) and classic (short headers).
var (
	longFrames  = framing{wire.HeaderSize, func(header []byte) int64 { return int64(wire.FrameSize(header)) }}
	longHeaders = &dialect{longFrames, longFrames, wire.IsResponseTo}

	shortHeaders = &dialect{
		framing{classic.RequestHeaderSize, classic.RequestSize},
		framing{classic.ReplyHeaderSize, classic.ReplySize},
		func(_, _ []byte) bool { return true }, // classic has no request numbers and no unsolicited frames
	}
)

// dialectSize is the number of bytes that identify the dialect.
const dialectSize = 4

// dialectOf returns the dialect of a connection from its first bytes. Long headers start with
// zeros.
func dialectOf(first []byte) *dialect {
	if binary.LittleEndian.Uint32(first) == 0 {
		return longHeaders
	}
	return shortHeaders
}

// frameReader reads one frame from a WebSocket message or a QUIC stream, and checks that both end
// at the same byte. The zero value detects the dialect from the client's first bytes.
type frameReader struct {
	// dialect is nil until the client's first bytes are read. The writer reads it without a lock,
	// which is safe because it has nothing to write before the first request.
	dialect *dialect
	header  [wire.HeaderSize]byte
	got     int64
	probe   [1]byte
}

// begin starts a new frame.
func (i *frameReader) begin() { i.got = 0 }

// read reads the next bytes. whole is true when the frame is complete and the message has ended.
// The error is io.ErrUnexpectedEOF if the message is shorter than the frame, and errLonger if it is
// longer.
func (i *frameReader) read(from io.Reader, p []byte) (n int, whole bool, err error) {
	n, err = from.Read(p)
	if i.got < wire.HeaderSize {
		copy(i.header[i.got:], p[:n])
	}
	i.got += int64(n)
	if i.dialect == nil && i.got >= dialectSize {
		i.dialect = dialectOf(i.header[:])
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return n, false, err
	}
	over := i.got - i.size()
	if over == 0 && err == nil {
		// Return the last bytes of the frame only when the message is known to end with them.
		var more int
		more, err = io.ReadFull(from, i.probe[:])
		over += int64(more)
	}
	switch {
	case over > 0:
		return 0, false, errLonger
	case err == nil:
		return n, false, nil
	case !errors.Is(err, io.EOF):
		return 0, false, err
	case over < 0:
		return n, false, io.ErrUnexpectedEOF
	}
	return n, true, nil
}

// size returns the size of the frame, or that of a header while the header is incomplete.
func (i *frameReader) size() int64 {
	if i.dialect == nil {
		return wire.HeaderSize
	}
	least := i.dialect.requests.headerSize
	if i.got < least {
		return least
	}
	return max(i.dialect.requests.size(i.header[:]), least)
}

// known reports whether the header is complete.
func (i *frameReader) known() bool { return i.dialect != nil && i.got >= i.dialect.requests.headerSize }

var errPieces = errors.New("transport: bug: the data to write does not consist of whole frames")

// each splits pieces into frames, and calls emit for each. A header must not be split over two
// pieces.
func (f *framing) each(pieces [][]byte, emit func(frame [][]byte, size int) error) error {
	var frame [][]byte
	for len(pieces) > 0 {
		if int64(len(pieces[0])) < f.headerSize {
			return errPieces
		}
		size := int(max(f.size(pieces[0]), f.headerSize))
		left := size
		for frame = frame[:0]; left > 0 && len(pieces) > 0; {
			p := pieces[0]
			if len(p) > left {
				p, pieces[0] = p[:left], p[left:]
			} else {
				pieces = pieces[1:]
			}
			frame = append(frame, p)
			left -= len(p)
		}
		if left > 0 {
			return errPieces
		}
		if err := emit(frame, size); err != nil {
			return err
		}
	}
	return nil
}

// passGate calls a gate, which may be nil, if piece i is the last of its frame.
func passGate(g transport.Gate, frame [][]byte, i int) error {
	if g == nil || i < len(frame)-1 {
		return nil
	}
	return g()
}

// eachGated is each, and passes the gate on with the last frame.
func (f *framing) eachGated(pieces [][]byte, gate transport.Gate, emit func(frame [][]byte, size int, gate transport.Gate) error) error {
	left := 0
	for _, p := range pieces {
		left += len(p)
	}
	return f.each(pieces, func(frame [][]byte, size int) error {
		if left -= size; left > 0 {
			return emit(frame, size, nil)
		}
		return emit(frame, size, gate)
	})
}
