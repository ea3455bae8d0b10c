package partition

import (
	"cmp"

	"galgo"
	"galgo/internal/storage/segment"
)

// The layers above the shard read messages through these types, and need not import the store.
type (
	// Plan locates the messages of a poll. Any goroutine may read it.
	Plan = segment.Plan
	// Tally counts the messages of a Plan.
	Tally = segment.Tally
	// Reply holds the messages that a Plan has read.
	Reply = segment.Reply
	// Received holds the messages that another node has read.
	Received = segment.Received
	// Decompression says how the read of a Plan treats compressed batches.
	Decompression = segment.Decompression
	// ReadAhead holds messages that were read before their poll arrived.
	ReadAhead = segment.ReadAhead
	// CorruptionError is the error of a read that has found corruption.
	CorruptionError = segment.CorruptionError
	// Position locates the batch at which a read has failed.
	Position = segment.Position

	// ColdSource gives a Plan the segments that are in the object store.
	ColdSource = segment.ColdSource
	// ColdSegment is such a segment.
	ColdSegment = segment.ColdSegment
	// ColdQuery selects one of its blocks.
	ColdQuery = segment.ColdQuery
	// ColdBlock holds the batches of that block.
	ColdBlock = segment.ColdBlock
	// ColdNotes keeps the progress of cold reads.
	ColdNotes = segment.ColdNotes
	// Pending is the error of a read that has to wait for the object store.
	Pending = segment.Pending
	// TimeRange is the next step of a search by the producers' times.
	TimeRange = segment.TimeRange
)

// PendingPauseMax is the longest pause of a reader between two polls that end with a Pending.
const PendingPauseMax = segment.PendingPauseMax

// ErrStale is the error of a Plan that can no longer be read. The caller polls again.
var ErrStale = segment.ErrStale

// ErrNoMemory is segment.ErrNoMemory.
var ErrNoMemory = segment.ErrNoMemory

// PollRequest selects the messages of a poll.
type PollRequest struct {
	Strategy galgo.PollingStrategy
	Count    uint32 // maximum number of messages
	Bytes    int    // see segment.Query
	// Kind and Key identify the consumer. PollNext starts after its stored offset.
	Kind    galgo.ConsumerKind
	Key     uint32
	Lenient bool // see segment.Query
	// Unless Below is 0, PollLast selects the last messages below this offset, and PollFromOffset sets Plan.Tally for
	// the messages up to it.
	Below uint64
	// SkipsOlder makes PollFromOffset set Plan.Times for the time NotBefore; see segment.Query.
	SkipsOlder bool
	NotBefore  int64
	// Uncommitted includes the messages of open and aborted transactions, like Kafka's read_uncommitted.
	Uncommitted bool
	// EarlyCommits includes the transactions of NoteCommit. Other replicas may not show those yet, so it is only for
	// readers that name their offset, and accept an end below it.
	EarlyCommits bool
	// SkipRemains makes the partition begin after the messages that retention has spared only because a queue had pinned them.
	// A reader then finds its loss as it would without the queue: its offset is before the first. It could not tell that from
	// the holes between such messages, which a reader from the start would pass too.
	SkipRemains bool
}

// Poll fills p with the locations of the requested committed messages. It does no I/O; Plan.Read does, and should run
// on another goroutine if Plan.OnDisk is true. The plan is empty if there are no such messages. The code is
// CodeInvalidCommand for an unknown strategy, and CodeOK otherwise.
func (m *Machine) Poll(req PollRequest, p *Plan) galgo.Code {
	q := segment.Query{First: m.log.first(), Count: req.Count, Bytes: req.Bytes, Lenient: req.Lenient}
	if req.SkipRemains {
		q.First = m.afterRemains()
	}
	end, beyond := m.Transactions.ends()
	if req.EarlyCommits {
		end, beyond = m.Transactions.earlyEnds()
	}
	if !req.Uncommitted {
		q.Hidden, q.Withheld = m.Transactions.aborted, beyond.Total()
	}
	code := galgo.CodeOK
	switch req.Strategy.Kind {
	case galgo.PollFromOffset:
		q.From, q.TallyBelow, q.SkipsOlder, q.NotBefore = req.Strategy.Value, req.Below, req.SkipsOlder, req.NotBefore
	case galgo.PollFromTimestamp:
		q.From, q.ByTime = req.Strategy.Value, true
	case galgo.PollFirst:
	case galgo.PollLast:
		q.From, q.Last = cmp.Or(req.Below, m.NextOffset()), true
	case galgo.PollNext:
		if stored, ok := m.consumers.get(req.Kind, req.Key); ok {
			q.From = stored + 1
		}
	default:
		q.Count, code = 0, galgo.CodeInvalidCommand
	}
	m.log.store.Plan(q, p)
	p.Current, p.End, p.Beyond = max(end, 1)-1, end, beyond
	return code
}

// afterRemains returns the first offset of a poll with PollRequest.SkipRemains.
func (m *Machine) afterRemains() uint64 {
	if m.history.losses.Thinned <= m.log.first() {
		return m.log.first()
	}
	return max(m.log.first(), min(m.history.losses.Thinned, m.Transactions.End())) // Aborted messages may end the range.
}
