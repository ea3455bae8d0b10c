package brokertest

import "galgo/internal/membership"

// MetadataLeader implements backend.Backend.
func (n *Node) MetadataLeader() (membership.NodeID, bool) { return 0, true }
