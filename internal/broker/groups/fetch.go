package groups

import (
	"cmp"
	"context"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/fetch"
	"galgo/internal/message/batch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Position says to which offsets and to which owner a request refers. A field of 0 is not checked.
type Position struct {
	Incarnation uint64 // see metadata.Partition.Incarnation
	OwnerEpoch  uint64 // of the member of a group; 0 for other consumers
}

// check compares the position of a request with the current one.
func (want Position) check(now Position, owns bool) galgo.Code {
	switch {
	case want.Incarnation != 0 && want.Incarnation != now.Incarnation:
		return galgo.CodeHistoryUnavailable
	case !owns, want.OwnerEpoch != 0 && want.OwnerEpoch != now.OwnerEpoch:
		return galgo.CodeConsumerGroupPartitionNotOwned
	}
	return galgo.CodeOK
}

// Fetch is a request for the messages of several partitions of a topic, which may wait for them.
type Fetch struct {
	Consumer      galgo.Consumer
	Stream, Topic galgo.Identifier
	Targets       []Target // are read in this order
	// Count and Bytes limit the messages and the batches of all targets together. A first message that is larger is
	// returned alone, unless Strict is set: its target then fails with CodeInvalidSizeBytes.
	Count  uint32
	Bytes  int
	Strict bool
	// Wait is how long to wait until the targets have MinCount messages, or about Bytes.
	Wait     time.Duration
	MinCount uint32
	// WaitOnly makes a fetch with a Wait read nothing. It sets Section.Ready instead.
	WaitOnly bool
	// Cancel, which may be nil, ends the wait, and the fetch then reads and commits nothing. It must end when the
	// context of the call does.
	Cancel   context.Context
	Commit   bool       // see Poll
	Receiver Receiver   // see Poll
	Late     LateCommit // see Poll
	Copied   bool       // see Poll
	// BeforeRead, which may be nil, is called before messages are read, and may wait. If it returns false, the fetch fails
	// with CodeTransientNotAccepted. AfterEmptyRead follows it if the fetch goes on waiting.
	BeforeRead     func() bool
	AfterEmptyRead func()
	// Refuse, which may be nil, returns a code with which a target fails although it could be read.
	Refuse func(*metadata.Partition) galgo.Code
}

// Target is one partition of a Fetch.
type Target struct {
	// In replaces the topic of the fetch. If one target has it, all do, and a refusal of that topic fails only its targets.
	In        *schema.TopicRequest
	Partition uint32
	Strategy  galgo.PollingStrategy
	Bytes     int // limit on its batches; 0 for none but that of the fetch
	Expect    Position
}

// Section is the result of one Target.
type Section struct {
	Partition uint32
	Code      galgo.Code // with an error, no offset was stored and the other fields are not set
	Position  Position
	Op        uint64          // of the metadata from which the position was read
	Current   uint64          // offset of the last message of the partition; 0 if it is empty
	Messages  *fetch.Messages // nil if there are none
	Ready     bool            // a poll may find messages; only with Fetch.WaitOnly
}

// Sections are the results of a Fetch, in the order of its targets.
type Sections []Section

// Release frees the messages.
func (all Sections) Release() {
	for i := range all {
		all[i].drop(all[i].Code)
	}
}

func (s *Section) drop(code galgo.Code) {
	if s.Messages != nil {
		s.Messages.Release()
	}
	s.Code, s.Messages = code, nil
}

// fetching is the state of one call of Fetch.
type fetching struct {
	*Fetch
	c        *Consumer
	who      Caller
	bytes    int // Fetch.Bytes within the limits of the node and of the user
	view     *metadata.View
	cursors  []cursor
	sections Sections
	lacking  uint64      // the bytes that must arrive at least before the targets have enough
	loads    fetch.Loads // that the last read lacks

	coldDeadline time.Time // see fetch.Fetcher.ColdDeadline
}

// cursor is the state of a fetch in one partition.
type cursor struct {
	pollSource
	request backend.PollRequest // of the last read
	// from is an offset below which the target has no message. It only decides when a read is worthwhile, so it may be too low.
	from uint64
	// end and arrived are from the statistics that were taken before the last read.
	end, arrived uint64
	ready        bool // a read may find messages
	unstable     bool // the end of a transaction may release any number of messages
	present      bool // this node has statistics of the partition
	cold         bool // its last read lacks messages from the object store

	watch *watch // may be nil
}

// Fetch reads messages. It returns when the targets have enough of them, when one fails, or when the wait is over. With
// CodeOK the caller must release the sections. It fails with CodeDeferredPollCapacityExceeded if it would have to wait,
// and too many polls are waiting.
func (c *Consumer) Fetch(ctx context.Context, who Caller, request *Fetch) (Sections, galgo.Code) {
	request.Late = nil
	bytes, ok := c.fetcher.AwaitQuota(cmp.Or(request.Cancel, ctx), who.Actor, min(request.Bytes, c.cfg.Polls.BytesMax))
	if !ok {
		return nil, galgo.CodeTransientNotAccepted
	}
	n := len(request.Targets)
	f := &fetching{Fetch: request, c: c, who: who, bytes: bytes, cursors: make([]cursor, n), sections: make(Sections, n)}
	f.coldDeadline = c.fetcher.ColdDeadline(f.Commit)
	if f.Commit {
		defer c.fetcher.Committing()()
	}
	code := f.resolve()
	switch {
	case code != galgo.CodeOK:
	case !f.awaitReverts(ctx):
		code = galgo.CodeTransientNotAccepted
	case f.Wait > 0:
		code = f.wait(ctx)
	default:
		for i := range f.cursors {
			f.cursors[i].ready = true
		}
		var found bool
		if found, code = f.read(ctx); !found && len(f.loads) > 0 {
			f.afterEmptyRead()
			code = f.wait(ctx)
		}
	}
	if code != galgo.CodeOK {
		return nil, code
	}
	return f.sections, galgo.CodeOK
}

// resolve looks the targets up in the current metadata. It returns the errors that concern all of them.
func (f *fetching) resolve() galgo.Code {
	view := f.c.fetcher.View()
	switch {
	case !f.c.cfg.Backend.Current():
		return galgo.CodeTransientNotAccepted
	case view == f.view:
		return galgo.CodeOK
	case f.Consumer.Kind == galgo.ConsumerExternal:
		return galgo.CodeFeatureUnavailable
	}
	if len(f.Targets) > 0 && f.Targets[0].In != nil {
		f.resolveTopics(view)
		f.view = view
		return galgo.CodeOK
	}
	code := f.resolveTopic(view, f.Stream, f.Topic, 0, len(f.Targets))
	if code == galgo.CodeOK {
		f.view = view
	}
	return code
}

// resolveTopics looks up targets that name their own topics.
func (f *fetching) resolveTopics(view *metadata.View) {
	isNamed := make(map[uint64]bool, len(f.Targets))
	for from, to := 0, 0; from < len(f.Targets); from = to {
		in := f.Targets[from].In
		for to < len(f.Targets) && f.Targets[to].In == in {
			to++
		}
		code := f.resolveTopic(view, in.Stream, in.Topic, from, to)
		for i := from; i < to; i++ {
			s := &f.sections[i]
			switch {
			case code != galgo.CodeOK:
				*s = Section{Partition: f.Targets[i].Partition, Code: code}
			case s.Code != galgo.CodeOK:
			case isNamed[f.cursors[i].partition.Group]: // A short request must not read one partition a thousand times.
				*s = Section{Partition: s.Partition, Code: galgo.CodeInvalidCommand}
			default:
				isNamed[f.cursors[i].partition.Group] = true
			}
		}
	}
}

// resolveTopic looks up the targets from one index up to another, which are of one topic.
func (f *fetching) resolveTopic(view *metadata.View, stream, topic galgo.Identifier, from, to int) galgo.Code {
	t, code := fetch.FindServedTopic(view, stream, topic)
	if code != galgo.CodeOK {
		return code
	}
	if !view.Allows(f.who.Actor, metadata.RulePoll, t.Stream, t.ID) {
		return galgo.CodeUnauthorized
	}
	key, g, code := offsetKey(view, t, f.Consumer)
	if code != galgo.CodeOK {
		return code
	}
	if !mayConsume(view, f.who.Actor, t, f.Consumer, g, f.Commit) {
		return galgo.CodeUnauthorized
	}
	for i := from; i < to; i++ {
		p, exists := view.Partition(t, f.Targets[i].Partition)
		s := Section{Partition: f.Targets[i].Partition, Code: galgo.CodePartitionNotFound}
		if exists {
			f.cursors[i].pollSource = pollSource{p, g, key}
			s = f.check(view, i)
		}
		f.sections[i] = s
	}
	return galgo.CodeOK
}

// check returns the section of a target that exists, without messages.
func (f *fetching) check(view *metadata.View, i int) Section {
	from, want := &f.cursors[i], f.Targets[i].Expect
	s, owns := Section{Partition: from.partition.ID, Position: Position{Incarnation: from.partition.Incarnation()}, Op: view.Op()}, true
	if from.group != nil {
		s.Position.OwnerEpoch, _ = from.group.OwnerEpoch(f.who.Member, s.Partition)
		owns = from.group.MayPoll(f.who.Member, s.Partition)
	}
	if f.view != nil { // The fetch has waited for the messages of one incarnation, even if the client has named none.
		want.Incarnation = f.sections[i].Position.Incarnation
	}
	s.Code = want.check(s.Position, owns)
	if s.Code == galgo.CodeOK && f.Refuse != nil {
		s.Code = f.Refuse(from.partition)
	}
	if s.Code != galgo.CodeOK {
		return Section{Partition: s.Partition, Code: s.Code}
	}
	return s
}

// read reads the targets that are ready, and commits. It reports whether any has messages or has failed.
func (f *fetching) read(ctx context.Context) (found bool, code galgo.Code) {
	if f.BeforeRead != nil && !f.BeforeRead() {
		return false, galgo.CodeTransientNotAccepted
	}
	f.loads = nil
	// A read checks a whole stored batch, however little of it fits, so the last bytes of a response are not worth filling.
	count, bytes, holding, spare := f.Count, f.bytes, false, max(batch.HeaderSize, f.bytes/16)
	for i := range f.sections {
		s := &f.sections[i]
		switch {
		case s.Code != galgo.CodeOK || !f.cursors[i].ready:
		case !holding:
			f.readTarget(ctx, i, count, bytes, false)
		case count > 0 && bytes > spare && f.room(bytes) > batch.HeaderSize:
			if tooLarge := f.readTarget(ctx, i, count, f.room(bytes), true); tooLarge && f.room(bytes) < bytes {
				count = 0 // The next fetch begins after the last partition with messages, and must not pass this one again.
			}
		}
		if s.Messages != nil {
			count, bytes, holding = count-s.Messages.Count, bytes-s.Messages.Bytes, true
		}
		found = found || s.Messages != nil || s.Code != galgo.CodeOK
	}
	if ctx.Err() != nil || f.Cancel != nil && f.Cancel.Err() != nil { // Nobody may be left to receive what would be committed.
		f.sections.Release()
		return true, galgo.CodeOK
	}
	if found && !holding {
		f.failCold()
	}
	if holding && f.Commit {
		if f.Late = f.lateCommit(); f.Late == nil {
			f.commit(ctx)
		}
	}
	for i := range f.sections {
		if m := f.sections[i].Messages; m != nil {
			f.c.cfg.Delivered(int(m.Count), m.Bytes)
			f.c.fetcher.Charge(f.who.Actor, m.Bytes)
		}
	}
	return found, galgo.CodeOK
}

// readTarget reads one partition. Behind the messages of another target, it leaves whatever does not succeed for the
// next fetch.
func (f *fetching) readTarget(ctx context.Context, i int, count uint32, bytes int, holding bool) (tooLarge bool) {
	t, from, s := &f.Targets[i], &f.cursors[i], &f.sections[i]
	if t.Bytes > 0 {
		bytes = min(bytes, t.Bytes)
	}
	r := fetch.Request{
		PollRequest: backend.PollRequest{Kind: f.Consumer.Kind, Strategy: t.Strategy, Count: count, Bytes: bytes},
		Copied:      f.Copied, Holding: holding,
	}
	if f.Wait == 0 && len(f.Targets) == 1 { // It is a plain poll, whose client may take a short response for the end.
		r.ColdDeadline = f.coldDeadline
	}
	switch {
	case holding:
		r.FirstMax = bytes
	case f.Strict: // Only the limits of the client count, or no client could pass a message above that of the node.
		r.FirstMax = min(f.Bytes, cmp.Or(t.Bytes, f.Bytes))
	}
	var m *fetch.Messages
	var code galgo.Code
	loads := f.c.fetcher.TryCold(func() { m, code = f.c.read(ctx, &f.who, f.view, f.Consumer, from.pollSource, &r) })
	switch from.cold = len(loads) > 0 && m == nil; {
	case from.cold:
		stats, _ := f.c.cfg.Backend.Stats(from.partition.Group)
		s.Current, f.loads = stats.CurrentOffset, append(f.loads, loads...)
	case holding && (code == galgo.CodeInvalidSizeBytes || code.Retriable()):
	case code != galgo.CodeOK:
		*s = Section{Partition: s.Partition, Code: code}
	case m.Count == 0:
		s.Current, from.from = m.Current, max(from.from, from.end)
		m.Release()
	case m.Generation() != from.partition.PurgeGeneration: // The partition and the metadata disagree until both have applied a purge.
		m.Release()
		*s = Section{Partition: s.Partition, Code: galgo.CodeTransientNotAccepted}
	default:
		s.Current, s.Messages, from.request = m.Current, m, r.PollRequest
	}
	return code == galgo.CodeInvalidSizeBytes
}

// commit stores the offsets of all sections at once. It withholds the messages of a section whose offset is certainly not
// stored. If the outcome is unknown they are delivered, since the next fetch might skip them.
func (f *fetching) commit(ctx context.Context) {
	commit := autoCommit{who: f.who, wanted: cmp.Or(f.Cancel, ctx), to: f.Receiver}
	var sections []*Section
	for i := range f.sections {
		if s := &f.sections[i]; s.Messages != nil {
			sections, commit.partitions = append(sections, s), append(commit.partitions, polledPartition{poll: f.cursors[i].request, messages: s.Messages})
		}
	}
	commit.run(ctx, f.c)
	for i, s := range sections {
		if p := &commit.partitions[i]; p.reverted {
			s.drop(galgo.CodeOK) // as if it had been cancelled before the commit
		} else if code := refusalOf(p.code); code != galgo.CodeOK {
			s.drop(code)
		}
	}
}

func (f *fetching) awaitReverts(ctx context.Context) bool {
	for i := range f.sections {
		if f.sections[i].Code == galgo.CodeOK && !f.c.awaitRevert(ctx, f.Consumer.Kind, f.cursors[i].pollSource, f.Targets[i].Strategy) {
			return false
		}
	}
	return true
}

// refusalOf returns the error of a section whose commit has ended with a code, or CodeOK if it is delivered.
func refusalOf(code galgo.Code) galgo.Code {
	switch code {
	case galgo.CodeInvalidOffset: // The partition was purged, which the next fetch reports.
		return galgo.CodeTransientNotAccepted
	case galgo.CodeTransientNotAccepted, galgo.CodeConsumerGroupPartitionNotOwned, galgo.CodeTooManyConsumerOffsets:
		return code
	}
	return galgo.CodeOK
}
