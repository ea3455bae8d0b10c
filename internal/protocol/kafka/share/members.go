package share

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"galgo/internal/metadata/schema"
)

const (
	// subscriptionWait is how long the member of a former coordinator has to repeat its subscription. Clients do so after an error,
	// franz-go only when it has retried for 30 s.
	subscriptionWait = time.Minute
	sweepInterval    = time.Second
)

// Key identifies a member of a group. It has the user, so that nobody can act for the member of another.
type Key struct {
	ID   string
	User schema.Actor
}

func (k Key) compare(other Key) int {
	return cmp.Or(cmp.Compare(k.ID, other.ID), cmp.Compare(k.User.Born, other.User.Born))
}

// Member is a consumer of a share group. Its slices are replaced, and never changed.
type Member struct {
	Key
	Client, Address string
	Rack            *string
	Epoch           int32
	Topics          []string // nil if they are not known
	Assigned        []Window // by topic id
	Expires         time.Time

	joined time.Time
}

func (m *Member) entries() int { return OwnEntries + len(m.Topics) }

// Groups holds the members of all share groups. The zero value has none. It is safe for concurrent use.
type Groups struct {
	mu      sync.Mutex
	members map[string]map[Key]*Member
	budget  Budget
	sweptAt time.Time
}

// lock also removes the members that have been silent for too long.
func (g *Groups) lock(now time.Time) (unlock func()) {
	if g.mu.Lock(); now.Sub(g.sweptAt) >= sweepInterval {
		g.sweptAt = now
		for group, members := range g.members {
			for key, m := range members {
				if now.After(m.Expires) {
					g.removeLocked(group, key)
				}
			}
		}
	}
	return g.mu.Unlock
}

// Heartbeat adds or updates a member from what it has sent, and returns it.
//
// A member that comes from another coordinator is adopted, because a client that has to join again drops its pending
// acknowledgements. It gets a retriable error until it repeats its subscription.
func (g *Groups) Heartbeat(group string, sent Member, now time.Time) (Member, *kerr.Error) {
	defer g.lock(now)()
	m, charged := sent, 0
	m.joined = now
	old := g.members[group][m.Key]
	if old != nil {
		charged = old.entries()
	}
	if old != nil && sent.Epoch > 0 && sent.Epoch <= old.Epoch {
		m.Rack, m.Epoch, m.Assigned, m.joined = cmp.Or(m.Rack, old.Rack), old.Epoch, old.Assigned, old.joined
		if m.Topics == nil {
			m.Topics = old.Topics
		}
	}
	switch {
	case m.Topics == nil && now.Sub(m.joined) > subscriptionWait:
		g.removeLocked(group, m.Key)
		return m, kerr.UnknownMemberID
	case !g.budget.Add(m.User, m.entries()-charged):
		return m, kerr.GroupMaxSizeReached
	}
	if g.putLocked(group, &m); m.Topics == nil {
		return m, kerr.CoordinatorLoadInProgress
	}
	return m, nil
}

func (g *Groups) putLocked(group string, m *Member) {
	if g.members == nil {
		g.members = map[string]map[Key]*Member{}
	}
	if g.members[group] == nil {
		g.members[group] = map[Key]*Member{}
	}
	g.members[group][m.Key] = m
}

// Leave removes a member, if the group has it.
func (g *Groups) Leave(group string, key Key) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.removeLocked(group, key)
}

func (g *Groups) removeLocked(group string, key Key) {
	if m := g.members[group][key]; m != nil {
		g.budget.Add(key.User, -m.entries())
		if delete(g.members[group], key); len(g.members[group]) == 0 {
			delete(g.members, group)
		}
	}
}

// Names returns the groups that have members, in any order.
func (g *Groups) Names(now time.Time) []string {
	defer g.lock(now)()
	return slices.Collect(maps.Keys(g.members))
}

// Members returns the members of a group by id.
func (g *Groups) Members(group string, now time.Time) (all []Member) {
	unlock := g.lock(now)
	for _, m := range g.members[group] {
		all = append(all, *m)
	}
	unlock()
	slices.SortFunc(all, func(a, b Member) int { return a.compare(b.Key) })
	return all
}

// Fullest is Budget.Fullest for members and their topics.
func (g *Groups) Fullest(now time.Time) (used, limit uint64) {
	defer g.lock(now)()
	return g.budget.Fullest()
}
