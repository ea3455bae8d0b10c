package kafka

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
)

// groupHosts has a host for each group that has members or requests, while this node coordinates.
type groupHosts struct {
	mu      sync.Mutex
	ctx     context.Context // nil unless Coordinate runs
	byName  map[string]*groupHost
	running sync.WaitGroup
	// expecting counts the hosts that have no members, and wait for a client that was given its member id.
	expecting atomic.Int32
}

// expectingMax is from how many such hosts on they give up at their next tick. They have stored nothing, so no quota bounds
// them. A client that comes later is told that its id is unknown, and asks for another.
const expectingMax = 1024

// Coordinate serves groups until stop is called.
func (s *Server) Coordinate() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	all := &s.groups
	all.ctx, all.byName = ctx, map[string]*groupHost{}
	all.running.Go(func() {
		for tick := time.Tick(time.Second); ctx.Err() == nil; {
			select {
			case <-tick:
				s.resumeGroups()
			case <-ctx.Done():
			}
		}
	})
	return func() {
		all.mu.Lock()
		all.ctx = nil
		all.mu.Unlock()
		cancel()
		all.running.Wait()
	}
}

// resumeGroups hosts the groups that a predecessor has left with members: those may never ask again, and must end all the same.
func (s *Server) resumeGroups() {
	view, here := s.broker.Visit(0, "").Coordinating()
	if !here {
		return
	}
	for k := range view.CoordinatedGroups() {
		if k.Members == 0 {
			continue
		}
		if h := s.hostOf(k.Name); h != nil {
			h.users.Add(-1)
		}
	}
}

// hostOf returns the host of a group with one more user; nil if there is no room for it.
func (s *Server) hostOf(name string) *groupHost {
	all := &s.groups
	all.mu.Lock()
	defer all.mu.Unlock()
	h := all.byName[name]
	if h == nil {
		if all.ctx == nil || len(all.byName) >= metadata.CoordinatedGroupsMax {
			return nil
		}
		h = &groupHost{ctx: all.ctx, server: s, name: name, calls: make(chan func()), ended: make(chan struct{})}
		all.byName[name] = h
		all.running.Go(h.run)
	}
	h.users.Add(1)
	return h
}

// retire forgets a host that has failed, or that nobody uses.
func (all *groupHosts) retire(h *groupHost) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	if h.err == nil && h.users.Load() > 0 {
		return false
	}
	delete(all.byName, h.name)
	close(h.ended)
	return true
}

// groupRight is a rule of rights for a Kafka group.
type groupRight func(view *metadata.View, who metadata.Actor, name string) bool

const groupOfAnotherUser = "the group has members or offsets of another user: choose another group.id, or give the user read_topic on the group's topics"

// checkGroup checks the name of a group, and the user's right to it.
func (r *request) checkGroup(view *metadata.View, name string, may groupRight) *kerr.Error {
	if galgo.ValidateName(name) != nil {
		r.outcome = galgo.CodeInvalidIdentifier
		return kerr.InvalidGroupID
	}
	if !may(view, r.session.Actor, name) {
		r.refuseGroup(name)
		return kerr.GroupAuthorizationFailed
	}
	return nil
}

// refuseGroup logs the reason, for which most responses about groups have no text.
func (r *request) refuseGroup(name string) {
	r.outcome = galgo.CodeUnauthorized
	reason := groupOfAnotherUser
	if view, _ := r.conn.Coordinating(); !view.AllowsSomewhere(r.session.Actor, metadata.RulePoll) {
		reason = "the user may poll no topic"
	}
	r.conn.Fault("Kafka client may not use a group", slog.String("group", name), slog.String("reason", reason))
}

// askGroup runs a request on the host of a group, and waits for its answer. That leaves when all is in the log that the
// group has decided until then.
func askGroup[T any](r *request, name string, run func(h *groupHost, answer func(T))) (none T, _ *kerr.Error) {
	view, here := r.conn.Coordinating()
	if !here {
		return none, kerr.NotCoordinator
	}
	may := broker.MayUseKafkaGroup
	if r.joins() {
		may = broker.MayJoinKafkaGroup
	}
	if err := r.checkGroup(view, name, may); err != nil {
		return none, err
	}
	h := r.server.hostOf(name)
	if h == nil {
		return none, kerr.CoordinatorNotAvailable
	}
	defer h.users.Add(-1)
	answers := make(chan T, 1)
	call := func() { run(h, func(a T) { h.outbox = append(h.outbox, func() { answers <- a }) }) }
	for calls := h.calls; ; calls = nil {
		select {
		case calls <- call:
		case a := <-answers:
			return a, nil
		case <-r.ctx.Done():
			return none, kerr.NotCoordinator
		case <-h.ended:
			if len(answers) == 0 {
				r.outcome = galgo.CodeTransientNotCommitted
				return none, h.err
			}
		}
	}
}

// tellGroup is askGroup for a request whose answer is an error or none.
func (r *request) tellGroup(name string, run func(*groupHost) *kerr.Error) *kerr.Error {
	refusal, err := askGroup(r, name, func(h *groupHost, answer func(*kerr.Error)) { answer(run(h)) })
	if err != nil {
		return err
	}
	return refusal
}
