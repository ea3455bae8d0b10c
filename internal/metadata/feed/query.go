package feed

import (
	"galgo"
	"galgo/internal/metadata"
)

// Start says where a query begins.
type Start uint8

// The starts.
const (
	Earliest Start = iota // the oldest op from which the groups are complete
	Latest                // no records, only a cursor at the head
	After                 // the records after Query.Cursor
	Current               // the items of the current state, after Query.Token if it is set
)

// The number of records or items in a page.
const (
	LimitDefault = 100
	LimitMax     = 1000
)

// Query asks for one page.
type Query struct {
	Start  Start
	Cursor Cursor
	Token  *PageToken
	Groups Groups
	// Since and Until, if set, bound the timestamps of the records, in µs. Both are inclusive.
	Since, Until *uint64
	Limit        uint32
}

// Validate returns an error with CodeInvalidCommand if the parts of the query do not fit together.
func (q *Query) Validate() error {
	invalid := func(format string, args ...any) error { return galgo.Errorf(galgo.CodeInvalidCommand, format, args...) }
	switch {
	case q.Start > Current:
		return invalid("the start is %d, want 0 to %d", q.Start, Current)
	case q.Start != After && q.Cursor != Cursor{}:
		return invalid("a cursor cannot be combined with another start")
	case q.Start != Current && q.Token != nil:
		return invalid("a page token continues only a scan of the current state")
	case q.Limit < 1 || q.Limit > LimitMax:
		return invalid("limit is %d, want 1 to %d", q.Limit, LimitMax)
	case (q.Start == Latest || q.Start == Current) && (q.Since != nil || q.Until != nil):
		return invalid("since and until apply only from the earliest record or after a cursor")
	case q.Since != nil && q.Until != nil && *q.Since > *q.Until:
		return invalid("since is %d, which is after until, %d", *q.Since, *q.Until)
	case q.Token != nil && q.Token.groups != q.Groups:
		return invalid("the page token belongs to a scan of other groups")
	case q.Start != Current:
		return nil
	}
	for g := range q.Groups.all() {
		for missing := range (parents[g] &^ q.Groups).all() {
			return invalid("the current state of %v needs the group %v too", g, missing)
		}
	}
	return nil
}

// Status says whether a node can continue where a query starts.
type Status uint8

// The statuses. After the last two, a watcher scans the current state and follows from there.
const (
	StatusOK      Status = iota
	StatusBehind         // the node has not applied the op yet; the same query will succeed later
	StatusExpired        // the node lacks records after the cursor
	StatusReset          // the cursor belongs to another cluster, or to another history of this one
)

func (s Status) String() string { return [...]string{"ok", "behind", "expired", "reset"}[s] }

// Page is the response to a query.
type Page struct {
	Status Status
	// Current says that the page belongs to a scan: it has items instead of records.
	Current bool
	Log     metadata.ClusterID
	// The node has all records of the query's groups from OldestOp to HeadOp, which are all of a time above RetainedSince.
	OldestOp, RetainedSince, HeadOp uint64
	// Next is where the watcher continues, in a scan after the last page. It is nil if it must start again.
	Next    *Cursor
	More    bool
	Records []*Record
	Items   []Item
	// Token asks for the next page of a scan. It is nil on the last.
	Token *PageToken
	// Size is an upper bound for the bytes of the records or items in the binary protocol.
	Size int
	// Defaults are for encoding the records and items. Snapshot.Read leaves them to its caller.
	Defaults Defaults
}

// take makes room for one more record or item, or notes that the page is full. The first one always fits.
func (p *Page) take(s *subject, limit uint32, bytesMax int) bool {
	n, size := len(p.Records)+len(p.Items), s.size()
	p.More = n == int(limit) || n > 0 && p.Size+size > bytesMax
	if !p.More {
		p.Size += size
	}
	return !p.More
}
