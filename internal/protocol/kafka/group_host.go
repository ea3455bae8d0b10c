package kafka

import (
	"context"
	"crypto/rand"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/protocol/kafka/coordinator"
)

const (
	// How often a group looks at the time: while a round gathers members, and else.
	roundTick = 50 * time.Millisecond
	groupTick = 500 * time.Millisecond
	// One write to the log serves so many requests; it takes no further one once it has so many commits.
	turnCalls   = 1024
	turnCommits = 1024
)

// groupHost runs one group on a goroutine, in turns: it takes the requests that wait, writes what they have changed as one
// operation, and lets their answers go. When it is in doubt about the log it ends, and all that wait are refused. The next
// host begins with what the log has.
type groupHost struct {
	ctx    context.Context
	server *Server
	name   string
	users  atomic.Int32
	calls  chan func()
	ended  chan struct{}
	err    *kerr.Error // why it has ended

	conn    *broker.Conn
	view    *metadata.View
	group   *coordinator.Group
	version uint64 // of the group in the metadata

	expecting bool // see groupHosts

	// Of the present turn.
	commits  []metadata.Commit
	outcomes []*int16 // where the code of each commit goes
	by       metadata.Actor
	outbox   []func()
}

func (h *groupHost) run() {
	h.conn = h.server.broker.Visit(0, "")
	h.restore()
	for tick := time.NewTimer(roundTick); ; {
		select {
		case call := <-h.calls:
			h.turn(call)
		case <-tick.C:
			h.turn(h.shedLoad)
		case <-h.ctx.Done():
			h.err = kerr.NotCoordinator
		}
		h.countExpecting()
		if (h.err != nil || h.group.Idle()) && h.server.groups.retire(h) {
			return
		}
		if tick.Reset(groupTick); h.group.State == coordinator.Preparing {
			tick.Reset(roundTick)
		}
	}
}

func (h *groupHost) countExpecting() {
	expecting := h.err == nil && len(h.group.Members) == 0 && !h.group.Idle()
	switch all := &h.server.groups; {
	case expecting && !h.expecting:
		all.expecting.Add(1)
	case !expecting && h.expecting:
		all.expecting.Add(-1)
	}
	h.expecting = expecting
}

func (h *groupHost) shedLoad() {
	if h.expecting && h.server.groups.expecting.Load() > expectingMax {
		h.group.ForgetNewIDs()
	}
}

func (h *groupHost) restore() {
	h.view, _ = h.conn.Coordinating()
	k := storedGroup(h.view, h.name)
	env := coordinator.Env{Now: time.Now, NewID: rand.Text, Topics: h.topicsOf}
	h.version, h.group = k.Version, coordinator.Restore(env, int32(k.Generation), k.CoordinatorState)
}

// storedGroup has the version 0 if there is none.
func storedGroup(view *metadata.View, name string) *metadata.CoordinatedGroup {
	if k, ok := view.CoordinatedGroup(name); ok {
		return k
	}
	return new(metadata.CoordinatedGroup)
}

func (h *groupHost) turn(first func()) {
	var here bool
	if h.view, here = h.conn.Coordinating(); !here || storedGroup(h.view, h.name).Version != h.version {
		h.err = kerr.NotCoordinator
		return
	}
	first()
	// Heartbeats that have waited for a slow write come before the look at the time.
	if h.takeWaiting() {
		h.group.Tick()
	}
	h.flush()
}

// takeWaiting reports whether it has run all calls that wait.
func (h *groupHost) takeWaiting() bool {
	for n := 0; n < turnCalls && len(h.commits) < turnCommits && h.err == nil; n++ {
		select {
		case call := <-h.calls:
			call()
		default:
			return true
		}
	}
	return false
}

// flush writes what has changed, and then lets the answers go.
func (h *groupHost) flush() {
	w := metadata.GroupWrite{Commits: h.commits}
	if h.group.Changed() || h.showsNoMembers() {
		w.Rebalance, w.Subscribers = h.round(), h.readers()
	}
	if h.err == nil && (w.Rebalance != nil || len(w.Commits) > 0) {
		outcomes, code := h.write(w)
		for i, o := range outcomes {
			*h.outcomes[i] = coordinator.Code(commitErrors[o])
		}
		h.endUnless(code)
	}
	if h.err == nil {
		for _, send := range h.outbox {
			send()
		}
	}
	h.commits, h.outcomes, h.outbox = nil, nil, nil
}

