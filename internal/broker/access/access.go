// Package access gives each client the metadata as it decides for the client's host, and remembers what was allowed only
// because ACLs are not enforced.
package access

import (
	"cmp"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"galgo"
	"galgo/internal/clock"
	"galgo/internal/metadata"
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

	viewsMu sync.RWMutex
	base    *metadata.View
	views   map[netip.Addr]*metadata.View // of base

	mu        sync.Mutex
	tolerated map[metadata.Actor]map[metadata.Action]use
	count     int // of all actions in tolerated
}

type use struct {
	host netip.Addr
	time time.Time
}

// New returns a service that warns of each tolerated action once.
func New(c clock.Clock, warn func(string, ...slog.Attr)) *Service {
	return &Service{clock: c, warn: warn, tolerated: map[metadata.Actor]map[metadata.Action]use{}}
}

// HostOf returns the metadata.RequestOrigin.Host of a client's address with its port.
func HostOf(address string) netip.Addr {
	parsed, _ := netip.ParseAddrPort(address)
	return parsed.Addr().Unmap().WithZone("")
}

// From returns a view as it decides for a client's address.
func (s *Service) From(view *metadata.View, address string) *metadata.View {
	if !view.DependsOnOrigin() {
		return view
	}
	host := HostOf(address)
	s.viewsMu.RLock()
	base, from := s.base, s.views[host]
	s.viewsMu.RUnlock()
	if base == view && from != nil {
		return from
	}
	from = view.From(metadata.RequestOrigin{Host: host, Tolerated: func(u *metadata.User, x metadata.Action) { s.note(u, x, host) }})
	s.viewsMu.Lock()
	defer s.viewsMu.Unlock()
	if s.base == nil || s.base.Op() < view.Op() || len(s.views) >= viewsMax {
		s.base, s.views = view, map[netip.Addr]*metadata.View{}
	}
	if s.base == view {
		s.views[host] = from
	}
	return from
}

func (s *Service) note(u *metadata.User, x metadata.Action, host netip.Addr) {
	if x.ACL().Check() == nil && s.remember(u.Actor(), x, host) { // No ACL could allow an invalid name.
		s.warn("a request is allowed only because ACLs are not enforced; add the ACL before you enforce them",
			slog.String("user", u.Name), slog.String("acl", x.ACL().String()), slog.Any("host", host))
	}
}

func (s *Service) remember(who metadata.Actor, x metadata.Action, host netip.Addr) (isNew bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.tolerated[who] == nil {
		s.tolerated[who] = map[metadata.Action]use{}
	}
	actions := s.tolerated[who]
	before := len(actions)
	if _, known := actions[x]; !known && x.Resource != metadata.ACLOnCluster && (before >= toleratedPerUserMax || s.count >= toleratedMax) {
		x.Name = metadata.Wildcard
	}
	x.Name = strings.Clone(x.Name) // It may point into a request.
	actions[x] = use{host, s.clock.Now()}
	s.count += len(actions) - before
	return len(actions) > before
}

// Tolerated is an action that will be refused once ACLs are enforced. Nodes exchange it as JSON.
type Tolerated struct {
	User   string          `json:"user"`
	Action metadata.Action `json:"action"`
	// Host and Time are those of the last request.
	Host netip.Addr `json:"host"`
	Time time.Time  `json:"time"`
}

// Tolerated returns what this node has tolerated since it started, and forgets what an ACL has decided since.
func (s *Service) Tolerated(view *metadata.View) (all []Tolerated) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for who, actions := range s.tolerated {
		u, exists := view.User(galgo.NumericID(who.User))
		for x, last := range actions {
			from := view.From(metadata.RequestOrigin{Host: last.host})
			if exists && u.Actor() == who && !view.ACLsEnforced() && !from.Grants(who, x) && !from.Denies(who, x) {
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
		return cmp.Or(strings.Compare(a.User, b.User), metadata.CompareACLs(a.Action.ACL(), b.Action.ACL()), b.Time.Compare(a.Time))
	})
	return slices.CompactFunc(all, func(a, b Tolerated) bool { return a.User == b.User && a.Action == b.Action })
}
