package admin

import (
	"cmp"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/broker/dispatch"
	"galgo/internal/broker/fetch"
	"galgo/internal/metadata/policy"
	"galgo/internal/partition/queue"
)

const (
	// deadLetterBytes ends a page of dead letters early.
	deadLetterBytes = 1 << 20
	// deadLetterCopies is about how many times a response holds them: read, copied and encoded.
	deadLetterCopies = 4
)

// deadLetterReader fills a page.
type deadLetterReader struct {
	queueCall
	coldWait    time.Duration // 0 once the page holds messages, or has waited in vain
	page        adminapi.DeadLetterPage
	rows, bytes int // that the page may still take
}

// ListDeadLetters reads a page of dead letters, which counts towards the user's quota.
func ListDeadLetters(c Caller, r adminapi.DeadLettersRequest) (none adminapi.DeadLetterPage, _ error) {
	q, err := openQueue(c, r.NamedQueue, policy.ACLRead, "")
	if err != nil {
		return none, err
	}
	sources := q.Sources[min(r.From.Partition, uint32(len(q.Sources))):]
	if r.OnePartition {
		if _, err := q.Source(r.From.Partition); err != nil {
			return none, err
		}
		sources = sources[:1]
	}
	f, who := c.Conn().Fetcher(), c.Session().Actor
	bytes, ok := f.AwaitQuota(c.Context(), who, min(deadLetterBytes, int(c.Options().ResponseMax/8)))
	if !ok {
		return none, galgo.Errorf(galgo.CodeTransientNotAccepted, "cannot read the dead letters of queue %q now: %v", r.Name, f.OverQuota())
	}
	statuses := make([]*queue.Status, len(sources))
	askSources(c, len(sources), func(d dispatch.Caller, i int) galgo.Code {
		_, status, code := d.List(sources[i], queue.Dead, queue.End, 0)
		if code == galgo.CodeOK {
			statuses[i] = &status
		}
		return code
	})
	if !c.Reserve(deadLetterCopies * bytes) {
		return none, broker.ErrorOf(galgo.CodeTransientNotAccepted)
	}
	defer broker.LendReserved(c.Query)()
	reader := deadLetterReader{coldWait: fetch.ColdWait, queueCall: q, rows: adminapi.PageRequest{Limit: r.Limit}.Rows(), bytes: bytes}
	for i, from := 0, r.From.Offset; i < len(sources) && reader.page.Next == nil; i, from = i+1, 0 {
		if s := statuses[i]; s == nil || s.Messages[queue.Dead]+s.Messages[queue.Exported] > 0 && !reader.addPartition(sources[i], from) {
			reader.page.Unavailable = append(reader.page.Unavailable, sources[i].Partition.ID)
		}
	}
	f.Charge(who, bytes-reader.bytes)
	return reader.page, nil
}

