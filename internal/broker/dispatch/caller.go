package dispatch

import (
	"cmp"
	"context"
	"slices"
	"time"

	"galgo"
	"galgo/internal/broker/await"
	"galgo/internal/broker/fetch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/partition/queue"
)

// Caller serves one request of a user. It checks the user's rights; quotas and the audit log are left to the protocol.
type Caller struct {
	service *Service
	ctx     context.Context
	waiter  *await.Waiter
	fetcher *fetch.Fetcher
	who     schema.Actor
}

// For returns the caller for the request that a connection is serving.
func (s *Service) For(ctx context.Context, w *await.Waiter, f *fetch.Fetcher, who schema.Actor) Caller {
	return Caller{s, ctx, w, f, who}
}

// check returns CodeOK if the user may take an operation on a source. After a deletion or a purge the code is retriable, and
// the client finds the cause when it looks the source up again.
func (c Caller) check(source Source, op policy.ACLOperation) (*metadata.Topic, galgo.Code) {
	view := c.fetcher.View()
	if _, exists := source.in(view); !exists || !c.service.cfg.Backend.Current() || view.IsRestoringGroup(source.Partition.Group) {
		return nil, galgo.CodeTransientNotAccepted
	}
	t, _ := view.TopicOf(source.Partition)
	if !view.AllowsQueue(c.who, op, t, source.Queue.Name) {
		return nil, galgo.CodeUnauthorized
	}
	return t, galgo.CodeOK
}

// checkListing is check for a look at a source. Its jobs need the right to read the topic, because their reasons may quote messages.
func (c Caller) checkListing(source Source, withJobs bool) galgo.Code {
	t, code := c.check(source, policy.ACLDescribe)
	if code == galgo.CodeOK && withJobs && !c.fetcher.View().Allows(c.who, metadata.RulePoll, t.Stream, t.ID) {
		return galgo.CodeUnauthorized
	}
	return code
}

// Change is steps for one source, and their outcome. Without steps it only makes sure that the queue has started there.
type Change struct {
	Source Source
	// Steps may have any action but Take and List, and any total weight. They must not be changed afterwards.
	Steps []queue.Step

	// Code is CodeInvalidCommand if a step is not valid, and partition.CodeKeysMoved if a queue.GuardedSeek has come too late.
	// Results has one for each step if it is CodeOK; their runs are shared.
	Code    galgo.Code
	Results []queue.Result

	calls []*call
}

// Apply runs changes concurrently, and fills in their outcomes.
func (c Caller) Apply(changes []Change) {
	c.checkChanges(changes)
	c.service.mu.Lock()
	c.submit(changes)
	c.service.mu.Unlock()
	c.awaitChanges(changes)
}

func (c Caller) checkChanges(changes []Change) {
	for i := range changes {
		change := &changes[i]
		_, change.Code = c.check(change.Source, policy.ACLRead)
		change.Results = nil
		for _, s := range change.Steps {
			if s.Action == queue.Take || s.Action.IsQuery() || s.Validate() != nil { // It would fail the op of other workers.
				change.Code = cmp.Or(change.Code, galgo.CodeInvalidCommand)
			}
		}
	}
}

// submit needs Service.mu.
func (c Caller) submit(changes []Change) {
	for i := range changes {
		if change := &changes[i]; change.Code == galgo.CodeOK {
			change.calls = c.service.dispatcherOf(change.Source).submit(change.Steps)
		}
	}
}

func (c Caller) awaitChanges(changes []Change) {
	deadline := c.now().Add(c.service.cfg.Timeout)
	for i := range changes {
		change := &changes[i]
		for _, call := range change.calls {
			if !c.await(call, deadline) || call.code != galgo.CodeOK && len(change.calls) > 1 {
				change.Code = galgo.CodeTransientNotCommitted
				break
			}
			change.Code, change.Results = call.code, append(change.Results, call.results...)
		}
		change.calls = nil
		for i, result := range change.Results {
			if change.Steps[i].WasVoid(result) {
				change.Code = partition.CodeKeysMoved
			}
		}
	}
}

