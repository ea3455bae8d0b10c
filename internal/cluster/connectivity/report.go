package connectivity

import (
	"encoding/binary"

	"galgo/internal/vsr/membership"
)

// report is the response to a probe: what a node says about itself. The sets have a bit for each node.
// Later releases may append more. A response with no bytes shows only that the node is reachable.
//
//	off  size  field
//	  0     4  reaches  the nodes that respond to it and are in no minority, and itself
//	  4     4  cut      the nodes that do not respond to it, but to others
//	  8     1  flags    1 starting, 2 lagging, 4 in a minority, 8 isolated, 16 disk full
//	  9    12  reaches  of the nodes from 32 on; this and the next field are left out if both are empty
//	 21    12  cut      of the nodes from 32 on
type report struct {
	reaches, cut membership.NodeSet
	flags        uint8
}

const (
	reportSize     = 9
	upperSetSize   = 12
	longReportSize = reportSize + 2*upperSetSize
)

const (
	flagStarting = 1 << iota // The node is recovering its data directory, and takes part in no group yet.
	flagLagging              // Some of its replicas are far behind, or its metadata has not been current for long.
	flagMinority             // It and the nodes that respond to it could not elect a primary.
	flagIsolated             // See Monitor.Isolated.
	flagFull                 // It takes no messages for lack of disk space.
)

func (r report) append(b []byte) []byte {
	reaches, cut := bytesOf(r.reaches), bytesOf(r.cut)
	b = append(append(append(b, reaches[:4]...), cut[:4]...), r.flags)
	if r.reaches.Union(r.cut).Minus(lowerNodes).Empty() {
		return b
	}
	return append(append(b, reaches[4:]...), cut[4:]...)
}

var lowerNodes = membership.All(32).Set()

func bytesOf(s membership.NodeSet) []byte {
	low, high := s.Bits()
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, low), high)
}

// decodeReport returns the zero report for a response that is too short. It drops the bits of nodes
// that do not exist.
func decodeReport(b []byte, all membership.NodeSet) report {
	if len(b) < reportSize {
		return report{}
	}
	setAt := func(lower, upper int) membership.NodeSet {
		var set [4 + upperSetSize]byte
		if copy(set[:4], b[lower:]); len(b) >= longReportSize {
			copy(set[4:], b[upper:])
		}
		return membership.SetOfBits(binary.LittleEndian.Uint64(set[:]), binary.LittleEndian.Uint64(set[8:])).Intersect(all)
	}
	return report{setAt(0, reportSize), setAt(4, reportSize+upperSetSize), b[8]}
}

// Starting returns the response to a probe for a node that has no Monitor yet.
func Starting() []byte { return report{flags: flagStarting}.append(nil) }
