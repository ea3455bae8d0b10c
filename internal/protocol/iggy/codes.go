package iggy

import "galgo"

// Stable releases of clients know more codes than the builds before them. When an offset is read or deleted,
// they are told which thing does not exist; older clients are told that nothing is stored, or get one code for
// all. The code for a partition without room for another offset differs too.

func isGroupMissing(code galgo.Code) bool {
	return code == galgo.CodeConsumerGroupIDNotFound || code == galgo.CodeConsumerGroupNameNotFound
}

// missingAtStore is what every client is told.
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

// missingAtGet is CodeOK for a client that is answered as if nothing were stored.
func (c *conn) missingAtGet(code galgo.Code) galgo.Code {
	if c.stable {
		return code
	}
	return galgo.CodeOK
}

// refusedOffset is the code of the node, as the client knows it.
func refusedOffset(code galgo.Code, stable bool) galgo.Code {
	if code == galgo.CodeTooManyConsumerOffsets && !stable {
		return galgo.CodeCannotOpenConsumerOffsetsFile
	}
	return code
}

// missingPlace is the one code that clients know for a stream, topic or partition that does not exist where something
// is to be written.
func missingPlace(code galgo.Code) galgo.Code {
	if isPlaceMissing(code) {
		return galgo.CodeResourceNotFound
	}
	return code
}

func isPlaceMissing(code galgo.Code) bool {
	switch code {
	case galgo.CodeStreamIDNotFound, galgo.CodeStreamNameNotFound, galgo.CodeTopicIDNotFound, galgo.CodeTopicNameNotFound, galgo.CodePartitionNotFound:
		return true
	}
	return false
}
