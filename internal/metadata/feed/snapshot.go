package feed

import (
	"sort"

	"galgo/internal/metadata"
)

// Snapshot holds the records and the state at one op. It never changes, and any number of goroutines may read it.
type Snapshot struct {
	history
	view *metadata.View
}

// Read returns the page for a valid query. The page ends before its size exceeds bytesMax.
func (s *Snapshot) Read(q Query, bytesMax int) Page {
	p := Page{Current: q.Start == Current, Log: s.view.ClusterID(), HeadOp: s.head}
	var floor Position
	for g := range q.Groups.all() {
		if in := &s.queues[g]; floor.before(in.floor) {
			floor, p.RetainedSince = in.floor, in.floorTime
		}
	}
	p.OldestOp = floor.Op + 1

	from, needed := Cursor{p.Log, s.end()}, uint64(0)
	switch {
	case q.Start == Earliest:
		from.Position = endOf(floor.Op, floor.Checksum)
	case q.Start == After:
		from = q.Cursor
	case q.Token != nil:
		from, needed = q.Token.anchor, q.Token.head
	}
	switch {
	case from.Log != p.Log || s.contradicts(from.Position):
		p.Status = StatusReset
	case max(from.Op, needed) > s.head:
		p.Status, p.Next, p.Token = StatusBehind, &from, q.Token
	case from.before(floor):
		p.Status = StatusExpired
	case p.Current:
		p.Next = &from
		s.readItems(&p, &q, bytesMax)
	default:
		p.Next = &from
		s.readRecords(&p, &q, bytesMax)
	}
	return p
}

// end returns the position after the last op.
func (s *Snapshot) end() Position { return endOf(s.head, s.identities[len(s.identities)-1]) }

// contradicts reports whether this log is known to have another op at the position. That happens when a cluster was
// restored from a backup, which keeps its id.
func (s *Snapshot) contradicts(at Position) bool {
	if at.Op == 0 || at.Op > s.head || s.head-at.Op >= uint64(len(s.identities)) {
		return false
	}
	return s.identities[len(s.identities)-1-int(s.head-at.Op)] != at.Checksum
}

// readRecords merges the records of the groups after p.Next, and advances that. A full page ends at its last record,
// as clients expect. Any other page that reaches the head moves the cursor there, even without records, because a node
// that starts from a snapshot accepts no cursor before that.
func (s *Snapshot) readRecords(p *Page, q *Query, bytesMax int) {
	var lists [][]*Record
	for g := range q.Groups.all() {
		all := s.queues[g].records
		lists = append(lists, all[sort.Search(len(all), func(i int) bool {
			return p.Next.before(all[i].Position) && (q.Since == nil || all[i].Timestamp >= *q.Since)
		}):])
	}
	for {
		r := popFirst(lists)
		if r == nil {
			if len(p.Records) < int(q.Limit) {
				p.Next.Position = s.end()
			}
			return
		}
		if q.Until != nil && r.Timestamp > *q.Until || !p.take(&r.subject, q.Limit, bytesMax) {
			return
		}
		p.Records, p.Next.Position = append(p.Records, r), r.Position
	}
}

// popFirst removes and returns the oldest record of the sorted lists, or nil.
func popFirst(lists [][]*Record) (first *Record) {
	at := 0
	for i, list := range lists {
		if len(list) > 0 && (first == nil || list[0].before(first.Position)) {
			first, at = list[0], i
		}
	}
	if first != nil {
		lists[at] = lists[at][1:]
	}
	return first
}
