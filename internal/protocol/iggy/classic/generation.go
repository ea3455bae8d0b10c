package classic

import (
	"strconv"

	"galgo"
)

// Generation says which layouts a client knows.
type Generation uint8

// The generations. Each differs from the next in what stands beside it.
const (
	// G5 counts the ids of streams, topics, partitions, groups and users from 1. Its requests
	// that create something carry a wanted id, and those that name a partition have no flag
	// before it.
	G5 Generation = 5
	// G6 has messages with a shorter header, and user headers whose keys are all text.
	G6 Generation = 6
	// G7 is the present one.
	G7 Generation = 7
)

// String is the letter g and the number.
func (g Generation) String() string { return "g" + strconv.Itoa(int(g)) }

// Galgo counts ids from 0. For G5 they are one higher on the wire. The sums may wrap around:
// 0, which such a client does not use, becomes an id that nothing has, and a connection
// without a user (the highest number) gets user 0, as it should.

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
