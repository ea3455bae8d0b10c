package transport

import (
	"encoding/binary"
	"errors"
	"io"

	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/iggy/wire"
)

// framing tells where frames end.
type framing struct {
	headerSize int64 // bytes that tell the length of a frame
	size       func(header []byte) int64
}

// dialect is how the frames of a connection look, both ways.
type dialect struct {
	requests, answers framing
	// fits reports whether a frame may answer a request. Both are headers.
	fits func(answer, request []byte) bool
}

// The dialects of wire and of classic.
var (
	longFrames  = framing{wire.HeaderSize, func(header []byte) int64 { return int64(wire.FrameSize(header)) }}
	longHeaders = &dialect{longFrames, longFrames, wire.Answers}

	shortHeaders = &dialect{
		framing{classic.RequestHeaderSize, classic.RequestSize},
		framing{classic.ReplyHeaderSize, classic.ReplySize},
		func(_, _ []byte) bool { return true }, // requests have no numbers, and nothing is sent unasked
	}
)

// dialectSize is how many bytes tell the dialect.
const dialectSize = 4

// dialectOf is the dialect in which a connection begins with these bytes. Long headers begin with zeros.
func dialectOf(first []byte) *dialect {
	if binary.LittleEndian.Uint32(first) == 0 {
		return longHeaders
	}
	return shortHeaders
}

// frameReader reads a frame from a message or stream of its own, and checks that the message ends
// where the frame does. The zero value is ready for the first byte of a client.
type frameReader struct {
	// speaks is the dialect of the connection; nil until a client's first bytes were read. The writer looks at
	// it too: it has nothing to write before.
	speaks *dialect
	header [wire.HeaderSize]byte
	got    int64
	probe  [1]byte
}

// begin starts a new frame.
func (i *frameReader) begin() { i.got = 0 }

// read reads the next bytes. whole is true when the frame is complete and the message has ended. If
// the message ends earlier the error is io.ErrUnexpectedEOF, if it goes on it is errLonger.
func (i *frameReader) read(from io.Reader, p []byte) (n int, whole bool, err error) {
	n, err = from.Read(p)
	if i.got < wire.HeaderSize {
		copy(i.header[i.got:], p[:n])
	}
	i.got += int64(n)
	if i.speaks == nil && i.got >= dialectSize {
		i.speaks = dialectOf(i.header[:])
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

// size is the length of the frame; that of a header while the header is not complete.
func (i *frameReader) size() int64 {
	if i.speaks == nil {
		return wire.HeaderSize
	}
	least := i.speaks.requests.headerSize
	if i.got < least {
		return least
	}
	return max(i.speaks.requests.size(i.header[:]), least)
}

// known reports whether the header is complete.
func (i *frameReader) known() bool { return i.speaks != nil && i.got >= i.speaks.requests.headerSize }

// errPieces: the bytes to write do not make whole frames.
var errPieces = errors.New("transport: what is to be written is not made of whole frames")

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
