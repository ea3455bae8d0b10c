package metadata

import "galgo/internal/metadata/cow"

// Edit is a value of the state before and after an op. Before is nil if the op added the value, and After is nil if it
// removed it. Ids are reused, so the two may be different objects with the same id.
type Edit[T any] = cow.Edit[T]

// Diff lists the values that an op has replaced, in the order of their keys. Values that existed only during the op are
// left out, and so are consumer groups of which only the Subscription has changed.
type Diff struct {
	Streams []Edit[Stream]
	Topics  []Edit[Topic]
	Groups  []Edit[ConsumerGroup]
	Users   []Edit[User]
	Tokens  []Edit[Token]
	Clients []Edit[Client]
	// State is the state after the op. Unlike other views it is no copy, which would make the next op copy all that it
	// changes. So it is valid only until then.
	State *View
}

// ApplyWithDiff is Apply, and also reports what the op has changed. The tables note their writes, so no operation needs
// code for this, and the cost depends only on the number of writes.
func (m *Machine) ApplyWithDiff(in Input) (Output, Diff) {
	s := &m.s
	streams, topics, groups := cow.Track(&s.catalog.streams), cow.Track(&s.catalog.topics), cow.Track(&s.groups.records)
	users, tokens, clients := cow.Track(&s.users.records), cow.Track(&s.users.tokens), cow.Track(&s.clients.records)
	out := m.Apply(in)
	return out, Diff{streams(), topics(), groups(), users(), tokens(), clients(), viewOf(*s)}
}
