package share

import (
	"sync"

	"galgo/internal/metadata/schema"
)

// Budget limits the entries that users keep in a node's memory. Each user can have half of what the others have left. It is safe
// for concurrent use.
type Budget struct {
	mu     sync.Mutex
	used   int
	byUser map[schema.Actor]int
}

const (
	// EntriesMax is the size of a Budget. An entry is a topic of a member or a partition of a session.
	EntriesMax = 1 << 19
	// OwnEntries is what a member or a session itself counts as.
	OwnEntries = 4
)

func (b *Budget) limitFor(own int) int { return (EntriesMax - (b.used - own)) / 2 }

// Add charges entries to a user, and reports whether they fit. A negative number always does.
func (b *Budget) Add(who schema.Actor, entries int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	own := b.byUser[who]
	if entries > 0 && own+entries > b.limitFor(own) {
		return false
	}
	if b.byUser == nil {
		b.byUser = map[schema.Actor]int{}
	}
	if b.used, b.byUser[who] = b.used+entries, own+entries; own+entries == 0 {
		delete(b.byUser, who)
	}
	return true
}

// Fullest returns the entries and the limit of the user who has the most.
func (b *Budget) Fullest() (used, limit uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	most := 0
	for _, own := range b.byUser {
		most = max(most, own)
	}
	return uint64(most), uint64(b.limitFor(most))
}
