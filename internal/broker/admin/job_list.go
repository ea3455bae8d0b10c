package admin

import (
	"slices"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/broker/dispatch"
	"galgo/internal/broker/fetch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/partition/queue"
)

const (
	// jobPageBytes ends a page of messages early.
	jobPageBytes = 1 << 20
	// jobPageCopies is about how many times a response holds them: read, copied and encoded.
	jobPageCopies = 4
)

// finished stands for the state of a message that its queue no longer has.
const finished = queue.States

// jobStates has the name of each state in adminapi.JobStatus.
var jobStates = [...]string{
	queue.Backlog: "ready", queue.Ready: "ready", queue.Waiting: "waiting", queue.Leased: "leased", queue.Retrying: "delayed",
	queue.Scheduled: "delayed", queue.Dead: "dead", queue.Exported: "dead", finished: "finished",
}

// statesNamed returns all states for an empty name.
func statesNamed(name string) (states []queue.State, _ error) {
	for state := range queue.States {
		if name == "" || name == jobStates[state] {
			states = append(states, state)
		}
	}
	if states == nil {
		return nil, galgo.Errorf(galgo.CodeInvalidOptionValue, "the state is %.40q, want ready, waiting, leased, delayed or dead", name)
	}
	return states, nil
}

func statusOf(run queue.Run) adminapi.JobStatus {
	s, at := adminapi.JobStatus{State: jobStates[run.State], Attempts: run.Attempts}, adminapi.TimeOf(min(run.Time, queue.TimeMax)*1000)
	switch run.State {
	case queue.Leased, queue.Retrying, queue.Scheduled:
		s.Until = &at
	case queue.Dead, queue.Exported:
		s.Cause, s.Reason, s.DiedAt, s.Exported = run.Cause.String(), run.Reason, &at, run.State == queue.Exported
	}
	return s
}

// ListDeadLetters is ListJobs for dead letters.
func ListDeadLetters(c Caller, r adminapi.DeadLettersRequest) (adminapi.DeadLetterPage, error) {
	jobs, err := ListJobs(c, adminapi.JobsRequest{DeadLettersRequest: r, State: jobStates[queue.Dead]})
	page := adminapi.DeadLetterPage{Unavailable: jobs.Unavailable, Next: jobs.Next}
	for _, j := range jobs.Jobs {
		page.DeadLetters = append(page.DeadLetters, adminapi.DeadLetter{Partition: j.Partition, Message: j.Message, Death: j.Death()})
	}
	return page, err
}

// jobReader fills a page.
type jobReader struct {
	queueCall
	states      []queue.State
	coldWait    time.Duration // 0 once the page holds messages, or has waited in vain
	page        adminapi.JobPage
	rows, bytes int // that the page may still take
}

// ListJobs reads a page of messages with their states, which counts towards the user's quota.
func ListJobs(c Caller, r adminapi.JobsRequest) (none adminapi.JobPage, _ error) {
	states, err := statesNamed(r.State)
	if err != nil {
		return none, err
	}
	q, err := openQueue(c, r.NamedQueue, policy.ACLDescribe, "")
	if err != nil {
		return none, err
	}
	if !c.May(metadata.RulePoll, q.In) {
		return none, galgo.Errorf(galgo.CodeUnauthorized, "the user may not read the messages of topic %q; grant it the role viewer", q.In.FullName())
	}
	sources := q.Sources[min(r.From.Partition, uint32(len(q.Sources))):]
	if r.OnePartition || r.OnlyFrom {
		if _, err := q.Source(r.From.Partition); err != nil {
			return none, err
		}
		sources = sources[:1]
	}
	f, who := c.Conn().Fetcher(), c.Session().Actor
	bytes, ok := f.AwaitQuota(c.Context(), who, min(jobPageBytes, int(c.Options().ResponseMax/8)))
	if !ok {
		return none, galgo.Errorf(galgo.CodeTransientNotAccepted, "cannot read the messages of queue %q now: %v", r.Name, f.OverQuota())
	}
	ask := dispatch.Caller.AwaitLookahead
	if r.State == jobStates[queue.Dead] { // They must be listed even while a scan cannot go on.
		ask = dispatch.Caller.Status
	}
	statuses := statusesOf(c, sources, ask)
	if !c.Reserve(jobPageCopies * bytes) {
		return none, broker.ErrorOf(galgo.CodeTransientNotAccepted)
	}
	defer broker.LendReserved(c.Query)()
	reader := jobReader{queueCall: q, states: states, coldWait: fetch.ColdWait, rows: adminapi.PageRequest{Limit: r.Limit}.Rows(), bytes: bytes}
	defer func() { f.Charge(who, bytes-reader.bytes) }()
	if r.OnlyFrom {
		err = reader.lookUp(sources[0], r.From.Offset)
		return reader.page, err
	}
	for i, from := 0, r.From.Offset; i < len(sources) && reader.page.Next == nil; i, from = i+1, 0 {
		if statuses[i] == nil || !reader.addPartition(sources[i], statuses[i], from) {
			reader.page.Unavailable = append(reader.page.Unavailable, sources[i].Partition.ID)
		}
	}
	return reader.page, nil
}

