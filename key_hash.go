package galgo

import (
	"hash/crc32"
	"strings"
)

// KeyHash says how a topic maps keys to partitions. It is set with [OptionKeyHash].
type KeyHash uint8

// The hashes of keys.
const (
	KeyHashIggy       KeyHash = 0 // XXH32, as Iggy's SDKs; the default of the topics that those create
	KeyHashKafka      KeyHash = 1 // murmur2, as Kafka's Java client, KafkaJS and franz-go
	KeyHashLibrdkafka KeyHash = 2 // CRC-32, as librdkafka and the clients that wrap it, such as confluent-kafka
	// KeyHashCustom declares that the producers have a partitioner of their own. The server then checks no key, and a send
	// with a key must name its partition.
	KeyHashCustom KeyHash = 3
)

var keyHashNames = [...]string{"iggy", "kafka", "librdkafka", "custom"}

// String returns the value of OptionKeyHash that chooses the hash.
func (h KeyHash) String() string {
	if int(h) >= len(keyHashNames) {
		return "unknown"
	}
	return keyHashNames[h]
}

// ParseKeyHash returns the hash that has this name, in any case.
func ParseKeyHash(name string) (_ KeyHash, ok bool) {
	for h, known := range keyHashNames {
		if strings.EqualFold(name, known) {
			return KeyHash(h), true
		}
	}
	return 0, false
}

// Partition returns the partition of a key among count partitions; count must not be 0. For [KeyHashCustom] it is only a
// guess, that of Kafka's hash.
func (h KeyHash) Partition(key []byte, count uint32) uint32 {
	switch h {
	case KeyHashIggy:
		return KeyPartition(key, count)
	case KeyHashLibrdkafka:
		return crc32.ChecksumIEEE(key) % count
	}
	return murmur2(key) &^ (1 << 31) % count // Kafka clears the sign bit, and does not take the absolute value.
}

// CheckPlaces returns an [Error] with [CodeKeyMisplaced] if galgo cannot know the partition of a key among count partitions.
func (h KeyHash) CheckPlaces(count uint32) error {
	if h == KeyHashCustom && count > 1 {
		return Errorf(CodeKeyMisplaced, "the topic has key_hash=custom, so only its own producers know the partition of a key; name the partition")
	}
	return nil
}

// murmur2 is the 32-bit MurmurHash2 with the seed that Kafka uses.
func murmur2(b []byte) uint32 {
	const seed, multiplier = 0x9747b28c, 0x5bd1e995
	h := seed ^ uint32(len(b))
	for ; len(b) >= 4; b = b[4:] {
		word := le.Uint32(b) * multiplier
		h = h*multiplier ^ (word^word>>24)*multiplier
	}
	if len(b) > 0 {
		var rest [4]byte
		copy(rest[:], b)
		h = (h ^ le.Uint32(rest[:])) * multiplier
	}
	h = (h ^ h>>13) * multiplier
	return h ^ h>>15
}