func (c Caller) now() time.Time { return c.service.cfg.Clock.Now() }

func (c Caller) await(call *call, deadline time.Time) bool {
	select {
	case <-call.done:
		return true
	default:
	}
	c.waiter.Flush()
	defer c.waiter.Waits().Start().Stop()
	return c.service.cfg.Clock.Wait(c.ctx, call.done, deadline)
}

// List returns up to queue.ListMax messages of a state from an offset on, and the status of the source. It changes nothing.
func (c Caller) List(source Source, state queue.State, from uint64, count uint32) (queue.Result, queue.Status, galgo.Code) {
	code := c.checkListing(source, count > 0)
	if code != galgo.CodeOK {
		return queue.Result{}, queue.Status{}, code
	}
	return c.service.list(c.ctx, c.waiter, source, queue.Step{Action: queue.List, State: state, From: from, To: queue.End, Count: count})
}

// ListStates is List for several states at one moment, with up to count messages of each between two offsets. The runs ascend.
func (c Caller) ListStates(source Source, states []queue.State, from, to uint64, count uint32) (runs []queue.Run, _ queue.Status, _ galgo.Code) {
	code := c.checkListing(source, true)
	if code != galgo.CodeOK {
		return nil, queue.Status{}, code
	}
	var steps []queue.Step
	for _, state := range states {
		if state != queue.Waiting || source.Queue.Own.Ordered { // Only in an ordered queue do messages wait.
			steps = append(steps, queue.Step{Action: queue.List, State: state, From: from, To: to, Count: count})
		}
	}
	if len(steps) == 0 { // An op without steps is no query.
		status, code := c.Status(source)
		return nil, status, code
	}
	reply, code := c.service.query(c.ctx, c.waiter, source, steps...)
	for _, result := range reply.Results {
		runs = append(runs, result.Runs...)
	}
	slices.SortFunc(runs, func(a, b queue.Run) int { return cmp.Compare(a.From, b.From) })
	return runs, reply.Status, code
}

// Snapshot returns the state of a source for a mirror. The code is retriable until the queue has started there.
func (c Caller) Snapshot(source Source, limit int) (*queue.Snapshot, galgo.Code) {
	code := c.checkListing(source, true)
	t, exists := c.fetcher.View().TopicOf(source.Partition)
	if code != galgo.CodeOK || !exists {
		return nil, cmp.Or(code, galgo.CodeTransientNotAccepted)
	}
	s, epoch := queue.NewCollector(limit, t.Partitions), uint64(0)
	for {
		dumped, status, code := c.service.list(c.ctx, c.waiter, source, queue.Step{Action: queue.Dump, From: s.Next})
		epoch = cmp.Or(epoch, status.Epoch)
		if code != galgo.CodeOK || status.Epoch == 0 || status.Epoch != epoch {
			c.service.Post(source)
			return nil, galgo.CodeTransientNotAccepted
		}
		if !s.Add(dumped, &status) {
			return &s.Snapshot, galgo.CodeOK
		}
	}
}

func (s *Service) list(ctx context.Context, w *await.Waiter, source Source, step queue.Step) (queue.Result, queue.Status, galgo.Code) {
	reply, code := s.query(ctx, w, source, step)
	if code != galgo.CodeOK {
		return queue.Result{}, queue.Status{}, code
	}
	return reply.Results[0], reply.Status, galgo.CodeOK
}

func (s *Service) query(ctx context.Context, w *await.Waiter, source Source, steps ...queue.Step) (queue.Reply, galgo.Code) {
	op := source.newOp(rulesOf(s.cfg.Backend.View(), source.Queue))
	op.Steps = steps
	reply := s.write(ctx, w, source, op)
	if reply.Code != galgo.CodeOK {
		return queue.Reply{}, galgo.CodeTransientNotAccepted
	}
	return *reply.Queue, galgo.CodeOK
}
