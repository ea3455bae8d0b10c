package groups

import (
	"container/list"
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"galgo"
	"galgo/internal/broker/access"
	"galgo/internal/broker/await"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

const (
	// A group ticks at rebalanceTick while it collects joins, and otherwise at stableTick.
	rebalanceTick = 50 * time.Millisecond
	stableTick    = 500 * time.Millisecond
	// A batch takes no further request once it has this many requests or commits.
	batchRequestsMax = 1024
	batchCommitsMax  = 1024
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
	wake        await.Signal

	// The lock of the coordinator guards these.
	queue   []*call   // not run yet
	waiting list.List // of *call: all whose callers are waiting

	consumer  *Consumer
	view      *metadata.View
	group     M
	version   uint64  // of the group in the metadata
	refusal   Refusal // why the host is ending; callers read it after retire
	expecting bool    // it is counted in Coordinator.expecting

	// The current batch.
	commits   []metadata.Commit
	reports   []func(metadata.CommitResult) // one for each commit
	by        metadata.Actor
	address   string // of the current request
	responses []*call
}

func (h *Host[M]) Name() string { return h.name }

// Group returns the group's membership state machine.
func (h *Host[M]) Group() M { return h.group }

// View returns the metadata on which the current batch decides.
func (h *Host[M]) View() *metadata.View { return h.view }

// ViewFrom is View as it decides for a client's address.
func (h *Host[M]) ViewFrom(address string) *metadata.View {
	return h.coordinator.service.cfg.Fetch.Access().From(h.view, access.HostOf(address))
}

// Now returns the time of the node's clock.
func (h *Host[M]) Now() time.Time { return h.coordinator.service.cfg.Clock.Now() }

// Exists reports whether the group is stored in the metadata.
func (h *Host[M]) Exists() bool { return h.version > 0 }

func (h *Host[M]) run() {
	h.consumer = h.coordinator.service.newInternalConsumer()
	h.restore()
	for tick := rebalanceTick; ; {
		first := h.awaitRequest(h.Now().Add(tick))
		if h.ctx.Err() != nil {
			h.refusal = NotCoordinator
		} else {
			h.runBatch(first)
		}
		h.countExpecting()
		if (h.refusal != 0 || h.group.Idle()) && h.coordinator.retire(h) {
			return
		}
		tick = stableTick
		if h.group.Rebalancing() {
			tick = rebalanceTick
		}
	}
}

// awaitRequest returns the next request, or shedLoad at the deadline.
func (h *Host[M]) awaitRequest(deadline time.Time) func() {
	for {
		if run := h.next(); run != nil {
			return run
		}
		if !h.coordinator.service.cfg.Clock.Wait(h.ctx, h.wake, deadline) {
			return h.shedLoad
		}
	}
}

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
	h.refreshView()
	stored := Stored(h.view, h.name)
	h.version, h.group = stored.Version, h.coordinator.restore(h, stored.Generation, stored.CoordinatorState)
}

func (h *Host[M]) runBatch(first func()) {
	view, coordinating := h.coordinator.service.Coordinating()
	if !coordinating || Stored(view, h.name).Version != h.version {
		h.refusal = NotCoordinator
		return
	}
	h.view = view
	first()
	// Heartbeats may have queued up behind a slow write. They run before the tick, or their members would time out.
	if h.drainQueue() {
		h.group.Tick()
	}
	h.flush()
}

// drainQueue reports whether it has run all queued requests.
func (h *Host[M]) drainQueue() bool {
	for n := 0; n < batchRequestsMax && len(h.commits) < batchCommitsMax && h.refusal == 0; n++ {
		run := h.next()
		if run == nil {
			return true
		}
		run()
	}
	return false
}

// flush writes the changes and commits of the batch, and then releases its responses.
func (h *Host[M]) flush() {
	w := metadata.GroupWrite{Commits: h.commits}
	if h.group.Changed() || h.commitRecreatesGroup() {
		members, first := h.group.Size()
		generation, state := h.group.Snapshot()
		w.Rebalance = &metadata.Rebalance{Generation: generation, Members: uint32(members), CoordinatorState: state, By: first}
		w.Subscribers = h.group.Subscribers()
	}
	if h.refusal == 0 && (w.Rebalance != nil || len(w.Commits) > 0) {
		outcomes, code := h.write(w)
		for i, o := range outcomes {
			h.reports[i](o)
		}
		h.endOnError(code)
	}
	if h.refusal == 0 {
		h.coordinator.release(h.responses)
	}
	h.commits, h.reports, h.responses = nil, nil, nil
}

