package metadata

import (
	"slices"
	"strings"

	"galgo"
	"galgo/internal/metadata/cow"
)

// A mark is an entry of the client table that stands for a fact, and makes no request. Below Level5 a logout over HTTP is
// replicated only as a mark, and a full table evicts it. The formats of those levels cannot change, so each replica remembers
// the evicted marks in memory. No op reads that memory, which differs between replicas.

// sessionlessPrefix begins the client ids of partition.SessionlessProducer, which marks have.
const sessionlessPrefix = "guest\x00"

func (c *Client) isMark() bool {
	return c.Watermark == 0 && strings.HasPrefix(string(c.ID[:]), sessionlessPrefix)
}

// evictedMarks holds the marks that this replica has evicted since it has loaded its snapshot.
type evictedMarks struct {
	logoutTable
	snapshotOp   uint64
	crowdedUntil uint64 // see MayHaveEvicted
}

func (e *evictedMarks) copied() evictedMarks {
	return evictedMarks{e.logoutTable.copied(), e.snapshotOp, e.crowdedUntil}
}

// note remembers an entry that is being evicted, if it is a mark.
func (e *evictedMarks) note(c *Client) {
	if c.isMark() {
		e.add(c.User, logout{LoginID(c.ID), c.LatestCommit, galgo.Never})
		e.trim(c.User, LogoutsMax, 0)
	}
}

// noteSnapshot records what a table that was just loaded says of earlier evictions. One that has evicted stays nearly full, and
// its entries without a connection are newer than what it has evicted. Their median counts, because a session that has lost
// its connection since can be older.
func (ct *clientTable) noteSnapshot(op uint64, capacity int) {
	if ct.evicted.snapshotOp = op; cow.Len(ct.records) <= capacity/4*3 {
		return
	}
	ops := []uint64{op}
	for c := range cow.From(ct.records, 0) {
		if c.isDisconnected() {
			ops = append(ops, c.LatestCommit)
		}
	}
	slices.Sort(ops)
	ct.evicted.crowdedUntil = ops[(len(ops)-1)/2]
}

// MayHaveEvicted estimates whether a mark that a user has made after an op is lost, where WasMarked does not know.
func (ct *clientTable) MayHaveEvicted(user uint32, after uint64) bool {
	account, _ := cow.Get(ct.evicted.accounts, user)
	return after < max(ct.evicted.crowdedUntil, account.floor)
}

// WasMarked reports whether a user has made a mark after an op, even if the table has evicted it since. If known is false,
// this replica cannot rule that out.
func (ct *clientTable) WasMarked(user uint32, id galgo.ClientID, after uint64) (marked, known bool) {
	if _, ok := ct.Client(id); ok || cow.Has(ct.evicted.ids, LoginID(id).key(user)) {
		return true, true
	}
	account, _ := cow.Get(ct.evicted.accounts, user)
	return false, after >= max(ct.evicted.snapshotOp, account.floor)
}
