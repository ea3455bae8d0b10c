package fetch

import (
	"strconv"

	"galgo"
	"galgo/internal/message/record"
)

// MayHideKey reports whether the sender of a message may have chosen its partition by a key that is not stored, provided that its
// topic has schema.TopicConfigs.MayHideKeys. That is asked apart, because the topic may get it while its messages are read.
func MayHideKey(key []byte, id galgo.MessageID) bool { return key == nil && record.MayHideKey(id) }

const (
	// HeaderCopiedFrom is on the copy of each dead letter, and has the partition of the original.
	HeaderCopiedFrom = "__dlq.errors.partition"
	// HeaderHashedFor is on a copy that may hide a key. That key has the copy's partition in a topic whose number of partitions
	// divides the header's.
	HeaderHashedFor = "__dlq.errors.partition.count"
)

// HashedFor parses HeaderHashedFor. Without a number, a copy is sure to be in its place only in a topic with one partition.
func HashedFor(value []byte) uint32 {
	count, err := strconv.ParseUint(string(value), 10, 32)
	if err != nil || count == 0 {
		return 1
	}
	return uint32(count)
}

// IsStrayCopy reports whether a message that may hide a key is the copy of a dead letter, and may be outside the partition of that key.
func IsStrayCopy(r *record.Record, partitions uint32) bool {
	return r.LastHeader(HeaderCopiedFrom) != nil && HashedFor(r.LastHeader(HeaderHashedFor))%partitions != 0
}