// statusesOf has nil for the sources that are unavailable.
func statusesOf(c Caller, sources []dispatch.Source, ask func(dispatch.Caller, dispatch.Source) (queue.Status, galgo.Code)) []*queue.Status {
	statuses := make([]*queue.Status, len(sources))
	askSources(c, len(sources), func(d dispatch.Caller, i int) galgo.Code {
		status, code := ask(d, sources[i])
		if status.Epoch != 0 { // Even if the scan is slow.
			statuses[i] = &status
		}
		return code
	})
	return statuses
}

func (r *jobReader) dispatch() dispatch.Caller {
	r.Conn().Begin()
	return r.Conn().Dispatch(r.Context(), r.Session().Actor)
}

// lookUp adds the message at an offset.
func (r *jobReader) lookUp(source dispatch.Source, offset uint64) error {
	d, p := r.dispatch(), source.Partition
	_, span, code := r.Conn().Fetcher().Peek(r.Context(), p, galgo.FromLast(), false)
	if code == galgo.CodeOK && offset >= span.HighWatermark() {
		return galgo.Errorf(galgo.CodeResourceNotFound, "partition %d has no offset %d, because it ends at %d", p.ID, offset, span.HighWatermark())
	}
	runs, status, listed := d.ListStates(source, r.states, offset, offset+1, 1)
	r.rows, r.bytes = 1, max(r.bytes, 1)
	switch {
	case len(runs) > 0:
	case offset < status.Next:
		runs = []queue.Run{{From: offset, To: offset + 1, State: finished}}
	default:
		runs = []queue.Run{{From: offset, To: offset + 1, State: queue.Backlog}}
	}
	if code != galgo.CodeOK || listed != galgo.CodeOK || status.Epoch == 0 || !r.addRuns(d, source, runs) {
		return galgo.Errorf(galgo.CodeTransientNotAccepted, "cannot look up the message, because %s; try again", unavailable([]uint32{p.ID}))
	}
	return nil
}

// addPartition returns false if the partition is unavailable.
func (r *jobReader) addPartition(source dispatch.Source, status *queue.Status, from uint64) bool {
	d := r.dispatch()
	if slices.ContainsFunc(r.states, func(s queue.State) bool { return status.Messages[s] > 0 }) {
		runs, _, code := d.ListStates(source, r.states, from, queue.End, uint32(r.rows)+1)
		if code != galgo.CodeOK || !r.addRuns(d, source, runs) {
			return false
		}
	}
	if r.page.Next == nil && (slices.Contains(r.states, queue.Backlog) || slices.Contains(r.states, queue.Scheduled)) {
		stats, _ := r.Conn().Fetcher().Stats(r.Context(), source.Partition.Group)
		r.page.Unlisted += stats.EndOffset - min(stats.EndOffset, max(status.Next, from))
	}
	return true
}

// addRuns returns false if the partition is unavailable.
func (r *jobReader) addRuns(d dispatch.Caller, source dispatch.Source, runs []queue.Run) bool {
	for _, run := range runs {
		for from := run.From; from < run.To; {
			if r.rows == 0 || r.bytes <= 0 {
				r.page.Next = &adminapi.PartitionOffset{Partition: source.Partition.ID, Offset: from}
				return true
			}
			var added uint64
			_, cold := r.Conn().Fetcher().RetryCold(r.Context(), r.coldWait, func() (code galgo.Code) {
				added, code = r.addRun(d, source, run.Within(from, from+uint64(r.rows)))
				return code
			})
			if cold || added > 0 {
				r.coldWait = 0
			}
			if from += added; cold && len(r.page.Jobs) > 0 {
				r.rows = 0 // The next page waits for the store.
			} else if added == 0 {
				return false
			}
		}
	}
	return true
}

// addRun returns how many of the first messages of a run it has added. Those that cannot be read are listed too, so that
// they can be discarded.
func (r *jobReader) addRun(d dispatch.Caller, source dispatch.Source, run queue.Run) (uint64, galgo.Code) {
	next, status := run.From, statusOf(run)
	add := func(m galgo.Message, unreadable string) {
		status.Unreadable = unreadable
		r.page.Jobs = append(r.page.Jobs, adminapi.Job{Partition: source.Partition.ID, Message: m, JobStatus: status})
		r.rows, r.bytes, next = r.rows-1, r.bytes-len(m.Payload)-len(m.UserHeaders)-len(run.Reason), next+1
	}
	addMissing := func(below uint64) {
		for next < below {
			add(galgo.Message{Offset: next}, "the topic no longer has the message")
		}
	}
	got := d.ReadListed(source, []queue.Run{run}, r.bytes, func(m galgo.Message, _ *queue.Run) {
		if addMissing(m.Offset); int64(len(m.Payload)+len(m.UserHeaders)) > r.Options().ResponseMax/2 {
			add(galgo.Message{Offset: next}, "the message is too large for this list; read it by its offset")
			return
		}
		m.Payload, m.UserHeaders = slices.Clone(m.Payload), slices.Clone(m.UserHeaders)
		add(m, "")
	})
	if addMissing(run.To - queue.Count(got.Unread)); got.Code == galgo.CodeCannotReadMessage && next < run.To {
		add(galgo.Message{Offset: next}, "the message is corrupt on disk or lost in the store; see galgo cluster status")
	}
	return next - run.From, got.Code
}
