package wire

import (
	"encoding/binary"
	"fmt"
	"io"
)

var le = binary.LittleEndian

// FrameLimits limits the frames that ReadFrame accepts.
type FrameLimits struct {
	// SizeMax is the largest frame in bytes, header included; 0 is FrameSizeMax.
	SizeMax uint32
	// Allocate returns a buffer of n bytes for a whole frame; the frame that
	// ReadFrame returns is this buffer. Nil uses make. It is called once for a
	// frame whose header was read and is within the limits.
	Allocate func(n int) []byte
}

// ReadFrame reads one frame, header and body. It returns io.EOF if the stream ends between frames,
// and io.ErrUnexpectedEOF inside a frame. An invalid size or an undefined kind is an ErrHeader,
// after which the rest of the stream cannot be trusted. header is a scratch buffer of HeaderSize
// bytes.
func ReadFrame(r io.Reader, header []byte, limits FrameLimits) ([]byte, error) {
	header = header[:HeaderSize]
	if _, err := io.ReadFull(r, header); err != nil {
		return nil, err
	}
	if err := CheckFrame(header, limits.SizeMax); err != nil {
		return nil, err
	}
	size := int(FrameSize(header))
	var frame []byte
	if limits.Allocate == nil {
		frame = make([]byte, size)
	} else if frame = limits.Allocate(size); len(frame) != size {
		panic(fmt.Sprintf("wire: bug: allocator returned %d bytes for a frame of %d", len(frame), size))
	}
	copy(frame, header)
	if _, err := io.ReadFull(r, frame[HeaderSize:]); err != nil {
		if err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		return nil, err
	}
	return frame, nil
}

// CheckFrame returns an ErrHeader if the frame size is below HeaderSize or above sizeMax (0:
// FrameSizeMax), or if the frame kind is undefined.
func CheckFrame(header []byte, sizeMax uint32) error {
	if sizeMax == 0 {
		sizeMax = FrameSizeMax
	}
	if size := FrameSize(header); size < HeaderSize || size > sizeMax {
		return headerErrorf("frame size %d is out of range, want %d..%d", size, HeaderSize, sizeMax)
	}
	if kind := FrameCommandOf(header); kind > frameCommandLast {
		return headerErrorf("frame of undefined kind %d", kind)
	}
	return nil
}

// IsResponseTo reports whether a frame completes a request: it is a reply with the same request
// number, or an eviction. Both arguments are headers.
func IsResponseTo(response, request []byte) bool {
	if FrameCommandOf(response) == FrameEviction {
		return true
	}
	return FrameCommandOf(response) == FrameReply && le.Uint64(response[offReplyRequest:]) == le.Uint64(request[offRequestNumber:])
}
