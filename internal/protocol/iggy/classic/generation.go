package classic

import (
	"strconv"

	"galgo"
)

// Generation says which version of the wire layouts a client knows.
type Generation uint8

// The generations. Each comment lists the differences from the next generation.
const (
	// G5 numbers streams, topics, partitions, groups and users from 1. Its create requests carry a
	// requested id, and its partition fields have no presence flag.
	G5 Generation = 5
	// G6 has messages with a shorter header, and user headers whose keys are all text.
	G6 Generation = 6
	// G7 is the newest.
	G7 Generation = 7
)

// String returns the letter g followed by the generation's number.
func (g Generation) String() string { return "g" + strconv.Itoa(int(g)) }

// galgo numbers ids from 0, so G5 sees them one higher. The arithmetic wraps on purpose: 0, which a
// G5 client never uses, becomes an id that does not exist, and wire.UserIDNone becomes user 0, as
// G5 expects.

func (g Generation) idIn(id uint32) uint32 {
	if g == G5 {
		return id - 1
	}
	return id
}

func (g Generation) idOut(id uint32) uint32 {
	if g == G5 {
		return id + 1
	}
	return id
}

// permissionsIn changes the ids in p, which belongs to the caller.
func (g Generation) permissionsIn(p galgo.Permissions) { renumber(p, g.idIn) }

// permissionsOut returns p with the ids that the client is to see.
func (g Generation) permissionsOut(p galgo.Permissions) galgo.Permissions {
	if g == G5 {
		p = p.Clone()
		renumber(p, g.idOut)
	}
	return p
}

func renumber(p galgo.Permissions, id func(uint32) uint32) {
	for i := range p.Streams {
		s := &p.Streams[i]
		s.StreamID = id(s.StreamID)
		for j := range s.Topics {
			s.Topics[j].TopicID = id(s.Topics[j].TopicID)
		}
	}
}