// commitRecreatesGroup reports whether a commit goes to a topic in which the group was deleted. The commit creates it
// again there, and the write must then include the members.
func (h *Host[M]) commitRecreatesGroup() bool {
	for _, c := range h.commits {
		if p, ok := h.view.PartitionOf(c.Group); ok && h.members() > 0 {
			if g := groupNamed(h.view, p, h.name); g == nil || g.Subscription == nil {
				return true
			}
		}
	}
	return false
}

func (h *Host[M]) write(w metadata.GroupWrite) ([]metadata.CommitResult, galgo.Code) {
	if !h.coordinator.service.cfg.Backend.Cluster(netip.Addr{}).Levels.Supports(schema.Level2) {
		return nil, galgo.CodeFeatureUnavailable
	}
	w.Name, w.After = h.name, h.version
	op, outcomes, code := h.consumer.writeCoordinated(h.ctx, h.by, w)
	if code == galgo.CodeOK {
		h.version = op
	}
	return outcomes, code
}

// endOnError ends the host after a failed write. It logs the reason, because most responses about groups carry no text.
func (h *Host[M]) endOnError(code galgo.Code) {
	service := h.coordinator.service
	var reason string
	switch code {
	case galgo.CodeOK:
	case galgo.CodeFeatureUnavailable:
		h.refusal, reason = Unavailable, service.UpgradeNeeded()
	case metadata.GroupStateFull:
		h.refusal = QuotaExceeded
		service.cfg.Limits.Refused(metadata.LimitCoordinatedGroupBytes, slog.String("group", h.name), slog.String("advice", QuotaAdvice))
	case galgo.CodeInvalidCommand:
		h.refusal, reason = TooLarge, "its members and assignments are too large: split it into several groups"
	default:
		h.refusal = NotCoordinator
	}
	if reason != "" {
		service.cfg.Warn("cannot store the state of a Kafka consumer group, so its pending requests fail; its committed offsets are safe", slog.String("group", h.name), slog.String("reason", reason))
	}
}

// Admit checks a join again if the members belong to another user, because they may have joined after the caller's
// check. If the joining user owns the group, those members are removed, and evicted is true.
func (h *Host[M]) Admit(who metadata.Actor, address string) (ok, evicted bool) {
	if members, first := h.group.Size(); members == 0 || first == who {
		return true, false
	}
	h.flush()
	h.refreshView()
	switch view := h.ViewFrom(address); {
	case view.AllowsCoordinatedGroup(who, metadata.ACLRead, h.name):
		return true, false
	case view.MayReclaimGroup(who, h.name):
		h.group.RemoveAll()
		return true, true
	}
	return false, false
}

// BeginCommits must precede the commits of a request. One write holds the commits of only one user, who becomes the
// owner of the groups that they create, so the commits of another user are flushed first.
func (h *Host[M]) BeginCommits(by metadata.Actor, address string) {
	if by != h.by && len(h.commits) > 0 {
		h.flush()
		h.refreshView()
	}
	h.by, h.address = by, address
}

// Commit adds a commit in a topic that the user may poll to the batch. report gets its outcome before the response is
// released. Commit returns false, and does not call report, if the user may not use the group in that topic.
func (h *Host[M]) Commit(t *metadata.Topic, c metadata.Commit, report func(metadata.CommitResult)) bool {
	op := metadata.ACLRead
	if c.Forget {
		op = metadata.ACLDelete
	}
	switch {
	case !h.ViewFrom(h.address).AllowsCoordinatedGroupIn(h.by, op, t, h.name):
		return false
	case HasNativeMembers(h.view, t, h.name): // The metadata would refuse it too, but would leave an empty group behind.
		report(metadata.CommitGroupOccupied)
	default:
		h.commits, h.reports = append(h.commits, c), append(h.reports, report)
	}
	return true
}

// Delete flushes the batch and deletes the group. In topics where the group belongs to other users its offsets remain,
// and the user no longer sees the group.
func (h *Host[M]) Delete(by metadata.Actor, address string) Refusal {
	h.flush()
	h.refreshView()
	view := h.ViewFrom(address)
	all := view.Subscriptions(h.name)
	own := slices.DeleteFunc(slices.Clone(all), func(g *metadata.ConsumerGroup) bool {
		// An owner may clean up after losing the permission.
		return !view.AllowsCoordinatedGroupIn(by, metadata.ACLDelete, view.TopicOfGroup(g), h.name) && !view.OwnsGroup(by, g)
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
	_, code := h.write(w)
	if code == metadata.GroupInUse {
		return NotEmpty
	}
	h.endOnError(code)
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
