package iggy

import "galgo"

// Stable client releases know more error codes than earlier builds. When an offset is read or
// deleted, stable clients learn which resource is missing; older clients get "nothing stored" or
// one generic code. The code for too many consumer offsets in a partition differs too.

func isGroupMissing(code galgo.Code) bool {
	return code == galgo.CodeConsumerGroupIDNotFound || code == galgo.CodeConsumerGroupNameNotFound
}

// knows reports whether the protocol of the connection has the kind of a consumer.
func (c *conn) knows(consumer galgo.Consumer) bool {
	return c.v012 || consumer.Kind != galgo.ConsumerExternal
}

// missingAtStore translates the code of a failed offset store, for all clients before protocol 0.12.
func missingAtStore(code galgo.Code) galgo.Code {
	if isGroupMissing(code) {
		return galgo.CodeResourceNotFound
	}
	return code
}

func (c *conn) missingAtDelete(code galgo.Code) galgo.Code {
	if c.stable {
		return code
	}
	return missingAtStore(code)
}

// missingAtGet returns CodeOK for an older client, which gets the response for "nothing stored".
func (c *conn) missingAtGet(code galgo.Code) galgo.Code {
	if c.stable {
		return code
	}
	return galgo.CodeOK
}

// refusedOffset translates the code of a failed offset write to one that the client knows.
func refusedOffset(code galgo.Code, stable bool) galgo.Code {
	if code == galgo.CodeTooManyConsumerOffsets && !stable {
		return galgo.CodeCannotOpenConsumerOffsetsFile
	}
	return code
}

// refusedAutoCommit is refusedOffset for a poll. An earlier client that keeps its own position gets its messages. One that
// relies on the stored offset would get the same ones for ever.
func refusedAutoCommit(code galgo.Code, from galgo.PollingStrategy, stable bool) galgo.Code {
	if code == galgo.CodeTooManyConsumerOffsets && !stable && from.Kind != galgo.PollNext {
		return galgo.CodeOK
	}
	return refusedOffset(code, stable)
}

// missingTarget translates a missing stream, topic or partition to the one code that clients expect
// from a write.
func missingTarget(code galgo.Code) galgo.Code {
	if isTargetMissing(code) {
		return galgo.CodeResourceNotFound
	}
	return code
}

func isTargetMissing(code galgo.Code) bool {
	switch code {
	case galgo.CodeStreamIDNotFound, galgo.CodeStreamNameNotFound, galgo.CodeTopicIDNotFound, galgo.CodeTopicNameNotFound, galgo.CodePartitionNotFound:
		return true
	}
	return false
}
