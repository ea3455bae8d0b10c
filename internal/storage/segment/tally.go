package segment

// Tally is what a store knows without I/O of the number of messages in a range of offsets.
type Tally struct {
	Certain uint64 // messages outside of Unsure
	Unsure  Ranges // parts of rewritten segments, in which only a read finds the offsets that have a message
	Most    uint64 // messages in Unsure
}

func (l segmentList) tally(from, to uint64, hidden Ranges) *Tally {
	t := new(Tally)
	for i := l.find(target{value: from}); from < to && i < len(l) && l[i].base < to; i++ {
		s := l[i]
		part := Range{max(from, s.base), min(to, s.next())}
		offsets := part.To - part.From - hidden.count(part.From, part.To)
		if most := min(offsets, s.messages()); s.removed == 0 || most == 0 || offsets == s.next()-s.base {
			t.Certain += most
		} else {
			t.Unsure, t.Most = append(t.Unsure, part), t.Most+most
		}
	}
	return t
}

// Tally counts the messages between two offsets, except those at hidden ones.
func (st *Store) Tally(from, to uint64, hidden Ranges) *Tally {
	return st.segments.tally(from, to, hidden)
}
