package record

// Iggy's SDKs hash a key and do not send it, so in a topic that they send to, a message without a key may have had one. galgo's
// own senders say that theirs had none, by a mark in the ids that they make, so that these jobs neither run alone there nor
// keep the topic from another hash. It lies where the id of a Kafka record has idMark.
const ownMark = "galg"

// OwnID returns an id with 96 of the given random bits, for a message that is stored with its key if it has one.
func OwnID(low, high uint64) (id [16]byte) {
	le.PutUint64(id[:8], low)
	le.PutUint64(id[8:], high)
	copy(id[atIDMark:], ownMark)
	return id
}

// MayHideKey reports whether the sender of a message with this id may have chosen its partition by a key that is not stored.
func MayHideKey(id [16]byte) bool {
	return string(id[atIDMark:atIDSeed]) != ownMark && !IsGeneratedID(id)
}
