package audit

import (
	"slices"
	"sync"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// recentMax is how many refusals a node keeps in memory, and how many other records.
const recentMax = 1000

// recent has the newest records that no change has carried, so that they can be listed before or without their replication.
type recent struct {
	mu               sync.Mutex
	changes, refused newest
}

func (r *recent) add(e *metadata.AuditRecord) {
	r.mu.Lock()
	defer r.mu.Unlock()
	list := &r.changes
	if e.Kind == metadata.AuditRefusal {
		list = &r.refused
	}
	list.add(e)
}

// newest holds up to recentMax entries. Once it is full, a user who has half of them displaces only its own. Any user can
// make records, with its own tokens, and could otherwise push out what all others have done.
type newest struct {
	entries []*metadata.AuditRecord // oldest first
	held    map[schema.Actor]int
	since   uint64 // µs; no later entry was removed
}

func (n *newest) add(e *metadata.AuditRecord) {
	if n.held == nil {
		n.held = map[schema.Actor]int{}
	}
	if len(n.entries) == recentMax {
		at := 0
		if n.held[e.Actor] >= recentMax/2 {
			at = slices.IndexFunc(n.entries, func(old *metadata.AuditRecord) bool { return old.Actor == e.Actor })
		}
		n.remove(at)
	}
	n.entries = append(n.entries, e)
	n.held[e.Actor]++
}

func (n *newest) remove(at int) {
	who := n.entries[at].Actor
	n.since = max(n.since, n.entries[at].Time+1)
	if n.held[who]--; n.held[who] == 0 {
		delete(n.held, who)
	}
	copy(n.entries[1:], n.entries[:at]) // This moves nothing for the oldest entry.
	n.entries[0] = nil
	n.entries = n.entries[1:]
}

// Recent returns the records in memory, in no particular order, and the time in µs from which they are complete.
// It includes those of all requests that have had their response.
func (l *Log) Recent() (_ []*metadata.AuditRecord, since uint64) {
	l.Flush()
	l.recent.mu.Lock()
	defer l.recent.mu.Unlock()
	return slices.Concat(l.recent.changes.entries, l.recent.refused.entries), max(l.started, l.recent.changes.since, l.recent.refused.since)
}
