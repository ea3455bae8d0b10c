package galgo

// KeyMax is the maximum length of a message key in bytes; the minimum is 1.
const KeyMax = 255

// PartitioningKind says who picks the partition of a batch.
type PartitioningKind uint8

// The kinds of partitioning.
const (
	PartitioningBalanced  PartitioningKind = 1 // the server, round-robin
	PartitioningPartition PartitioningKind = 2 // the caller
	PartitioningKey       PartitioningKind = 3 // the hash of a key
)

// Partitioning picks the partition of a batch.
type Partitioning struct {
	Kind        PartitioningKind
	PartitionID uint32 // of PartitioningPartition
	Key         []byte // of PartitioningKey, 1..255 bytes
}

// Balanced lets the server pick partitions round-robin.
func Balanced() Partitioning { return Partitioning{Kind: PartitioningBalanced} }

// ToPartition picks the partition numbered id.
func ToPartition(id uint32) Partitioning {
	return Partitioning{Kind: PartitioningPartition, PartitionID: id}
}

// ByKey picks the partition by the hash of key. Messages with the same key go to the same
// partition, as long as the number of partitions does not change. A message without a key of its own is stored
// with this one, unless the topic has [KeyHashIggy] and is neither compacted nor has an ordered queue.
func ByKey(key []byte) Partitioning { return Partitioning{Kind: PartitioningKey, Key: key} }

// KeyPartition is the partition of a key among count partitions, in a topic with
// [KeyHashIggy]; count must not be 0.
func KeyPartition(key []byte, count uint32) uint32 { return HashKey(key) % count }

// MessageID is an id that the producer gives a message. The server does not use it.
type MessageID [16]byte

// Message is a message to send, or one that was polled. The slices of a polled message alias the
// buffer of the poll's response.
type Message struct {
	ID          MessageID
	Payload     []byte
	UserHeaders []byte // encoded by client.EncodeHeaders, or empty
	Timestamp   uint64 // µs, by the producer's clock

	// The remaining fields are set only in polled messages.
	Offset          uint64
	ServerTimestamp uint64 // µs, the same for a whole batch
	Checksum        uint64 // XXH3-64 of the message's frame after this checksum
}
