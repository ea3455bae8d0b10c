package schema

// CommitTextMax limits the metadata string of a committed offset, in bytes.
const CommitTextMax = 4096

// CommittedOffset is a group's position in a partition, with the leader epoch and the metadata
// string that Kafka clients commit with it.
type CommittedOffset struct {
	Partition uint32
	Next      int64 // the offset to read next; Kafka's clients may commit any number
	Epoch     int32
	Text      string
}
