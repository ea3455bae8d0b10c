package groups

import (
	"container/list"
	"context"
	"log/slog"
	"slices"
	"time"

	"galgo"
	"galgo/internal/broker/access"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

const (
	// A batch takes no further request once it has this many requests or commits.
	batchRequestsMax = 1024
	batchCommitsMax  = 1024
	// reusedMax bounds the capacity of the lists that a host keeps between batches.
	reusedMax = 16
	// expectingMax is the number of hosts that may wait for their first member. They have stored nothing, so no quota
	// bounds them. Beyond that number they give up at their next tick; a client that joins later is told that its
	// member id is unknown, and asks for another.
	expectingMax = 1024
)

// QuotaAdvice explains QuotaExceeded.
const QuotaAdvice = "the limit " + metadata.LimitCoordinatedGroupBytes + " is reached: delete this user's unused consumer groups"

// Host runs one coordinated group, in batches: it runs the queued requests, writes their changes and commits as one
// operation, and then releases their responses. Its methods may only be called from the functions that it runs.
//
// A host never reconciles its state with the log. If a write fails, has an unknown outcome, or finds that another
// coordinator has written the group, the host ends and refuses all waiting requests. The next host restores the group
// from the metadata.
type Host[M Membership] struct {
	ctx         context.Context
	coordinator *Coordinator[M]
	name        string

	// The lock of the coordinator guards these.
	queue   []*Call[M] // not run yet
	waiting list.List  // of *Call: all whose callers are waiting
	busy    bool       // a task has its turn
	ended   bool
	due     [paces]bool // it is in the list of that ticker

	// The task whose turn it is owns the rest.
	restored  bool
	requested bool // since the last tick
	view      *metadata.View
	group     M
	version   uint64  // of the group in the metadata
	refusal   Refusal // why the host is ending; callers read it once it has ended
	expecting bool    // it is counted in Coordinator.expecting

	// The current batch.
	commits   []metadata.Commit
	reports   []CommitReporter // one for each commit
	by        schema.Actor
	address   string // of the current request
	responses []*Call[M]
	recreates bool // A commit has found a topic without the group.
	adopts    bool // A commit has found the group with offsets that are in the partitions.

	inTopic groupInTopic
}

// groupInTopic is the last result of GroupIn. Only the id outlives the batch.
type groupInTopic struct {
	view  *metadata.View
	topic *metadata.Topic
	group *metadata.ConsumerGroup
	id    uint32
}

func (h *Host[M]) Name() string { return h.name }

// Group returns the group's membership state machine.
func (h *Host[M]) Group() M { return h.group }

// View returns the metadata on which the current batch decides.
func (h *Host[M]) View() *metadata.View { return h.view }

// ViewFrom is View as it decides for a client's address.
func (h *Host[M]) ViewFrom(address string) *metadata.View {
	if !h.view.DependsOnOrigin() {
		return h.view
	}
	return h.coordinator.service.cfg.Fetch.Access().From(h.view, access.HostOf(address))
}

// GroupIn returns the part of the group in a topic as View has it, or nil.
func (h *Host[M]) GroupIn(t *metadata.Topic) *metadata.ConsumerGroup {
	last := &h.inTopic
	if last.view == h.view && last.topic == t {
		return last.group
	}
	g, ok := h.view.ConsumerGroupAt(t.Stream, t.ID, last.id) // The search for a name costs five times as much.
	if !ok || g.Name != h.name {
		g, ok = h.view.ConsumerGroup(t, galgo.NamedID(h.name))
	}
	last.view, last.topic, last.group = h.view, t, g
	if ok {
		last.id = g.ID
	}
	return g
}

// Now returns the time of the node's clock.
func (h *Host[M]) Now() time.Time { return h.coordinator.service.cfg.Clock.Now() }

// Exists reports whether the group is stored in the metadata.
func (h *Host[M]) Exists() bool { return h.version > 0 }

func (h *Host[M]) members() int {
	n, _ := h.group.Size()
	return n
}

func (h *Host[M]) countExpecting() {
	expecting := h.refusal == 0 && h.members() == 0 && !h.group.Idle()
	switch {
	case expecting && !h.expecting:
		h.coordinator.expecting.Add(1)
	case !expecting && h.expecting:
		h.coordinator.expecting.Add(-1)
	}
	h.expecting = expecting
}

func (h *Host[M]) shedLoad() {
	if h.expecting && h.coordinator.expecting.Load() > expectingMax {
		h.group.ForgetNewIDs()
	}
}

func (h *Host[M]) refreshView() { h.view = h.coordinator.service.cfg.Backend.View() }

func (h *Host[M]) restore() {
	stored := Stored(h.view, h.name)
	h.version, h.group = stored.Version, h.coordinator.restore(h, stored.Generation, stored.CoordinatorState)
	h.restored = true
}

// beginBatch reports whether this node still coordinates the group, and nobody else has written it.
func (h *Host[M]) beginBatch() bool {
	view, coordinating := h.coordinator.service.Coordinating()
	h.view = view
	switch {
	case !coordinating, h.ctx.Err() != nil:
		h.refusal = NotCoordinator
	case !h.restored:
		h.restore()
	case Stored(view, h.name).Version == h.version:
	case h.group.Idle() && !h.group.Changed() && len(h.responses) == 0: // It knows nothing that the metadata lacks.
		h.restore()
	default:
		h.refusal = NotCoordinator
	}
	return h.refusal == 0
}

// drainQueue reports whether it has run all queued requests.
func (h *Host[M]) drainQueue() bool {
	for n := 0; n < batchRequestsMax && len(h.commits) < batchCommitsMax && h.refusal == 0; n++ {
		request := h.next()
		if request == nil {
			return true
		}
		request.Run(h)
	}
	return false
}

// flush writes the changes and commits of the batch, and then releases its responses.
func (h *Host[M]) flush() {
	w := metadata.GroupWrite{Commits: h.commits}
	if h.group.Changed() || h.recreates && h.members() > 0 { // The write that creates the group in a topic again must include the members.
		members, first := h.group.Size()
		generation, state := h.group.Snapshot()
		w.Rebalance = &metadata.Rebalance{Generation: generation, Members: uint32(members), CoordinatorState: state, By: first}
		w.Subscribers = h.group.Subscribers()
	}
	if h.refusal == 0 && (w.Rebalance != nil || len(w.Commits) > 0) {
		r := h.write(w)
		for i := range r.Commits {
			h.reports[i].Report(r.Of(i))
		}
		h.endOnError(r.Code)
	}
	if h.refusal == 0 {
		h.coordinator.release(h.responses)
	}
	h.commits, h.reports, h.responses = emptied(h.commits), emptied(h.reports), emptied(h.responses)
	h.inTopic, h.recreates, h.adopts = groupInTopic{id: h.inTopic.id}, false, false
}

// emptied keeps the memory of a short list for the next batch.
func emptied[T any](list []T) []T {
	if cap(list) > reusedMax {
		return nil
	}
	clear(list)
	return list[:0]
}

func (h *Host[M]) write(w metadata.GroupWrite) metadata.GroupResult {
	service := h.coordinator.service
	w.Name, w.After = h.name, h.version
	if h.adopts {
		view := service.cfg.Backend.View()
		w.Adoptions = service.newInternalConsumer().adoptions(h.ctx, view, h.by, groupsToMove(view, &w))
	}
	op, r := h.coordinator.batcher.write(h.ctx, metadata.UserWrite{User: h.by.User, GroupWrite: w})
	if r.Code == galgo.CodeOK {
		h.version = op
	}
	return r
}

// endOnError ends the host after a failed write. It logs the reason, because most responses about groups carry no text.
func (h *Host[M]) endOnError(code galgo.Code) {
	service := h.coordinator.service
	switch code {
	case galgo.CodeOK:
	case metadata.GroupStateFull:
		h.refusal = QuotaExceeded
		service.cfg.Limits.Refused(metadata.LimitCoordinatedGroupBytes, slog.String("group", h.name), slog.String("advice", QuotaAdvice))
	case galgo.CodeInvalidCommand:
		h.refusal = TooLarge
		service.cfg.Warn("cannot store the state of a Kafka consumer group, so its pending requests fail; its committed offsets are safe", slog.String("group", h.name),
			slog.String("reason", "its members and assignments are too large: split it into several groups"))
	default:
		h.refusal = NotCoordinator
	}
}

// Admit checks a join again if the members belong to another user, because they may have joined after the caller's
// check. If the joining user owns the group, those members are removed, and evicted is true.
func (h *Host[M]) Admit(who schema.Actor, address string) (ok, evicted bool) {
	if members, first := h.group.Size(); members == 0 || first == who {
		return true, false
	}
	h.flush()
	h.refreshView()
	switch view := h.ViewFrom(address); {
	case view.AllowsCoordinatedGroup(who, policy.ACLRead, h.name):
		return true, false
	case view.MayReclaimGroup(who, h.name):
		h.group.RemoveAll()
		return true, true
	}
	return false, false
}

// BeginCommits must precede the commits of a request. One write holds the commits of only one user, who becomes the
// owner of the groups that they create, so the commits of another user are flushed first.
func (h *Host[M]) BeginCommits(by schema.Actor, address string) {
	if by != h.by && len(h.commits) > 0 {
		h.flush()
		h.refreshView()
	}
	h.by, h.address = by, address
}

// CommitReporter gets the outcome of a commit.
type CommitReporter interface{ Report(metadata.CommitResult) }

// ReportFunc is a function that is a CommitReporter.
type ReportFunc func(metadata.CommitResult)

func (f ReportFunc) Report(result metadata.CommitResult) { f(result) }

// Commit adds a commit in a topic that the user may poll to the batch. Its outcome is reported before the response is
// released. Commit returns false, and reports nothing, if the user may not use the group in that topic.
func (h *Host[M]) Commit(t *metadata.Topic, c metadata.Commit, reporter CommitReporter) bool {
	op := policy.ACLRead
	if c.Forget {
		op = policy.ACLDelete
	}
	switch g := h.GroupIn(t); {
	case !h.ViewFrom(h.address).AllowsCoordinatedGroupIn(h.by, op, t, h.name):
		return false
	case g != nil && len(g.Members) > 0: // The metadata would refuse it too, but would leave an empty group behind.
		reporter.Report(metadata.CommitGroupOccupied)
	default:
		h.commits, h.reports = append(h.commits, c), append(h.reports, reporter)
		h.recreates, h.adopts = h.recreates || g == nil || g.Subscription == nil, h.adopts || g != nil && !g.KeepsOffsets()
	}
	return true
}

// MayCommitFromOutside reports whether the user of BeginCommits may commit in a topic without being a member.
func (h *Host[M]) MayCommitFromOutside(t *metadata.Topic) bool {
	return h.ViewFrom(h.address).MayCommitFromOutside(h.by, h.GroupIn(t))
}

// Delete flushes the batch and deletes the group. In topics where the group belongs to other users its offsets remain,
// and the user no longer sees the group.
func (h *Host[M]) Delete(by schema.Actor, address string) Refusal {
	h.flush()
	h.refreshView()
	view := h.ViewFrom(address)
	all := view.Subscriptions(h.name)
	own := slices.DeleteFunc(slices.Clone(all), func(g *metadata.ConsumerGroup) bool {
		// An owner may clean up after losing the permission.
		return !view.AllowsCoordinatedGroupIn(by, policy.ACLDelete, view.TopicOfGroup(g), h.name) && !view.OwnsGroup(by, g)
	})
	switch {
	case h.refusal != 0:
		return h.refusal
	case len(own) == 0 && len(all) > 0:
		return Unauthorized
	case h.members() > 0, slices.ContainsFunc(own, func(g *metadata.ConsumerGroup) bool { return g.MemberCount() > 0 }):
		return NotEmpty
	case !h.Exists():
		return NotFound
	}
	w := metadata.GroupWrite{Delete: true}
	if len(own) < len(all) {
		w = metadata.GroupWrite{Commits: deleteOffsets(view, own)}
	}
	h.by = by
	code := h.write(w).Code
	if code == metadata.GroupInUse {
		return NotEmpty
	}
	h.endOnError(code)
	h.refreshView()
	h.restore()
	return h.refusal
}

// deleteOffsets returns the commits that delete all offsets of the groups.
func deleteOffsets(view *metadata.View, groups []*metadata.ConsumerGroup) (commits []metadata.Commit) {
	for _, g := range groups {
		for _, o := range g.Subscription.Offsets {
			if p, ok := view.PartitionAt(g.Stream, g.Topic, o.Partition); ok {
				c := metadata.CommitIn(p, 0, metadata.NoEpoch, "")
				c.Forget = true
				commits = append(commits, c)
			}
		}
	}
	return commits
}
