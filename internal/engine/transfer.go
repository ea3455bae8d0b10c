package engine

import "galgo/internal/backend"

// Transfers implements backend.Backend.
func (e *Engine) Transfers() backend.TransferStatus {
	s := e.transfers.Status()
	left, _ := s.TimeLeft()
	return backend.TransferStatus{
		Partitions: s.Partitions, NoSpace: s.NoSpace, Done: uint64(s.Done), Left: uint64(s.Left), Rate: s.Rate, Limit: s.Limit,
		Seconds: uint64(left.Seconds()), Total: s.Total,
	}
}

// SetTransferRate implements backend.Backend.
func (e *Engine) SetTransferRate(bytes uint64) { e.transfers.SetLimit(bytes) }
