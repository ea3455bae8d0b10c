package audit

import (
	"log/slog"
	"slices"
	"sync"
	"time"
)

// recentMax is how many refusals a node keeps in memory, and how many other records. They are kept apart, so that a user
// without permissions cannot push out the changes of others.
const recentMax = 1000

// Entry is a record in memory.
type Entry struct {
	Time   time.Time
	Number uint64      // counts the records since the start of the node
	Attrs  []slog.Attr // as in the log; shared, must not be changed
}

type recent struct {
	mu               sync.Mutex
	count            uint64
	changes, refused []Entry // oldest first
}

func (r *recent) add(at time.Time, attrs []slog.Attr, refusal bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	list := &r.changes
	if refusal {
		list = &r.refused
	}
	if len(*list) == recentMax {
		(*list)[0] = Entry{}
		*list = (*list)[1:]
	}
	r.count++
	*list = append(*list, Entry{at, r.count, slices.Clone(attrs)})
}

// Recent returns the newest records, in no particular order. It includes those of all requests that have had their response.
func (l *Log) Recent() []Entry {
	l.Flush()
	l.recent.mu.Lock()
	defer l.recent.mu.Unlock()
	return slices.Concat(l.recent.changes, l.recent.refused)
}
