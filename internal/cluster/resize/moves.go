package resize

import (
	"cmp"
	"context"
	"encoding/json"
	"math"
	"slices"
	"strings"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/cluster/allocator"
	"galgo/internal/cluster/peer"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

const listOfNodes, listOfMoves = "nodes", "moves"

// HandleList responds to peer.SubjectList. It does not block.
func (s *Service) HandleList(question []byte, respond func([]byte)) {
	which := string(question)
	s.o.Clock.Go(func() {
		var b []byte // The lists have no value that JSON lacks.
		switch which {
		case listOfNodes:
			b, _ = json.Marshal(s.nodeLists.get(context.Background()))
		case listOfMoves:
			b, _ = json.Marshal(s.moveLists.get(context.Background()))
		}
		respond(b)
	})
}

// fromPrimary prefers the list of the primary of the metadata, because only that knows for how long nodes have been down
// and moves have made no progress.
func fromPrimary[T any](ctx context.Context, s *Service, which string, own *sharedSurvey[T]) T {
	leader, known := s.o.Engine.MetadataLeader()
	if !known || leader == s.o.Self.ID {
		return own.get(ctx)
	}
	b, _ := s.o.Call.Ask(ctx, s.o.Clock, s.o.Clock.Now().Add(2*surveyTimeout+time.Second), leader, peer.SubjectList, []byte(which))
	var list T
	if json.Unmarshal(b, &list) != nil {
		return own.get(ctx)
	}
	return list
}

// The values of metadata.Balance.Rate, and its bounds.
const (
	rateDefault = 100_000_000
	rateNone    = math.MaxUint64
	rateMin     = 1000
	rateMax     = 1 << 40
)

func balanceOf(v *metadata.View) adminapi.Balance {
	stored := v.Balance()
	b := adminapi.Balance{Paused: stored.Paused}
	if stored.Rate != rateNone {
		b.RateLimit = cmp.Or(stored.Rate, rateDefault)
	}
	if throttle := v.Throttle(); throttle != galgo.Never && hasRequestedMove(v) {
		b.RateLimit = min(max(throttle, rateMin), rateMax)
	}
	return b
}

// hasRequestedMove reports whether a move is under way that a client has asked for. Only then does a throttle of Kafka count, so
// that one which a tool has left behind slows no repair.
func hasRequestedMove(v *metadata.View) bool {
	for a := range v.Reassignments() {
		if v.IsPinned(a.Group) {
			return true
		}
	}
	return false
}

// SetBalance pauses, resumes or throttles the moves. Every node applies the rate within Options.Interval.
func (s *Service) SetBalance(ctx context.Context, c adminapi.BalanceChange) (adminapi.Balance, error) {
	var o metadata.BalanceOp
	if c.Paused != nil {
		o.SetsPaused, o.Paused = true, *c.Paused
	}
	if rate := c.RateLimit; rate != nil {
		if *rate > rateMax || *rate > 0 && *rate < rateMin {
			return adminapi.Balance{}, galgo.Errorf(galgo.CodeInvalidOptionValue, "the rate limit is %d bytes per second; want %d to %d, or 0 for none", *rate, rateMin, uint64(rateMax))
		}
		if v := s.o.Engine.View(); v.Throttle() != galgo.Never && hasRequestedMove(v) {
			return adminapi.Balance{}, galgo.Errorf(galgo.CodeInvalidOptionValue, "a Kafka client has set a throttle, which takes the place of the rate limit during the current moves; "+
				"delete the broker configs %s and %s first", metadata.ConfigLeaderThrottle, metadata.ConfigFollowerThrottle)
		}
		o.SetsRate, o.Rate = true, cmp.Or(*rate, rateNone)
	}
	err := s.Submit(ctx, metadata.Request{Operation: schema.OperationBalance, Body: o.Encode()})
	return balanceOf(s.o.Engine.View()), err
}

// progress is how far a reassignment has got.
type progress struct {
	at          time.Time // when it began, or last made progress
	epoch       vsr.Epoch // the recorded one, which tells it from the next reassignment of its group
	entered     bool
	left, least uint64 // bytes; least is the lowest left so far
}

// next takes new reports into account. A learner that only keeps pace with the producers makes no progress.
func (p progress) next(c *replicaStates, a topology.Assignment, size uint64, now time.Time) progress {
	n := progress{at: p.at, epoch: a.Epoch, entered: c.hasEntered(a)}
	left, fetching := c.bytesLeft(a, size)
	n.left, n.least = left, min(left, p.least)
	if p.at.IsZero() || p.epoch != n.epoch {
		n.at, n.least = now, left
	} else if n.entered && !p.entered || left < p.least || fetching && left < p.left {
		n.at = now
	}
	return n
}

// bytesLeft returns what the new members of a group still lack, and whether one of them is fetching a checkpoint.
func (c *replicaStates) bytesLeft(a topology.Assignment, size uint64) (left uint64, fetching bool) {
	for m := range a.Wanted.All() {
		switch g := c.of(a.Group, m); {
		case a.Cancelled || a.Recorded.Has(m):
		case g.Fetching:
			left, fetching = left+g.BytesLeft, true
		default:
			left += size - min(size, g.Bytes)
		}
	}
	return left, fetching
}

// obstacle says what a reassignment waits for whose members are all up.
func (c *replicaStates) obstacle(a topology.Assignment, report allocator.GroupReport) string {
	switch {
	case a.Cancelled:
		return "its cancellation to finish"
	case report.Disputed:
		return string(allocator.WaitAgreement)
	case c.hasEntered(a):
		return "its new members to confirm the change"
	}
	wait := "its leader to change the members, which needs equal and intact replicas, and no backup that holds the group"
	for m := range a.Wanted.All() {
		switch g, name := c.of(a.Group, m), c.name(membership.NodeID(m.Node)); {
		case a.Recorded.Has(m):
		case g.NoSpace:
			return "disk space on " + name
		case g.Missing || g == groupReport{}:
			wait = name + " to create its replica"
		case g.Fetching:
			wait = "its copy to " + name
		case g.Bytes+reportedBytesMin < report.Bytes:
			wait = name + " to catch up"
		}
	}
	return wait
}

// Moves lists the reassignments, and the groups that wait for one.
func (s *Service) Moves(ctx context.Context) adminapi.MoveList {
	list := fromPrimary(ctx, s, listOfMoves, &s.moveLists)
	list.Moves = slices.Clone(list.Moves) // The caller adds the names that its session may see.
	return list
}

// LastMoves returns the list of the allocator's last round, or nil unless this node runs the allocator.
func (s *Service) LastMoves() *adminapi.MoveList { return s.lastMoves.Load() }

func (s *Service) surveyMoves(ctx context.Context) adminapi.MoveList {
	v, in, reports := s.survey(ctx)
	d := allocator.Decide(v, in)
	return s.listMoves(s.replicaStatesOf(v, &reports), &in, &d)
}

func (s *Service) listMoves(c *replicaStates, in *allocator.Input, d *allocator.Decision) adminapi.MoveList {
	list := adminapi.MoveList{Balance: balanceOf(c.view)}
	waits := map[uint64]allocator.WaitingGroup{}
	for _, w := range d.WaitingGroups {
		waits[w.Group] = w
	}
	var stalled, others []adminapi.Move
	for a := range c.view.Reassignments() {
		m := c.running(a, in, waits[a.Group])
		list.BytesLeft += m.BytesLeft
		if m.Stalled {
			stalled = append(stalled, m)
		} else {
			others = append(others, m)
		}
	}
	list.Moves, list.Stalled = append(append([]adminapi.Move{}, stalled...), others...), len(stalled)
	list.Total, list.Moves = len(list.Moves), list.Moves[:min(len(list.Moves), groupsListed)]
	add := func(group uint64, to membership.List, state string, cause allocator.Cause, waitsFor string) {
		a, _ := c.view.Assignment(group)
		if a.Reassigning() {
			return
		}
		list.Total++
		if list.Total <= groupsListed {
			size := in.Group(group).Bytes
			list.Moves = append(list.Moves, adminapi.Move{
				Group: group, From: c.memberNames(a.Recorded, group), To: c.memberNames(to, group), State: state, Cause: cause.String(), WaitsFor: waitsFor,
				Bytes: size, BytesLeft: size * uint64(to.Set().Minus(a.Recorded.Set()).Len()),
			})
		}
	}
	next := "the next round of the allocator"
	if list.Paused {
		next = "galgo cluster balance resume"
	}
	for _, r := range d.Requests {
		add(r.Group, membership.NewList(r.Nodes...), adminapi.MovePlanned, r.Cause, next)
	}
	for _, w := range d.WaitingGroups {
		add(w.Group, membership.List{}, adminapi.MoveWaiting, w.Cause, string(w.For))
	}
	for a := range c.view.Assignments() {
		if a.Group != uint64(vsr.MetadataGroup) && c.isUnderReplicated(a) {
			list.UnderReplicated++
		}
	}
	return list
}

// running describes a reassignment. wait is what the allocator says about it.
func (c *replicaStates) running(a topology.Assignment, in *allocator.Input, wait allocator.WaitingGroup) adminapi.Move {
	report := in.Group(a.Group)
	idle := in.Now.Sub(report.Progress)
	m := adminapi.Move{
		Group: a.Group, From: c.memberNames(a.Recorded, a.Group), To: c.memberNames(a.Wanted, a.Group), State: adminapi.MoveRunning, Bytes: report.Bytes,
		Stalled: idle >= in.Limits.Stall, IdleSeconds: uint64(idle.Seconds()), Cause: wait.Cause.String(), WaitsFor: c.obstacle(a, report),
	}
	m.BytesLeft, _ = c.bytesLeft(a, report.Bytes)
	if a.Cancelled {
		m.State = adminapi.MoveCancelled
	}
	if wait.For == allocator.WaitQuorum || wait.For == allocator.WaitMember {
		m.WaitsFor = string(wait.For)
		if absent := a.Nodes().Minus(c.up); !absent.Empty() {
			m.WaitsFor += ": " + strings.Join(c.names(absent), ", ")
		}
	}
	return m
}
