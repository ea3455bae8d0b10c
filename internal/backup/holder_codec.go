package backup

import (
	"encoding/binary"
	"errors"
	"time"

	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/vsr"
)

var (
	le           = binary.LittleEndian
	errMalformed = errors.New("backup: malformed message")
)

// The first byte of a request is its kind.
const (
	kindHold = 1 + iota
	kindSum
	kindMark
	kindState
	kindRead
	kindContest
	kindQueues
)

// holdRequest begins or ends a hold.
//
//	off  size  field
//	  0     1  kind     1
//	  1     8  token    of the cut; not 0
//	  9     4  timeout  ms after which the node releases itself; 0: release now
type holdRequest struct {
	token   uint64
	timeout time.Duration
}

// holdResponse has the heads after a hold, and the views after a release.
//
//	size  field
//	   1  held   1 if the hold has begun, or has lasted until the release
//	   4  heads  count; each: group u64, view u32, epoch u32, op u64, identity 16 bytes, members u8
//	      views  to the end; each: group u64, view u32, epoch u32
type holdResponse struct {
	held  bool
	heads []replica.Head
	views []replica.GroupView
}

const (
	holdRequestSize = 13
	headSize        = 41
	viewSize        = 16
	rangeSize       = 56
	sumSize         = 8
)

func (r holdRequest) encode() []byte {
	return le.AppendUint32(le.AppendUint64([]byte{kindHold}, r.token), uint32(r.timeout.Milliseconds()))
}

func decodeHoldRequest(b []byte) (holdRequest, error) {
	if len(b) != holdRequestSize || b[0] != kindHold || le.Uint64(b[1:]) == 0 {
		return holdRequest{}, errMalformed
	}
	return holdRequest{le.Uint64(b[1:]), time.Duration(le.Uint32(b[9:])) * time.Millisecond}, nil
}

func (r holdResponse) encode() []byte {
	b := make([]byte, 1, 5+len(r.heads)*headSize+len(r.views)*viewSize)
	if r.held {
		b[0] = 1
	}
	b = appendHeads(le.AppendUint32(b, uint32(len(r.heads))), r.heads)
	for _, v := range r.views {
		b = appendAll(b, uint64(v.Group), uint64(v.Term))
	}
	return b
}

func decodeHoldResponse(b []byte) (r holdResponse, err error) {
	if len(b) < 5 || b[0] > 1 {
		return r, errMalformed
	}
	size, rest := uint64(le.Uint32(b[1:]))*headSize, b[5:]
	if size > uint64(len(rest)) || (uint64(len(rest))-size)%viewSize != 0 {
		return r, errMalformed
	}
	r.held, r.heads = b[0] == 1, decodeHeads(rest[:size])
	for v := rest[size:]; len(v) > 0; v = v[viewSize:] {
		r.views = append(r.views, replica.GroupView{Group: vsr.GroupID(le.Uint64(v)), Term: vsr.Term(le.Uint64(v[8:]))})
	}
	return r, nil
}

func appendHeads(b []byte, heads []replica.Head) []byte {
	for _, h := range heads {
		b = appendAll(b, uint64(h.Group), uint64(h.Term), uint64(h.Op))
		b = append(append(b, h.Identity[:]...), h.Members)
	}
	return b
}

// decodeHeads takes a multiple of headSize.
func decodeHeads(b []byte) (heads []replica.Head) {
	for ; len(b) > 0; b = b[headSize:] {
		heads = append(heads, replica.Head{
			Group: vsr.GroupID(le.Uint64(b)), Term: vsr.Term(le.Uint64(b[8:])), Op: vsr.Op(le.Uint64(b[16:])), Identity: vsr.Identity(b[24:]), Members: b[40],
		})
	}
	return heads
}

// sumRequest asks for the hashes of at most sumRangesMax blocks. The response has an XXH3-64 for each, or 0 if the node
// cannot read it.
//
//	size  field
//	   1  kind    2
//	      ranges  to the end; each: group, generation, base, edition, position, offset, end position: u64 each
type sumRequest []blockRange

func (r sumRequest) encode() []byte {
	b := append(make([]byte, 0, 1+len(r)*rangeSize), kindSum)
	for _, e := range r {
		b = e.append(b)
	}
	return b
}

func decodeSumRequest(b []byte) (r sumRequest, err error) {
	if len(b)%rangeSize != 1 || len(b)/rangeSize > sumRangesMax || b[0] != kindSum {
		return nil, errMalformed
	}
	for b = b[1:]; len(b) > 0; b = b[rangeSize:] {
		r = append(r, decodeRange(b))
	}
	return r, nil
}

func (r blockRange) append(b []byte) []byte {
	return appendAll(b, r.group, r.from.Generation, r.from.Base, r.from.Edition, r.from.Pos, r.from.Offset, r.until)
}

// decodeRange takes at least rangeSize bytes.
func decodeRange(b []byte) blockRange {
	n := func(i int) uint64 { return le.Uint64(b[8*i:]) }
	return blockRange{n(0), partition.Position{Generation: n(1), Base: n(2), Edition: n(3), Pos: n(4), Offset: n(5)}, n(6)}
}
