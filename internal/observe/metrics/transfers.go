package metrics

import (
	"galgo/internal/api/adminapi"
	"galgo/internal/backend"
)

// WatchTransfers adds the progress of the checkpoint transfers to this node.
func (m *Metrics) WatchTransfers(read func() backend.TransferStatus) {
	m.watch(&source{name: "transfers", read: func(s *samples) {
		t := read()
		s.add(transferPartitions, float64(t.Partitions))
		s.add(transferNoSpace, float64(t.NoSpace))
		s.add(transferBytes, float64(t.Total))
		s.add(transferDone, float64(t.Done))
		s.add(transferLeft, float64(t.Left))
		s.add(transferSeconds, float64(t.Seconds))
		s.add(transferLimit, float64(t.Limit))
	}})
}

// WatchMoves adds the totals of the moves of replicas in the cluster, unless read returns nil.
func (m *Metrics) WatchMoves(read func() *adminapi.MoveList) {
	m.watch(&source{name: "moves", read: func(s *samples) {
		if l := read(); l != nil {
			s.add(underReplicated, float64(l.UnderReplicated))
			s.add(moves, float64(l.Total))
			s.add(movesStalled, float64(l.Stalled))
			s.add(movesLeft, float64(l.BytesLeft))
			s.add(movesPaused, oneIf(l.Paused))
		}
	}})
}
