package cli

import (
	"context"
	"fmt"

	"galgo/client"
	"galgo/internal/cli/escape"
)

// queryLevel fetches a node's feature level.
func queryLevel(ctx context.Context, c *client.Client, a *nodeStatus) error {
	level, err := c.Level(ctx)
	if err != nil {
		return fmt.Errorf("get feature level: %w", err)
	}
	a.Level = &level
	return nil
}

// levelLines describes the cluster's feature level, and names the nodes that keep it from being
// raised. With brief it says nothing of a level that is current.
func levelLines(statuses []nodeStatus, brief bool) (lines []string) {
	var cluster client.ClusterLevel
	for i := range statuses {
		if l := statuses[i].Level; l != nil {
			cluster.Level, cluster.Known = max(cluster.Level, l.Level), max(cluster.Known, l.Known)
			cluster.ClusterID = max(cluster.ClusterID, l.ClusterID)
		}
	}
	if cluster.Known == 0 || brief && cluster.Level == cluster.Known {
		return nil
	}
	first := fmt.Sprintf("level %d of %d", cluster.Level, cluster.Known)
	if cluster.ClusterID != "" {
		first += ", cluster id " + escape.Text(cluster.ClusterID)
	}
	lines = []string{first}
	if cluster.Level == cluster.Known {
		return lines
	}
	for i := range statuses {
		reason := statuses[i].blocksLevel(cluster.Level)
		if reason != "" {
			lines = append(lines, fmt.Sprintf("%s keeps the level from being raised: %s", escape.Text(statuses[i].Name), reason))
		}
	}
	if len(lines) == 1 {
		lines = append(lines, "all nodes allow the upgrade: galgo cluster upgrade raises the level, and ends the way back to the previous release")
	}
	return lines
}

func (a *nodeStatus) blocksLevel(level int) string {
	switch {
	case a.Level == nil:
		return "it does not respond"
	case a.Level.Known <= level:
		return "it still runs the previous release"
	case a.Level.Allowed <= level:
		return fmt.Sprintf("its cluster.level_max is %d", a.Level.Allowed)
	}
	return ""
}
