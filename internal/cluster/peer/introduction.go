package peer

import (
	"encoding/binary"
	"fmt"
	"io"

	"galgo/internal/message/codec"
)

// introductionMax limits the size field of an introduction. An Admission with all nodes fits, if the name and the address
// of a node have 450 bytes on average.
const introductionMax = 60 << 10

// introduction is what each side says about itself. It precedes the proof of the dialer, and that of
// the verdict.
//
//	off  size  field
//	  0     2  size        of the rest, at most 61440
//	  2    16  cluster id  random; zero if the sender does not know it
//	 18    16  disk        zero if it is not formatted
//	 34     8  admitted    the op that admitted the disk; 0: none that the sender knows of
//	 42   1+n  name
//	      1+n  address     at which the sender is dialed
//	        n  body        a DialerState, the reason of a refusal, the request to join, or its response; to an accepted peer, 8 bytes: its highest known generation
type introduction struct {
	clusterID [16]byte
	disk      DiskID
	admitted  uint64
	Node
	body string
}

func (in *introduction) encode() []byte {
	b := append(append([]byte{0, 0}, in.clusterID[:]...), in.disk[:]...)
	b = append(appendNode(binary.LittleEndian.AppendUint64(b, in.admitted), in.Node), in.body...)
	b = b[:min(len(b), 2+introductionMax)] // Only the text of a reason can be longer.
	binary.LittleEndian.PutUint16(b, uint16(len(b)-2))
	return b
}

func appendNode(b []byte, n Node) []byte {
	b = append(append(b, byte(len(n.Name))), n.Name...)
	return append(append(b, byte(len(n.Address))), n.Address...)
}

func readIntroduction(r io.Reader) ([]byte, error) {
	b := make([]byte, 2)
	if err := readAll(r, b); err != nil {
		return nil, err
	}
	size := int(binary.LittleEndian.Uint16(b))
	if size > introductionMax {
		return nil, fmt.Errorf("%w: its introduction has %d bytes, want at most %d", ErrHandshake, size, introductionMax)
	}
	b = append(b, make([]byte, size)...)
	return b, readAll(r, b[2:])
}

func decodeIntroduction(b []byte) (introduction, error) {
	r := codec.NewReader("introduction", b)
	size := int(r.Uint16("size"))
	in := introduction{readID(&r), readID(&r), r.Uint64("admitted"), readNode(&r), ""}
	if r.Err() != nil || size != len(b)-2 || size > introductionMax {
		return introduction{}, fmt.Errorf("%w: its introduction of %d bytes is malformed", ErrHandshake, len(b))
	}
	in.body = string(r.Rest())
	return in, nil
}

func readID(r *codec.Reader) [16]byte { return [16]byte(r.Fixed("id", 16)) }

func readNode(r *codec.Reader) Node {
	return Node{string(r.Bytes8("name")), string(r.Bytes8("address"))}
}
