package admin

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker/dispatch"
	"galgo/internal/metadata/policy"
	"galgo/internal/partition/queue"
)

func retryDeadLetters(c Caller, r adminapi.DeadLetterChoice) (adminapi.DeadLetterResult, error) {
	return changeDeadLetters(c, r, queue.Revive, "retry dead letters")
}

func discardDeadLetters(c Caller, r adminapi.DeadLetterChoice) (adminapi.DeadLetterResult, error) {
	return changeDeadLetters(c, r, queue.Discard, "discard dead letters")
}

func changeDeadLetters(c Caller, r adminapi.DeadLetterChoice, action queue.Action, name string) (none adminapi.DeadLetterResult, _ error) {
	op := policy.ACLAlterConfigs
	if action == queue.Discard {
		op = policy.ACLDelete
	}
	q, err := openQueue(c, r.NamedQueue, op, name)
	if err != nil {
		return none, err
	}
	if r.All == (len(r.Messages) > 0) {
		return none, galgo.Errorf(galgo.CodeInvalidCommand, "the request has %d messages, want either all, or 1 to %d messages", len(r.Messages), adminapi.PageMax)
	}
	// All means those that the queue shows. Whoever reads the dead-letter topic may have handled the others.
	changes := q.ChangeAll(queue.Step{Action: action, State: queue.Dead, To: queue.End})
	if !r.All {
		changes, err = q.choose(r.Messages, action)
	}
	if err != nil {
		return none, err
	}
	done, err := q.changeJobs(name, changes, r.Messages)
	result := adminapi.DeadLetterResult{Count: done.Count, NotDead: done.Unchanged}
	if r.All && err == nil {
		result.Moved, _ = q.countMoved()
	}
	return result, err
}

// countMoved counts the dead letters that have moved to a topic, by whether the queue can bring them back.
func (c queueCall) countMoved() (known, gone uint64) {
	for _, s := range statusesOf(c.Caller, c.Sources, dispatch.Caller.Status) {
		if s != nil {
			exported := s.Messages[queue.Exported]
			known, gone = known+exported, gone+s.Copies-min(s.Copies, exported)
		}
	}
	return known, gone
}

func redriveDeadLetters(c Caller, r adminapi.NamedQueue) (none adminapi.DeadLetterResult, _ error) {
	const name = "redrive dead letters"
	q, err := openQueue(c, r, policy.ACLAlterConfigs, name)
	if err != nil {
		return none, err
	}
	_, gone := q.countMoved()
	done, err := q.changeJobs(name, q.ChangeAll(queue.Step{Action: queue.Revive, To: queue.End}), nil)
	if refusal, ok := errors.AsType[*galgo.Error](err); ok && gone > 0 { // The next try would not know of all.
		err = galgo.Errorf(refusal.Code, "%s; the originals of %d other dead letters are gone", refusal.Detail, gone)
	}
	return adminapi.DeadLetterResult{Count: done.Count, Gone: gone}, err
}

func cancelJobs(c Caller, r adminapi.JobChoice) (adminapi.JobResult, error) {
	return changeOpenJobs(c, r, queue.Cancel, "cancel messages")
}

func runJobs(c Caller, r adminapi.JobChoice) (adminapi.JobResult, error) {
	return changeOpenJobs(c, r, queue.RunNow, "end the delay of messages")
}

func changeOpenJobs(c Caller, r adminapi.JobChoice, action queue.Action, name string) (none adminapi.JobResult, _ error) {
	q, err := openQueue(c, r.NamedQueue, policy.ACLAlterConfigs, name)
	if err != nil {
		return none, err
	}
	changes, err := q.choose(r.Messages, action)
	if err != nil {
		return none, err
	}
	for _, change := range changes {
		if err := q.awaitScan(change.Source, change.Steps[len(change.Steps)-1].To); err != nil {
			return none, err
		}
	}
	return q.changeJobs(name, changes, r.Messages)
}

// awaitScan lets steps find messages that were sent a moment ago.
func (c queueCall) awaitScan(source dispatch.Source, to uint64) error {
	var status queue.Status
	c.Conn().Begin()
	code := c.Conn().Retry(c.Context(), func() (code galgo.Code) {
		status, code = c.Conn().Dispatch(c.Context(), c.Session().Actor).AwaitScan(source, to)
		return code
	})
	switch id := source.Partition.ID; {
	case code == galgo.CodeUnauthorized:
		return galgo.Errorf(code, "changing single messages of queue %q also needs the right to receive from it", c.Name)
	case code != galgo.CodeOK:
		return galgo.Errorf(galgo.CodeTransientNotAccepted, "nothing has changed, because queue %q has not read partition %d up to offset %d yet, or that is unavailable; try again", c.Name, id, to-1)
	case status.Full && status.Next < to:
		return galgo.Errorf(galgo.CodeInvalidOffset, "nothing has changed, because queue %q is full, and reads partition %d only up to offset %d; try again when it has finished earlier messages", c.Name, id, status.Next)
	}
	return nil
}

// choose returns a step for each message, in the order of their places.
func (c queueCall) choose(messages []adminapi.PartitionOffset, action queue.Action) (changes []dispatch.Change, _ error) {
	if len(messages) == 0 || len(messages) > adminapi.PageMax {
		return nil, galgo.Errorf(galgo.CodeInvalidCommand, "the request has %d messages, want 1 to %d", len(messages), adminapi.PageMax)
	}
	byPlace := func(a, b adminapi.PartitionOffset) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
	}
	for _, m := range slices.Compact(slices.SortedFunc(slices.Values(messages), byPlace)) {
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

// changeJobs applies and audits the changes for the chosen messages, or without any for all.
func (c queueCall) changeJobs(name string, changes []dispatch.Change, chosen []adminapi.PartitionOffset) (result adminapi.JobResult, err error) {
	var failed []uint32
	for len(changes) > 0 {
		failed = append(failed, c.apply(changes)...)
		changes = tally(&result, changes, len(chosen) == 0)
	}
	if len(failed) > 0 {
		err = galgo.Errorf(galgo.CodeTransientNotCommitted, "the request to %s of queue %q has taken at least %d, but %s; list them, and try again", name, c.Name, result.Count, unavailable(failed))
	}
	var places []string
	for _, m := range chosen[:min(len(chosen), auditedPartitionsMax)] {
		places = append(places, fmt.Sprint(m.Partition, ":", m.Offset))
	}
	c.auditQueue(name, err, slog.String("chosen", cmp.Or(strings.Join(places, " "), "all")), slog.Uint64("count", result.Count))
	return result, err
}

// tally adds outcomes to a result, and returns what is left to do. That lies at higher offsets, so a message that
// dies again meanwhile is not taken twice.
func tally(result *adminapi.JobResult, changes []dispatch.Change, all bool) (rest []dispatch.Change) {
	for _, change := range changes {
		for i, done := range change.Results {
			step := change.Steps[i]
			if result.Count += done.Count; !all && done.Count == 0 {
				result.Unchanged = append(result.Unchanged, adminapi.PartitionOffset{Partition: change.Source.Partition.ID, Offset: step.From})
			}
			if step.From = done.Next; done.Next < step.To {
				rest = append(rest, dispatch.Change{Source: change.Source, Steps: []queue.Step{step}})
			}
		}
	}
	return rest
}