// addPartition returns false if the partition is unavailable.
func (r *deadLetterReader) addPartition(source dispatch.Source, from uint64) bool {
	r.Conn().Begin()
	d := r.Conn().Dispatch(r.Context(), r.Session().Actor)
	var runs []queue.Run
	for _, state := range []queue.State{queue.Dead, queue.Exported} {
		listed, _, code := d.List(source, state, from, uint32(r.rows)+1)
		if code != galgo.CodeOK {
			return false
		}
		runs = append(runs, listed.Runs...)
	}
	slices.SortFunc(runs, func(a, b queue.Run) int { return cmp.Compare(a.From, b.From) })
	for _, run := range runs {
		for from = max(from, run.From); from < run.To; { // An export between the two lists makes runs overlap.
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
			if from += added; cold && len(r.page.DeadLetters) > 0 {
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
func (r *deadLetterReader) addRun(d dispatch.Caller, source dispatch.Source, run queue.Run) (uint64, galgo.Code) {
	next := run.From
	add := func(m galgo.Message, unreadable string) {
		r.page.DeadLetters = append(r.page.DeadLetters, adminapi.DeadLetter{Partition: source.Partition.ID, Message: m, Death: adminapi.Death{
			Attempts: run.Attempts, Cause: run.Cause.String(), Reason: run.Reason, DiedAt: adminapi.TimeOf(run.Time * 1000),
			Exported: run.State == queue.Exported, Unreadable: unreadable,
		}})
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

func retryDeadLetters(c Caller, r adminapi.DeadLetterChoice) (adminapi.DeadLetterResult, error) {
	return changeDeadLetters(c, r, queue.Revive, "retry dead letters")
}

func discardDeadLetters(c Caller, r adminapi.DeadLetterChoice) (adminapi.DeadLetterResult, error) {
	return changeDeadLetters(c, r, queue.Discard, "discard dead letters")
}

func changeDeadLetters(c Caller, r adminapi.DeadLetterChoice, action queue.Action, name string) (result adminapi.DeadLetterResult, _ error) {
	q, err := openQueue(c, r.NamedQueue, policy.ACLRead, name)
	if err != nil {
		return result, err
	}
	changes, err := q.choose(r, action)
	if err != nil {
		return result, err
	}
	var failed []uint32
	for len(changes) > 0 {
		failed = append(failed, q.apply(changes)...)
		changes = tallyDeadLetters(&result, changes, r.All)
	}
	if len(failed) > 0 {
		err = galgo.Errorf(galgo.CodeTransientNotCommitted, "the request to %s of queue %q has taken at least %d, but %s; list the dead letters, and try again", name, r.Name, result.Count, unavailable(failed))
	}
	var chosen []string
	for _, m := range r.Messages[:min(len(r.Messages), auditedPartitionsMax)] {
		chosen = append(chosen, fmt.Sprint(m.Partition, ":", m.Offset))
	}
	q.auditQueue(name, err, slog.String("chosen", cmp.Or(strings.Join(chosen, " "), "all")), slog.Uint64("count", result.Count))
	return result, err
}

func (c queueCall) choose(r adminapi.DeadLetterChoice, action queue.Action) (changes []dispatch.Change, _ error) {
	switch {
	case r.All == (len(r.Messages) > 0), len(r.Messages) > adminapi.PageMax:
		return nil, galgo.Errorf(galgo.CodeInvalidCommand, "the request has %d messages, want either all, or 1 to %d messages", len(r.Messages), adminapi.PageMax)
	case r.All: // It means those that the queue shows. Whoever reads the dead-letter topic may have handled the others.
		return c.ChangeAll(queue.Step{Action: action, State: queue.Dead, To: queue.End}), nil
	}
	byPlace := func(a, b adminapi.PartitionOffset) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
	}
	for _, m := range slices.Compact(slices.SortedFunc(slices.Values(r.Messages), byPlace)) {
		source, err := c.Source(m.Partition)
		if err != nil {
			return nil, err
		}
		if len(changes) == 0 || changes[len(changes)-1].Source != source {
			changes = append(changes, dispatch.Change{Source: source})
		}
		last := &changes[len(changes)-1]
		last.Steps = append(last.Steps, queue.Step{Action: action, From: m.Offset, To: max(m.Offset+1, m.Offset)})
	}
	return changes, nil
}

// tallyDeadLetters adds outcomes to a result, and returns what is left to do. That lies at higher offsets, so a message that
// dies again meanwhile is not taken twice.
func tallyDeadLetters(result *adminapi.DeadLetterResult, changes []dispatch.Change, all bool) (rest []dispatch.Change) {
	for _, change := range changes {
		for i, done := range change.Results {
			step := change.Steps[i]
			if result.Count += done.Count; !all && done.Count == 0 {
				result.NotDead = append(result.NotDead, adminapi.PartitionOffset{Partition: change.Source.Partition.ID, Offset: step.From})
			}
			if step.From = done.Next; done.Next < step.To {
				rest = append(rest, dispatch.Change{Source: change.Source, Steps: []queue.Step{step}})
			}
		}
	}
	return rest
}
