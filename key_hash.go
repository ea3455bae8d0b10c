package galgo

import "strings"

// KeyHash says how a topic maps keys to partitions. It is set with [OptionKeyHash].
type KeyHash uint8

// The hashes of keys.
const (
	KeyHashIggy  KeyHash = 0 // XXH32, as Iggy's SDKs; the default
	KeyHashKafka KeyHash = 1 // murmur2, as Kafka's Java client
)

// String returns the value of OptionKeyHash that chooses the hash.
func (h KeyHash) String() string {
	if h == KeyHashKafka {
		return "kafka"
	}
	return "iggy"
}

// ParseKeyHash returns the hash that has this name, in any case.
func ParseKeyHash(name string) (_ KeyHash, ok bool) {
	for _, h := range [...]KeyHash{KeyHashIggy, KeyHashKafka} {
		if strings.EqualFold(name, h.String()) {
			return h, true
		}
	}
	return 0, false
}

// Partition returns the partition of a key among count partitions; count must not be 0.
func (h KeyHash) Partition(key []byte, count uint32) uint32 {
	if h == KeyHashKafka {
		return murmur2(key) &^ (1 << 31) % count // Kafka clears the sign bit, and does not take the absolute value.
	}
	return KeyPartition(key, count)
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
