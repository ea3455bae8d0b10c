package source

import (
	"context"
	"fmt"
)

// DescribeAs is Cluster.Describe for a source that must still have its cluster id.
func DescribeAs(ctx context.Context, c Cluster, clusterID string, known []string) (Description, error) {
	d, err := c.Describe(ctx, known)
	if err == nil && d.ClusterID != clusterID {
		return Description{}, fmt.Errorf("the brokers belong to the cluster %.100q, and the mirror follows %q; correct them with galgo mirror update --from, "+
			"or use galgo mirror promote --lost if that cluster is gone", d.ClusterID, clusterID)
	}
	return d, err
}
