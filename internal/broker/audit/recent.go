package audit

import (
	"log/slog"
	"slices"
	"sync"
	"time"

	"galgo/internal/metadata"
)

// recentMax is how many refusals a node keeps in memory, and how many other records.
const recentMax = 1000

// Entry is a record in memory.
type Entry struct {
	Time   time.Time
	Number uint64      // counts the records since the start of the node
	Attrs  []slog.Attr // as in the log; shared, must not be changed

	who metadata.Actor
}

type recent struct {
	mu               sync.Mutex
	count            uint64
	changes, refused newest
}

func (r *recent) add(who metadata.Actor, at time.Time, attrs []slog.Attr, refusal bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	list := &r.changes
	if refusal {
		list = &r.refused
	}
	r.count++
	list.add(Entry{at, r.count, slices.Clone(attrs), who})
}

// newest holds up to recentMax entries. Once it is full, a user who has half of them displaces only its own. Any user can
// make records, with its own tokens, and could otherwise push out what all others have done.
type newest struct {
	entries []Entry // oldest first
	held    map[metadata.Actor]int
}

func (n *newest) add(e Entry) {
	if n.held == nil {
		n.held = map[metadata.Actor]int{}
	}
	if len(n.entries) == recentMax {
		at := 0
		if n.held[e.who] >= recentMax/2 {
			at = slices.IndexFunc(n.entries, func(old Entry) bool { return old.who == e.who })
		}
		n.remove(at)
	}
	n.entries = append(n.entries, e)
	n.held[e.who]++
}

func (n *newest) remove(at int) {
	who := n.entries[at].who
	if n.held[who]--; n.held[who] == 0 {
		delete(n.held, who)
	}
	copy(n.entries[1:], n.entries[:at]) // This moves nothing for the oldest entry.
	n.entries[0] = Entry{}
	n.entries = n.entries[1:]
}

// Recent returns the newest records, in no particular order. It includes those of all requests that have had their response.
func (l *Log) Recent() []Entry {
	l.Flush()
	l.recent.mu.Lock()
	defer l.recent.mu.Unlock()
	return slices.Concat(l.recent.changes.entries, l.recent.refused.entries)
}
