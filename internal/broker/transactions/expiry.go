package transactions

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/txn"
)

const (
	// idRetention is how long an unused id is kept, as in Kafka.
	idRetention = 7 * 24 * time.Hour
	// idsKept is the number of idle ids that a user keeps for all of idRetention. Every snapshot of the metadata has them.
	idsKept = 1 << 15
	// idBytes is more than an id takes of its user's quota.
	idBytes        = 320
	expiryInterval = 10 * time.Second
)

// expiry chooses the ids to forget.
type expiry struct {
	at time.Time // of the last look
	op uint64    // An id that was used since is not idle, whatever the wall clock says.
}

// due returns the ids to forget now. The last early of them have not reached idRetention. It looks only every expiryInterval.
func (e *expiry) due(view *metadata.View, now time.Time) (forget []txn.IdleID, early int) {
	if !e.at.IsZero() && now.Sub(e.at) < expiryInterval {
		return nil, 0
	}
	byUser := map[schema.Actor][]*txn.TransactionalID{}
	for id := range view.TransactionalIDs() {
		switch {
		case id.State == txn.TransactionOpen || id.Version > e.op:
		case now.Sub(time.UnixMicro(int64(id.Used))) >= idRetention:
			forget = append(forget, txn.IdleID{Name: id.Name, Version: id.Version})
		default:
			byUser[id.Owner] = append(byUser[id.Owner], id)
		}
	}
	for _, owner := range slices.SortedFunc(maps.Keys(byUser), func(a, b schema.Actor) int { return cmp.Compare(a.Born, b.Born) }) {
		_, most := view.TransactionBytes(owner)
		for _, id := range surplus(byUser[owner], min(idsKept, most/2/idBytes)) {
			forget, early = append(forget, txn.IdleID{Name: id.Name, Version: id.Version}), early+1
		}
	}
	e.at, e.op = now, view.Op()
	return forget, early
}

// surplus returns all but kept of a user's idle ids. Flink takes a new id for each checkpoint, which differs from the last in
// its trailing digits. So the first to go are the ids with the most successors of that kind, and then the oldest. A job thus
// loses only its own history, and the last ids of a stopped job stay. A numbered pool of ids looks the same, so it needs a
// user of its own if it has hundreds of idle ids.
func surplus(ids []*txn.TransactionalID, kept int) []*txn.TransactionalID {
	if len(ids) <= kept {
		return nil
	}
	slices.SortFunc(ids, func(a, b *txn.TransactionalID) int { return cmp.Compare(a.Version, b.Version) })
	counts, successors := map[string]int{}, make(map[*txn.TransactionalID]int, len(ids))
	for _, id := range slices.Backward(ids) {
		stem := strings.TrimRight(id.Name, "0123456789")
		successors[id] = counts[stem]
		counts[stem]++
	}
	slices.SortStableFunc(ids, func(a, b *txn.TransactionalID) int { return cmp.Compare(successors[b], successors[a]) })
	return ids[:len(ids)-kept]
}
