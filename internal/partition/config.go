package partition

import (
	"cmp"
	"fmt"

	"galgo/internal/storage/segment"
)

// Limits of a partition.
const (
	// ConsumersMax bounds the stored offsets of single consumers and consumer groups together.
	ConsumersMax = 1 << 16
	// ProducersMax bounds the producers in the deduplication table.
	ProducersMax = 1 << 12
	// ProducerRingMax bounds the request numbers that the table keeps for one producer.
	ProducerRingMax = 1 << 10
	// SegmentsMax bounds the segments in a checkpoint.
	SegmentsMax = 1 << 20
	// SegmentsAdmitted is the number at which a partition takes no messages. It leaves room for the ops in flight.
	SegmentsAdmitted = SegmentsMax / 16 * 15
)

// Defaults for the settings that are zero in a Config.
const (
	defaultProducers    = 1024
	defaultProducerRing = 64
)

// Config holds the settings of a partition's store and the sizes of its tables. The sizes affect the replicated state,
// so they must be equal on all replicas and must never change for a group.
type Config struct {
	segment.Config
	Incarnation uint64 // metadata revision that created the partition

	Consumers    int // number of stored offsets, 1..ConsumersMax; 0 means ConsumersMax
	Producers    int // number of producers in the deduplication table, 1..ProducersMax; 0 means 1024
	ProducerRing int // request numbers kept for each producer, 1..ProducerRingMax; 0 means 64
}

// withDefaults fills in the default sizes of the tables and validates them.
func (c Config) withDefaults() (Config, error) {
	c.Consumers = cmp.Or(c.Consumers, ConsumersMax)
	c.Producers = cmp.Or(c.Producers, defaultProducers)
	c.ProducerRing = cmp.Or(c.ProducerRing, defaultProducerRing)
	return c, c.validate()
}

func (c *Config) validate() error {
	switch {
	case c.Consumers < 1 || c.Consumers > ConsumersMax:
		return fmt.Errorf("partition: group %d: %d consumers, want 1..%d", c.Group, c.Consumers, ConsumersMax)
	case c.Producers < 1 || c.Producers > ProducersMax:
		return fmt.Errorf("partition: group %d: %d producers, want 1..%d", c.Group, c.Producers, ProducersMax)
	case c.ProducerRing < 1 || c.ProducerRing > ProducerRingMax:
		return fmt.Errorf("partition: group %d: %d request numbers per producer, want 1..%d", c.Group, c.ProducerRing, ProducerRingMax)
	}
	return nil
}
