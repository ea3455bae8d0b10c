package metadata

import (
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
	snapshotOp uint64
}

func (e *evictedMarks) copied() evictedMarks {
	return evictedMarks{e.logoutTable.copied(), e.snapshotOp}
}

// note remembers an entry that is being evicted, if it is a mark.
func (e *evictedMarks) note(c *Client) {
	if c.isMark() {
		e.add(c.User, logout{LoginID(c.ID), c.LatestCommit, galgo.Never})
		e.trim(c.User, LogoutsMax, 0)
	}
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
