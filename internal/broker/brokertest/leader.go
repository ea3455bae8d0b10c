package brokertest

import "galgo/internal/vsr/membership"

// MetadataLeader implements backend.Backend.
func (n *Node) MetadataLeader() (membership.NodeID, bool) { return 0, true }
