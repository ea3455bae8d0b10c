package config

import "errors"

const autoReplicas = "auto"

func checkMinReplicas(text string) error {
	if n, err := parseInt(text); isWord(text, autoReplicas) || err == nil && (n == 1 || n == 3 || n == 5) {
		return nil
	}
	return errors.New("want auto, 1, 3 or 5")
}

// ReplicasFloor returns cluster.min_replicas, or 0 for auto. A cluster.default_replication_factor that three replicas
// would not meet raises it.
func (c Cluster) ReplicasFloor() int {
	if factor, err := parseInt(c.ReplicationFactor); err == nil && factor > 3 {
		return 5
	}
	if floor, err := parseInt(c.MinReplicas); err == nil {
		return floor
	}
	return 0
}
