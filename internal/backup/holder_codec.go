package backup

import (
	"encoding/binary"
	"errors"
	"time"

	"galgo/internal/replica"
	"galgo/internal/vsr"
)

var (
	le           = binary.LittleEndian
	errMalformed = errors.New("backup: malformed message")
)

// holdRequest begins or ends a hold.
//
//	off  size  field
//	  0     8  token    of the cut; not 0
//	  8     4  timeout  ms after which the node releases itself; 0: release now
type holdRequest struct {
	token   uint64
	timeout time.Duration
}

// holdResponse has the heads after a hold, and the views after a release.
//
//	size  field
//	   1  held   1 if the hold has begun, or has lasted until the release
//	   4  heads  count; each: group u64, view u32, op u64, identity 16 bytes
//	      views  to the end; each: group u64, view u32
type holdResponse struct {
	held  bool
	heads []replica.Head
	views []replica.GroupView
}

const (
	holdRequestSize = 12
	headSize        = 36
	viewSize        = 12
)

func (r holdRequest) encode() []byte {
	return le.AppendUint32(le.AppendUint64(nil, r.token), uint32(r.timeout.Milliseconds()))
}

func decodeHoldRequest(b []byte) (holdRequest, error) {
	if len(b) != holdRequestSize || le.Uint64(b) == 0 {
		return holdRequest{}, errMalformed
	}
	return holdRequest{le.Uint64(b), time.Duration(le.Uint32(b[8:])) * time.Millisecond}, nil
}

func (r holdResponse) encode() []byte {
	b := make([]byte, 1, 5+len(r.heads)*headSize+len(r.views)*viewSize)
	if r.held {
		b[0] = 1
	}
	b = le.AppendUint32(b, uint32(len(r.heads)))
	for _, h := range r.heads {
		b = le.AppendUint64(le.AppendUint32(le.AppendUint64(b, uint64(h.Group)), uint32(h.View)), uint64(h.Op))
		b = append(b, h.Identity[:]...)
	}
	for _, v := range r.views {
		b = le.AppendUint32(le.AppendUint64(b, uint64(v.Group)), uint32(v.View))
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
	r.held = b[0] == 1
	for h := rest[:size]; len(h) > 0; h = h[headSize:] {
		r.heads = append(r.heads, replica.Head{
			Group: vsr.GroupID(le.Uint64(h)), View: vsr.View(le.Uint32(h[8:])), Op: vsr.Op(le.Uint64(h[12:])), Identity: vsr.Identity(h[20:headSize]),
		})
	}
	for v := rest[size:]; len(v) > 0; v = v[viewSize:] {
		r.views = append(r.views, replica.GroupView{Group: vsr.GroupID(le.Uint64(v)), View: vsr.View(le.Uint32(v[8:]))})
	}
	return r, nil
}
