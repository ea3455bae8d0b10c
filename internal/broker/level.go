package broker

import (
	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Levels decides which operations a node may propose.
//
// From schema.Level3 on the metadata decides alone. Before that it records no level, and a cluster
// may have nodes of Level1 and Level2, which are told apart by their handshakes.
type Levels struct {
	// Recorded is the level of the metadata.
	Recorded schema.Level
	// Lowest is the lowest level that a node had at its last handshake with this one.
	Lowest schema.Level
	// Unknown says that some node has had no handshake with this one since its start.
	Unknown bool
}

// Current is the level at which the cluster works.
func (l Levels) Current() schema.Level {
	if l.Recorded >= schema.Level3 {
		return l.Recorded
	}
	return min(l.Recorded, l.Lowest)
}

// Supports reports whether the operations of a level may be proposed. A node whose level is unknown
// does not count, since clients must be served while it is down.
func (l Levels) Supports(level schema.Level) bool { return l.Current() >= level }

// Confirms is Supports for operations that can wait until the level of every node is known.
func (l Levels) Confirms(level schema.Level) bool {
	return l.Supports(level) && (l.Recorded >= schema.Level3 || !l.Unknown)
}

// Level is the level that the metadata of this node records.
func (c *Conn) Level() schema.Level { return c.broker.backend.View().Level() }

// LevelStatus is the level of the cluster as one node sees it. All protocols report it as JSON.
type LevelStatus struct {
	Level     schema.Level `json:"level"`
	Known     schema.Level `json:"highest_known"`
	Allowed   schema.Level `json:"highest_allowed"`
	ClusterID string       `json:"cluster_id,omitempty"`
}

// LevelStatus is reported also by a node that reaches no other.
func (c *Conn) LevelStatus(s *Session) (LevelStatus, galgo.Code) {
	view := c.broker.backend.View()
	if !view.Allows(s.Actor, metadata.RuleServerInfo, 0, 0) {
		return LevelStatus{}, galgo.CodeUnauthorized
	}
	roster := c.Cluster()
	return LevelStatus{
		Level: roster.Levels.Current(), Known: schema.LevelMax, Allowed: roster.Nodes[roster.Self].Level, ClusterID: view.ClusterID().String(),
	}, galgo.CodeOK
}
