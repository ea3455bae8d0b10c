package kafka

import (
	"iter"

	"galgo/internal/broker/fetch"
	"galgo/internal/partition"
	"galgo/internal/protocol/kafka/records"
)

// fetchAheadPause is the number of fetches after which a connection reads ahead again, once it has done so in vain. Its
// consumer is slow, or seeks.
const fetchAheadPause = 16

// fetchAhead reads the next response for a consumer with a backlog. Clients have one fetch in flight for each node, so they
// would otherwise take turns with the server.
type fetchAhead struct {
	logs   *fetch.LogsAhead
	streak int // large responses in a row; negative during a pause
}

// follow is called with each complete response. It reads ahead while that is written.
func (a *fetchAhead) follow(f *fetching, inSession bool) {
	switch wasted := a.logs.Drop(); {
	case !f.urgent: // The consumer has caught up. The last reads of any backlog are in vain, and say nothing about the next.
		a.streak = 0
	case wasted:
		a.streak = -fetchAheadPause
	case f.stored < fetch.ReadAheadMin:
		a.streak = min(a.streak, 0)
	default:
		a.streak++
	}
	a.logs = nil
	if a.streak > 1 && !f.quotas.timed { // The time between requests is charged to nobody.
		a.logs = f.conn.Fetcher().ReadLogsAhead(f.ctx, f.expectedReads(inSession))
	}
}

// expectedReads returns the large reads of the next fetch, as far as their limits do not depend on what the earlier ones return.
func (f *fetching) expectedReads(inSession bool) (reads []fetch.ExpectedRead) {
	remaining := f.limit
	for p := range f.nextOrder(inSession) {
		if p.code != 0 || p.nearer >= 0 || p.next >= p.has.end {
			continue
		}
		bytes := min(p.bytes, f.limit)
		if remaining -= bytes; remaining < 0 || bytes < fetch.ReadAheadMin {
			break
		}
		reads = append(reads, fetch.ExpectedRead{Log: &p.log.Log, Offset: uint64(p.next), Bytes: bytes, Prepare: func(r *partition.Reply) {
			style := p.log.style()
			style.Memos = r.Memos
			new(records.Encoder).Prepare(r.Chunks, style)
		}})
	}
	return reads
}

// nextOrder yields the partitions in the order in which the next fetch will read them; see noteStarved.
func (f *fetching) nextOrder(inSession bool) iter.Seq[*fetched] {
	if inSession {
		return servedLast(f.parts)
	}
	first := 0
	for i := range f.parts {
		if f.link.starved != nil && *f.link.starved == f.parts[i].partitionName {
			first = i
		}
	}
	return func(yield func(*fetched) bool) {
		for i := range f.parts {
			if !yield(&f.parts[(first+i)%len(f.parts)]) {
				return
			}
		}
	}
}
