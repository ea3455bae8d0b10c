package groups

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/sys/clock"
)

// resumeInterval is how often the coordinator looks for stored groups that have members and no host.
const resumeInterval = time.Second

// Membership is a protocol's state machine for one coordinated group. It does no I/O, and only its Host calls it.
type Membership interface {
	// Tick applies the timeouts.
	Tick()
	// Changed reports whether the state has changed since the last Snapshot in a way that the next coordinator must
	// know.
	Changed() bool
	// Snapshot returns the generation and the state from which the next coordinator restores the group.
	Snapshot() (generation uint32, state []byte)
	// Subscribers lists the members and their partitions by topic, for lag and for the tools of other protocols.
	Subscribers() []metadata.TopicSubscribers
	// Size returns the number of members, and the user of the first one if there is any.
	Size() (members int, first schema.Actor)
	// Idle reports whether the group has no members and has handed out no member ids.
	Idle() bool
	// Rebalancing reports whether the group is collecting joins, which needs more frequent ticks.
	Rebalancing() bool
	// ForgetNewIDs drops the member ids with which no client has joined yet.
	ForgetNewIDs()
	// RemoveAll removes all members.
	RemoveAll()
}

// Refusal is the reason why a request about a coordinated group failed. The zero value means success.
type Refusal uint8

const (
	NotCoordinator Refusal = iota + 1 // another node coordinates, or the outcome of a write is unknown
	Unavailable                       // the coordinator is not running or is full
	QuotaExceeded                     // the groups of the user take too much of the metadata
	TooLarge                          // the state of the group does not fit into an operation
	Unauthorized
	NotEmpty
	NotFound
)

// Coordinating returns the metadata, and whether this node coordinates groups, which it does while it is the metadata
// primary. The metadata view is taken first, so that a former primary does not mistake its successor's writes for its
// own.
func (s *Service) Coordinating() (*metadata.View, bool) {
	b := s.cfg.Backend
	view := b.View()
	primary, known := b.MetadataLeader()
	return view, known && primary == s.cfg.Home.Replica && !s.cfg.Isolated() && b.Current()
}

// Coordinator runs a Host for each coordinated group that has members or requests. It is safe for concurrent use.
type Coordinator[M Membership] struct {
	service *Service
	restore func(h *Host[M], generation uint32, state []byte) M
	tasks   clock.Tasks
	batcher *batcher
	// expecting counts the hosts that have no members and wait for a client to join with its new member id.
	expecting atomic.Int32

	mu      sync.Mutex      // also guards the calls of all hosts
	ctx     context.Context // nil unless the coordinator is running
	hosts   map[string]*Host[M]
	tickers [paces]ticker[M]
}

// NewCoordinator returns a coordinator that is not running yet. restore creates the membership of a group from its last
// snapshot, which is empty for a new group.
func NewCoordinator[M Membership](s *Service, restore func(h *Host[M], generation uint32, state []byte) M) *Coordinator[M] {
	return &Coordinator[M]{service: s, restore: restore, batcher: newBatcher(&s.cfg), hosts: map[string]*Host[M]{}}
}

// Start runs the coordinator until stop is called. stop ends all requests, and may be called more than once.
func (c *Coordinator[M]) Start() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	c.mu.Lock()
	c.ctx = ctx
	c.mu.Unlock()
	clk := c.service.cfg.Clock
	c.tasks.Go(clk, func() {
		for clock.Sleep(ctx, clk, resumeInterval) {
			c.resume()
		}
	})
	return func() {
		c.mu.Lock()
		c.ctx = nil
		c.mu.Unlock()
		cancel()
		c.tasks.Wait(clk)
	}
}

// resume hosts the groups that a previous coordinator has left with members. Those members may never send another
// request, and must time out all the same.
func (c *Coordinator[M]) resume() {
	view, coordinating := c.service.Coordinating()
	if !coordinating {
		return
	}
	for k := range view.CoordinatedGroups() {
		if k.Members > 0 {
			c.mu.Lock()
			if h := c.hostOf(k.Name); h != nil && !h.busy {
				h.awaitTick(stable)
			}
			c.mu.Unlock()
		}
	}
}

// hostOf returns the host of a group, and creates it if necessary. It returns nil if the coordinator is stopped or full.
// It is called with the lock held.
func (c *Coordinator[M]) hostOf(name string) *Host[M] {
	h := c.hosts[name]
	if h == nil && c.ctx != nil && len(c.hosts) < metadata.CoordinatedGroupsMax {
		if k, stored := c.service.cfg.Backend.View().CoordinatedGroup(name); stored {
			name = k.Name // Strings with the same address are compared without a look at their bytes.
		}
		h = &Host[M]{ctx: c.ctx, coordinator: c, name: name}
		c.hosts[name] = h
	}
	return h
}
