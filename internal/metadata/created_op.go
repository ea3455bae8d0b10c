package metadata

import (
	"math"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// streamItself stands for the topic id in the snapshot entry of a stream's CreatedOp.
const streamItself = math.MaxUint32

// createdOp returns the CreatedOp of a stream or topic that the current op creates. Snapshots below Level3 have no place
// for it, and a replica that replays the log must reach the same state as one that loads a snapshot.
func (s *state) createdOp() uint64 {
	if s.level < schema.Level3 {
		return 0
	}
	return s.applied
}

// createdOpSize is the number of bytes that a CreatedOp takes in a snapshot.
func createdOpSize(op uint64) int {
	if op == 0 {
		return 0
	}
	return 4 + 4 + 8
}

// encodeCreatedOps returns the end of a snapshot of version 4. It is empty if the state needs no such version.
func (s *state) encodeCreatedOps() (b []byte) {
	add := func(stream, topic uint32, op uint64) {
		if op != 0 {
			b = le.AppendUint64(le.AppendUint32(le.AppendUint32(b, stream), topic), op)
		}
	}
	cow.Each(s.catalog.streams, func(_ uint32, stream *Stream) bool {
		for t := range s.catalog.Topics(stream) {
			add(stream.ID, t.ID, t.CreatedOp)
		}
		add(stream.ID, streamItself, stream.CreatedOp)
		return true
	})
	return b
}

// decodeCreatedOps reads one entry or more, up to the end of the input.
func (s *state) decodeCreatedOps(r *stored.Reader) {
	var before uint64
	for first := true; r.Err() == nil && (first || r.Left() > 0); first = false {
		stream, topic, op := r.Uint32(), r.Uint32(), r.Uint64()
		position := uint64(stream)<<32 | uint64(topic)
		switch {
		case !first && position <= before:
			r.Fail(stored.ErrCorrupt, "the creating op of stream %d, topic %d is out of order", stream, topic)
		case op == 0 || op > s.applied:
			r.Fail(stored.ErrCorrupt, "stream %d, topic %d was created at op %d; the last applied op is %d", stream, topic, op, s.applied)
		case !s.catalog.setCreatedOp(stream, topic, op):
			r.Fail(stored.ErrCorrupt, "stream %d, topic %d has a creating op, but does not exist", stream, topic)
		}
		before = position
	}
}

func (c *catalog) setCreatedOp(streamID, topicID uint32, op uint64) (found bool) {
	stream, found := cow.Get(c.streams, streamID)
	if found && topicID == streamItself {
		changed := *stream
		changed.CreatedOp = op
		c.putStream(&changed)
		return true
	}
	if !found || topicID >= 1<<topicBits {
		return false
	}
	topic, found := cow.Get(c.topics, keyOfTopic(streamID, topicID))
	if found {
		changed := *topic
		changed.CreatedOp = op
		c.putTopic(&changed)
	}
	return found
}
