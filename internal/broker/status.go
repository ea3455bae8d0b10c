package broker

import (
	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// View returns the metadata of this node. It checks no permission.
func (c *Conn) View() *metadata.View { return c.broker.backend.View() }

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
