package metadata

import (
	"encoding/binary"

	"galgo"
	"galgo/internal/metadata/stored"
)

type (
	// topicKey is stream<<topicBits | topic: topics in the order (stream, id).
	topicKey uint64
	// partitionKey is topicKey<<20 | partition.
	partitionKey uint64
	// groupKey is the topicKey and the consumer group, big endian. They do not fit into 64 bits.
	groupKey string
	// tokenKey is the user, big endian, and the name: tokens in the order (user, name).
	tokenKey string
)

func keyOfTopic(stream, topic uint32) topicKey {
	return topicKey(stream)<<topicBits | topicKey(topic)
}

func (k topicKey) topic() uint32 { return uint32(k & (1<<topicBits - 1)) }

// topicsOf returns the key range of a stream's topics.
func topicsOf(stream uint32) (from, to topicKey) {
	return keyOfTopic(stream, 0), keyOfTopic(stream+1, 0)
}

func (k topicKey) partition(id uint32) partitionKey {
	return partitionKey(k)<<partitionBits | partitionKey(id)
}

// partitions returns the key range of a topic's partitions.
func (k topicKey) partitions() (from, to partitionKey) { return k.partition(0), (k + 1).partition(0) }

const groupKeySize = 8 + 4

func (k topicKey) group(id uint32) groupKey {
	var b [groupKeySize]byte
	binary.BigEndian.PutUint64(b[:], uint64(k))
	binary.BigEndian.PutUint32(b[8:], id)
	return groupKey(b[:])
}

// afterGroupKeys is above every groupKey.
const afterGroupKeys = "\xff"

// groups returns the key range of a topic's consumer groups.
func (k topicKey) groups() (from, to groupKey) { return k.group(0), (k + 1).group(0) }

// topicName is the key of a topic's name, unique in its stream.
func topicName(stream uint32, name string) string {
	return string(binary.BigEndian.AppendUint32(make([]byte, 0, 4), stream)) + name
}

// groupName is the key of a consumer group's name, unique in its topic.
func groupName(topic topicKey, name string) string {
	return string(binary.BigEndian.AppendUint64(make([]byte, 0, 8), uint64(topic))) + name
}

func keyOfToken(user uint32, name string) tokenKey {
	return tokenKey(binary.BigEndian.AppendUint32(nil, user)) + tokenKey(name)
}

// tokensOf returns the key range of a user's tokens.
func tokensOf(user uint32) (from, to tokenKey) {
	return keyOfToken(user, ""), keyOfToken(user+1, "")
}

// expiryKey orders tokens by when they expire.
func expiryKey(t *Token) string {
	return string(binary.BigEndian.AppendUint64(nil, t.ExpiresAt)) + string(t.key())
}

// resolve returns the numeric id for an identifier.
func resolve(id galgo.Identifier, byName func() (uint32, bool)) (uint32, bool) {
	if id.Kind == galgo.IdentifierNamed {
		return byName()
	}
	return id.ID, id.Kind == galgo.IdentifierNumeric
}

// subscriptionKey groups subscriptions by name, and orders them by topic. The first byte after the
// name is 0.
func subscriptionKey(g *ConsumerGroup) string {
	return string(binary.BigEndian.AppendUint64(stored.AppendName(nil, g.Name), uint64(keyOfTopic(g.Stream, g.Topic))))
}

// membershipKey orders memberships by client, then group.
func membershipKey(id galgo.ClientID, g groupKey) string {
	return string(id[:]) + string(g)
}

// expiryOf returns the time in an expiryKey.
func expiryOf(key string) uint64 { return binary.BigEndian.Uint64([]byte(key[:8])) }
