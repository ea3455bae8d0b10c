package schema

import "galgo"

// The Kafka configs as which the option local_retention is stored.
const (
	ConfigRemoteStorage       = "remote.storage.enable"
	ConfigLocalRetentionMs    = "local.retention.ms"
	ConfigLocalRetentionBytes = "local.retention.bytes"
)

// LocalRetention says how much of each partition the replicas keep on their disks, while those have room. A segment
// that either limit releases may be evicted.
type LocalRetention struct {
	Enabled bool
	Age     uint64 // µs, or galgo.Never
	Bytes   uint64 // the least that stays, or galgo.Never
}

// LocalRetention returns the value of the option local_retention.
func (k TopicConfigs) LocalRetention() LocalRetention {
	if k.Get(ConfigRemoteStorage) != "true" {
		return LocalRetention{Age: galgo.Never, Bytes: galgo.Never}
	}
	return LocalRetention{true, k.Scaled(ConfigLocalRetentionMs, 1000), k.Scaled(ConfigLocalRetentionBytes, 1)}
}