var commitErrors = map[metadata.CommitResult]*kerr.Error{
	metadata.CommitPartitionGone: kerr.UnknownTopicOrPartition,
	metadata.CommitGroupOccupied: kerr.UnknownMemberID, // as for anybody who commits in a group of others
	metadata.CommitNotAdopted:    kerr.CoordinatorLoadInProgress,
	metadata.CommitTooManyGroups: kerr.PolicyViolation,
}

// showsNoMembers reports whether a commit makes a consumer group, which would lack the members: somebody has deleted it.
func (h *groupHost) showsNoMembers() bool {
	for _, c := range h.commits {
		if p, ok := h.view.PartitionOf(c.Group); ok && len(h.group.Members) > 0 {
			t, _ := h.view.TopicOf(p)
			if g, ok := h.view.ConsumerGroup(t, galgo.NamedID(h.name)); !ok || g.Subscription == nil {
				return true
			}
		}
	}
	return false
}

func (h *groupHost) round() *metadata.Rebalance {
	g := h.group
	round := &metadata.Rebalance{Generation: uint32(g.Generation), Members: uint32(len(g.Members)), CoordinatorState: g.Memo()}
	if len(g.Members) > 0 {
		round.By = g.Members[0].Actor()
	}
	return round
}

func (h *groupHost) write(w metadata.GroupWrite) ([]metadata.CommitResult, galgo.Code) {
	w.Name, w.After = h.name, h.version
	written, code := h.conn.WriteKafkaGroup(h.ctx, h.by, w)
	if code == galgo.CodeOK {
		h.version = written.Version
	}
	return written.Outcomes, code
}

const kafkaGroupsFull = "the limit " + metadata.LimitCoordinatedGroupBytes + " is reached: delete the groups of this user that are not used any more"

// endUnless ends the host after a write that has failed. Most answers about groups have no text, so the log has the reason.
func (h *groupHost) endUnless(code galgo.Code) {
	var why string
	switch code {
	case galgo.CodeOK:
	case galgo.CodeFeatureUnavailable:
		h.err, why = kerr.CoordinatorNotAvailable, olderNodes(h.conn)
	case metadata.GroupStateFull:
		h.err = kerr.PolicyViolation
		h.server.broker.Limits().Refused(metadata.LimitCoordinatedGroupBytes, slog.String("group", h.name), slog.String("advice", kafkaGroupsFull))
	case galgo.CodeInvalidCommand:
		h.err, why = kerr.GroupMaxSizeReached, "its members and assignments are too large: split it into several"
	default:
		h.err = kerr.NotCoordinator
	}
	if why != "" {
		h.server.broker.Fault("group of Kafka clients not stored", slog.String("group", h.name), slog.String("reason", why))
	}
}

// commitAs prepares for commits of a user. One write has the commits of one user, who owns the groups that they make.
func (h *groupHost) commitAs(by metadata.Actor) {
	if by != h.by && len(h.commits) > 0 {
		h.flush()
		h.view, _ = h.conn.Coordinating()
	}
	h.by = by
}

// delete deletes the group, behind what the turn has done so far. Offsets in topics where the group belongs to other
// users stay, and the user no longer sees the group.
func (h *groupHost) delete(by metadata.Actor) *kerr.Error {
	h.flush()
	view, _ := h.conn.Coordinating()
	all := view.Subscriptions(h.name)
	own := slices.DeleteFunc(slices.Clone(all), func(g *metadata.ConsumerGroup) bool {
		return !view.MayUseCoordinatedGroup(by, g) && g.Subscription.Owner != by // an owner may clean up after its right is gone
	})
	switch {
	case h.err != nil:
		return h.err
	case len(own) == 0 && len(all) > 0:
		return kerr.GroupAuthorizationFailed
	case len(h.group.Members) > 0, slices.ContainsFunc(own, func(g *metadata.ConsumerGroup) bool { return g.MemberCount() > 0 }):
		return kerr.NonEmptyGroup
	case h.version == 0:
		return kerr.GroupIDNotFound
	}
	w := metadata.GroupWrite{Delete: true}
	if len(own) < len(all) {
		w = metadata.GroupWrite{Commits: forgetAll(view, own)}
	}
	h.by = by
	_, code := h.write(w)
	if code == metadata.GroupInUse {
		return kerr.NonEmptyGroup
	}
	h.endUnless(code)
	h.restore()
	return h.err
}

func forgetAll(view *metadata.View, groups []*metadata.ConsumerGroup) (commits []metadata.Commit) {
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
