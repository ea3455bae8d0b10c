package router

import (
	"context"
	"encoding/binary"

	"galgo/internal/backend"
)

// SubjectLoad is the subject of the request for the load of a node. The request is empty. A node that does not know the
// subject, or that is still starting, responds with no bytes.
const SubjectLoad uint8 = 35

// AppendLoad appends the response to SubjectLoad. Later releases may append more.
//
//	off  size  field
//	  0     8  time              wall clock, µs
//	  8     8  start time        of the process, µs
//	 16     8  disk free         bytes
//	 24     8  disk total
//	 32     8  memory process
//	 40     8  memory available
//	 48     8  memory total
//	 56     8  clients
//	 64     8  messages in       since the start
//	 72     8  bytes in
//	 80     8  messages out
//	 88     8  bytes out
func AppendLoad(b []byte, l backend.Load) []byte {
	for _, field := range loadFields(&l) {
		b = binary.LittleEndian.AppendUint64(b, *field)
	}
	return b
}

func loadFields(l *backend.Load) []*uint64 {
	return []*uint64{
		&l.Time, &l.StartTime, &l.DiskFree, &l.DiskTotal, &l.MemoryProcess, &l.MemoryAvailable, &l.MemoryTotal,
		&l.Clients, &l.MessagesIn, &l.BytesIn, &l.MessagesOut, &l.BytesOut,
	}
}

// RequestLoad requests the load of a node. ok is false if the node is unreachable, runs an earlier release, or has not
// responded when ctx ends.
func RequestLoad(ctx context.Context, links Peers, replica uint8) (_ backend.Load, ok bool) {
	return decodeLoad(callEmpty(ctx, links, replica, SubjectLoad))
}

func decodeLoad(b []byte) (l backend.Load, ok bool) {
	fields := loadFields(&l)
	if len(b) < 8*len(fields) {
		return l, false
	}
	for i, field := range fields {
		*field = binary.LittleEndian.Uint64(b[8*i:])
	}
	return l, true
}
