package cli

import (
	"fmt"
	"hash/maphash"
)

// mergedKeys has the last message of each key, by a hash of the key. An export has one partition after the other. If a key
// was in two of them, an import into one could let compaction keep an old value, or an old tombstone.
type mergedKeys map[uint64]keyPlace

type keyPlace struct {
	partition uint32
	time      uint64
}

var keySeed = maphash.MakeSeed()

func (k mergedKeys) check(m inputMessage) error {
	if k == nil || m.Key == nil || !m.HasPartition || !m.HasTime {
		return nil
	}
	key := maphash.Bytes(keySeed, m.Key)
	if last, ok := k[key]; ok && last.partition != m.Partition && m.Timestamp < last.time {
		return fmt.Errorf("line %d: its key has a newer message in partition %d, which it would replace; sort the messages by sent_at, or leave out --by-key", m.number, last.partition)
	}
	k[key] = keyPlace{m.Partition, m.Timestamp}
	return nil
}
