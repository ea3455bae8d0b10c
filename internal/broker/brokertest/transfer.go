package brokertest

import "galgo/internal/backend"

// Transfers implements backend.Backend.
func (n *Node) Transfers() backend.TransferStatus { return backend.TransferStatus{} }

// SetTransferRate implements backend.Backend.
func (n *Node) SetTransferRate(uint64) {}
