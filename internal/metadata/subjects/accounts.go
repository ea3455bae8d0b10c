package subjects

import (
	"fmt"

	"galgo/internal/metadata/cow"
)

const (
	// BytesMax limits what all users are charged together. A user can take half of what the others have left.
	BytesMax = 256 << 20
	// LimitBytes is the name of that limit in metrics and log messages.
	LimitBytes = "schema_bytes_per_user"

	// entryCharge is charged for each record beside its stored bytes, for what it takes in memory and in the indexes.
	entryCharge = 128
)

// Owner is the op that created the user who is charged for a record.
type Owner uint64

// accounts has the bytes that each owner is charged.
type accounts struct {
	byOwner cow.Map[uint64, int]
	total   int
}

// charge adds a record of some size, or with the sign -1 removes it.
func (a *accounts) charge(o Owner, size, sign int) {
	added := sign * (size + entryCharge)
	a.total += added
	if n, _ := cow.Get(a.byOwner, uint64(o)); n+added > 0 {
		cow.Set(&a.byOwner, uint64(o), n+added)
	} else {
		cow.Delete(&a.byOwner, uint64(o))
	}
}

func (a *accounts) limitWith(used int) int { return max(BytesMax-(a.total-used), 0) / 2 }

func (a *accounts) checkRoom(o Owner, size int) error {
	used, _ := cow.Get(a.byOwner, uint64(o))
	if limit := a.limitWith(used); used+size+entryCharge > limit {
		return &Error{Code: TooLarge, Limit: LimitBytes, Text: fmt.Sprintf(
			"the user has reached the limit %s of %d bytes, half of what others have left of %d MiB; delete unused subjects permanently", LimitBytes, limit, BytesMax>>20)}
	}
	return nil
}

// MostBytes returns the highest charge of any user, and that user's limit.
func (v *View) MostBytes() (used, limit int) {
	for n := range cow.Values(v.accounts.byOwner, 0, uint64(restoreOwners)) {
		used = max(used, n)
	}
	return used, v.accounts.limitWith(used)
}
