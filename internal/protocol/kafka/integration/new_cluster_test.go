package integration

import (
	"testing"

	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/storage/disk/memdisk"
)

func withDefaults(c *config.Config) {
	c.Schemas.Address, c.Limits.LoginSlowdown = config.Default().Schemas.Address, false
}

func TestANewNodeIsReadyForKafkasApplications(t *testing.T) {
	t.Parallel()
	d := memdisk.New(memdisk.Options{})
	for range 2 { // The second start reads a checkpoint.
		n := kafkatest.StartOn(t, d, withDefaults)
		wantAccepted(t, n, "iggy", "iggy", "PLAIN 256 512")
		n.Do("GET /v1/cluster", "").Want(200, `"galgo-node"`)
		registry := *n.Node
		registry.URL = "http://" + n.Node.Node.Bound().Schemas
		registry.Do("GET /subjects", "").Want(200)
		registry.With("").Do("GET /subjects", "").Want(401)
		n.Stop()
	}
}

// At most one of the three gets the registry's port.
func TestNodesOfANewClusterStartOnOneHost(t *testing.T) {
	t.Parallel()
	for _, n := range kafkatest.StartCluster(t, withDefaults) {
		n.Do("GET /v1/cluster", "").Want(200, `"galgo-cluster"`)
		wantAccepted(t, n, "iggy", "iggy", "PLAIN 256 512")
	}
}
