// Package access gives each client the metadata as it decides for the client's host, and remembers what was allowed only
// because ACLs are not enforced.
package access

import (
	"cmp"
	"log/slog"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/sys/clock"
)

const (
	// viewsMax limits the hosts whose views are cached.
	viewsMax = 4096
	// These limit the tolerated actions that a node remembers. Beyond them, a user's further names are merged into "*".
	toleratedMax        = 4096
	toleratedPerUserMax = 100
)

// Service is safe for concurrent use.
type Service struct {
	clock clock.Clock
	warn  func(string, ...slog.Attr)

	views atomic.Pointer[hostViews]

	mu        sync.RWMutex
	tolerated map[schema.Actor]map[policy.Action]use
	count     int // of all actions in tolerated
}

// hostViews caches the views of one op. Connections do not, because an idle one would keep old metadata in memory.
type hostViews struct {
	base   *metadata.View
	byHost sync.Map // netip.Addr to *metadata.View
	count  atomic.Int32
}

// use is the last request for an action.
type use struct {
	host        netip.Addr
	time        time.Time          // exact to a second
	permissions *galgo.Permissions // of the user at that time
	prefix      string             // of all names that are merged into the action
}

// New returns a service that warns of each tolerated action once.
func New(c clock.Clock, warn func(string, ...slog.Attr)) *Service {
	return &Service{clock: c, warn: warn, tolerated: map[schema.Actor]map[policy.Action]use{}}
}

// HostOf returns the metadata.RequestOrigin.Host of a client's address with its port.
func HostOf(address string) netip.Addr {
	if address == "" { // The error would allocate.
		return netip.Addr{}
	}
	parsed, _ := netip.ParseAddrPort(address)
	return parsed.Addr().Unmap().WithZone("")
}

// From returns a view as it decides for a client's host.
func (s *Service) From(view *metadata.View, host netip.Addr) *metadata.View {
	if !view.DependsOnOrigin() {
		return view
	}
	cache := s.views.Load()
	if cache == nil || cache.base.Op() < view.Op() || cache.count.Load() >= viewsMax {
		cache = &hostViews{base: view}
		s.views.Store(cache)
	}
	if from, ok := cache.byHost.Load(host); ok && cache.base == view {
		return from.(*metadata.View)
	}
	from := view.From(metadata.RequestOrigin{Host: host, Tolerated: func(u *metadata.User, x policy.Action) { s.note(u, x, host) }})
	if cache.base == view {
		cache.byHost.Store(host, from)
		cache.count.Add(1)
	}
	return from
}

func (s *Service) note(u *metadata.User, x policy.Action, host netip.Addr) {
	if !s.isRecent(u, x) && x.ACL().Check() == nil && s.remember(u, x, host) { // No ACL could allow an invalid name.
		s.warn("a request is allowed only because ACLs are not enforced; add the ACLs that galgo acl report lists, then run galgo acl enforce",
			slog.String("user", u.Name), slog.String("acl", x.ACL().String()), slog.Any("host", host))
	}
}

func (s *Service) isRecent(u *metadata.User, x policy.Action) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	last, known := s.tolerated[u.Actor()][s.merged(u.Actor(), x)]
	return known && last.permissions == u.Permissions && strings.HasPrefix(x.Name, last.prefix) && s.clock.Now().Sub(last.time) < time.Second
}

// merged returns the action under which another is remembered.
func (s *Service) merged(who schema.Actor, x policy.Action) policy.Action {
	actions := s.tolerated[who]
	if _, known := actions[x]; !known && x.Resource != policy.ACLOnCluster && (len(actions) >= toleratedPerUserMax || s.count >= toleratedMax) {
		x.Name = policy.Wildcard
	}
	return x
}

func (s *Service) remember(u *metadata.User, x policy.Action, host netip.Addr) (isNew bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	who := u.Actor()
	if s.tolerated[who] == nil {
		s.tolerated[who] = map[policy.Action]use{}
	}
	x.Name = strings.Clone(x.Name) // It may point into a request.
	prefix, key := x.Name, s.merged(who, x)
	last, known := s.tolerated[who][key]
	for known && !strings.HasPrefix(last.prefix, prefix) {
		prefix = prefix[:len(prefix)-1]
	}
	if s.tolerated[who][key] = (use{host, s.clock.Now(), u.Permissions, prefix}); !known {
		s.count++
	}
	return !known
}

// isSettled reports whether an ACL or a new permission now decides an action.
func isSettled(view *metadata.View, u *metadata.User, x policy.Action, last use) bool {
	if x.Name == policy.Wildcard {
		x.Name = last.prefix + "\xff" // Only an ACL for the whole prefix matches this name.
	}
	if from := view.From(metadata.RequestOrigin{Host: last.host}); from.Grants(u.Actor(), x) || from.Denies(u.Actor(), x) {
		return true
	}
	return !reflect.DeepEqual(last.permissions, u.Permissions) && !view.Explain(u, last.host, x).Tolerated
}

// Tolerated is an action that will be refused once ACLs are enforced. Nodes exchange it as JSON.
type Tolerated struct {
	User   string        `json:"user"`
	Action policy.Action `json:"action"`
	// Host and Time are those of the last request.
	Host netip.Addr `json:"host"`
	Time time.Time  `json:"time"`
}

// Tolerated returns what this node has tolerated since it started, and forgets what an ACL or a permission has decided since.
func (s *Service) Tolerated(view *metadata.View) (all []Tolerated) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for who, actions := range s.tolerated {
		u, exists := view.User(galgo.NumericID(who.User))
		for x, last := range actions {
			if exists && u.Actor() == who && !view.ACLsEnforced() && !isSettled(view, u, x, last) {
				all = append(all, Tolerated{u.Name, x, last.host, last.time})
				continue
			}
			delete(actions, x)
			s.count--
		}
		if len(actions) == 0 {
			delete(s.tolerated, who)
		}
	}
	return Merge(all)
}

// Merge sorts by user and action, and keeps the last request of each.
func Merge(all []Tolerated) []Tolerated {
	slices.SortFunc(all, func(a, b Tolerated) int {
		return cmp.Or(strings.Compare(a.User, b.User), policy.CompareACLs(a.Action.ACL(), b.Action.ACL()), b.Time.Compare(a.Time))
	})
	return slices.CompactFunc(all, func(a, b Tolerated) bool { return a.User == b.User && a.Action == b.Action })
}
