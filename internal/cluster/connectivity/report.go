package connectivity

import (
	"encoding/binary"

	"galgo/internal/membership"
)

// report is the response to a probe: what a node says about itself. The sets have a bit for each node.
// Later releases may append more. Earlier ones respond with no bytes, which shows only that they are
// reachable.
//
//	off  size  field
//	  0     4  reaches  the nodes that respond to it and are in no minority, and itself
//	  4     4  cut      the nodes that do not respond to it, but to others
//	  8     1  flags    1 starting, 2 lagging, 4 in a minority, 8 isolated
type report struct {
	reaches, cut membership.NodeSet
	flags        uint8
}

const reportSize = 9

const (
	flagStarting = 1 << iota // The node is recovering its data directory, and takes part in no group yet.
	flagLagging              // Some of its replicas are far behind, or its metadata has not been current for long.
	flagMinority             // It and the nodes that respond to it could not elect a primary.
	flagIsolated             // See Monitor.Isolated.
)

func (r report) append(b []byte) []byte {
	b = binary.LittleEndian.AppendUint32(b, uint32(r.reaches))
	return append(binary.LittleEndian.AppendUint32(b, uint32(r.cut)), r.flags)
}

// decodeReport returns the zero report for a response that is too short. It drops the bits of nodes
// that do not exist.
func decodeReport(b []byte, all membership.NodeSet) report {
	if len(b) < reportSize {
		return report{}
	}
	return report{membership.NodeSet(binary.LittleEndian.Uint32(b)) & all, membership.NodeSet(binary.LittleEndian.Uint32(b[4:])) & all, b[8]}
}

// Starting returns the response to a probe for a node that has no Monitor yet.
func Starting() []byte { return report{flags: flagStarting}.append(nil) }
