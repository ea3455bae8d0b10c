package metadata

import (
	"cmp"
	"slices"
)

// Edit is a value of the state before and after an op. Before is nil if the op added the value, and After is nil if it
// removed it. Ids are reused, so the two may be different objects with the same id.
type Edit[T any] struct{ Before, After *T }

// Diff lists the values that an op has replaced, in the order of their keys. Values that existed only during the op are
// left out.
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
	streams, topics, groups := track(&s.catalog.streams), track(&s.catalog.topics), track(&s.groups.table)
	users, tokens, clients := track(&s.users.table), track(&s.users.tokens), track(&s.clients.table)
	out := m.Apply(in)
	return out, Diff{streams(), topics(), groups(), users(), tokens(), clients(), viewOf(*s)}
}

// write is a change of a table, with the value that it replaced.
type write[K cmp.Ordered, V record] struct {
	key K
	old V
}

func (t *table[K, V]) noteWrite(key K, old V) {
	if t.writes != nil {
		*t.writes = append(*t.writes, write[K, V]{key, old})
	}
}

// track makes a table note its writes until the returned function is called, which returns their net effect.
func track[K cmp.Ordered, T any, V interface {
	*T
	record
}](t *table[K, V]) func() []Edit[T] {
	var writes []write[K, V]
	t.writes = &writes
	return func() (edits []Edit[T]) {
		t.writes = nil
		slices.SortStableFunc(writes, func(a, b write[K, V]) int { return cmp.Compare(a.key, b.key) })
		for _, first := range slices.CompactFunc(writes, func(a, b write[K, V]) bool { return a.key == b.key }) {
			if now, _ := t.get(first.key); now != first.old {
				edits = append(edits, Edit[T]{first.old, now})
			}
		}
		return edits
	}
}
