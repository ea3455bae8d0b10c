package backend

import "galgo/internal/metadata/schema"

// Levels is the feature gate: it decides which operations a node may propose.
//
// From feature level schema.Level3 on, only the level stored in the metadata counts. Below Level3 the metadata stores
// no level, and a cluster may have nodes of Level1 and Level2, which are distinguished by their handshakes.
type Levels struct {
	// Recorded is the feature level according to the metadata.
	Recorded schema.Level
	// Lowest is the lowest feature level that any node had at its last handshake with this node.
	Lowest schema.Level
	// Unknown is set if some node has had no handshake with this node since this node started.
	Unknown bool
}

// Current returns the cluster's effective feature level.
func (l Levels) Current() schema.Level {
	if l.Recorded >= schema.Level3 {
		return l.Recorded
	}
	return min(l.Recorded, l.Lowest)
}

// Supports reports whether the operations of a feature level may be proposed. A node whose level is unknown does not
// count, since clients must be served while it is down.
func (l Levels) Supports(level schema.Level) bool { return l.Current() >= level }

// Confirms is Supports for operations that can wait until the level of every node is known.
func (l Levels) Confirms(level schema.Level) bool {
	return l.Supports(level) && (l.Recorded >= schema.Level3 || !l.Unknown)
}
