package metadata

import (
	"cmp"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/metadata/txn"
)

// View is the state at one op. It never changes, and any number of goroutines may read it. What it
// returns is shared with the machine: callers must not change it.
type View struct {
	s state

	// The tables of s. Their exported methods only read, and are the lookups of a View.
	*userTable
	*clientTable
	*catalog
	*groupTable
	*coordinatedTable
	*policyView
	*topologyView
	*txnView
	authorizer

	permissionsOp uint64 // see Machine
}

// These give the embedded fields of View distinct names that are not exported.
type (
	policyView   = policy.View
	topologyView = topology.View
	txnView      = txn.View
)

func newView(s *state) *View { return viewOf(s.copied()) }

func viewOf(s state) *View {
	v := &View{s: s}
	v.s.origin.outsideLog = true
	v.userTable, v.clientTable, v.catalog = &v.s.users, &v.s.clients, &v.s.catalog
	v.groupTable, v.coordinatedTable = &v.s.groups, &v.s.coordinated
	v.policyView, v.topologyView, v.txnView = &v.s.principals.View, &v.s.topology.View, &v.s.transactions.View
	v.authorizer = v.s.authorizer()
	return v
}

// From returns the same state for requests of an origin. Other views decide as for an unknown host.
func (v *View) From(o RequestOrigin) *View {
	s := v.s
	s.origin = o
	from := viewOf(s)
	from.permissionsOp = v.permissionsOp
	return from
}

// DependsOnOrigin reports whether From makes any difference.
func (v *View) DependsOnOrigin() bool {
	return v.HasHostACLs() || v.s.principals.CountACLs()+cow.Len(v.s.consumers.owners) > 0 && !v.ACLsEnforced()
}

// Op is the last op that the view includes, or 0 if no op was applied.
func (v *View) Op() uint64 { return v.s.applied }

// Timestamp returns the time of that op in µs. No later op has an earlier one.
func (v *View) Timestamp() uint64 { return v.s.timestamp }

// PermissionsOp is an op since which no permission on a topic has changed, nor any partition. It is at most Op.
func (v *View) PermissionsOp() uint64 { return cmp.Or(v.permissionsOp, v.s.applied) }

// Revision grows whenever partitions are made, deleted, purged or truncated, and with some changes of
// consumer groups. It is never lower than the CreatedRevision of a partition.
func (v *View) Revision() uint64 { return v.s.revision }

// Bootstrapped reports whether Bootstrap has created the root user and the settings.
func (v *View) Bootstrapped() bool { return v.s.rooted }

// Settings are the replicated settings; zero before Bootstrap.
func (v *View) Settings() Settings { return v.s.settings }

// Counts holds the number of objects of each type.
type Counts struct {
	Users, Streams, Topics, Partitions, ConsumerGroups, Clients uint32
}

// Counts returns the counts in O(1).
func (v *View) Counts() Counts {
	return Counts{
		Users:          uint32(cow.Len(v.s.users.records)),
		Streams:        uint32(cow.Len(v.s.catalog.streams)),
		Topics:         uint32(cow.Len(v.s.catalog.topics)),
		Partitions:     uint32(cow.Len(v.s.catalog.partitions)),
		ConsumerGroups: uint32(cow.Len(v.s.groups.records)),
		Clients:        uint32(cow.Len(v.s.clients.records)),
	}
}

// TokenOwner finds a token by its hash, and its user. It returns false for a token that has expired by
// the time of the last op, even if it was not swept yet.
func (v *View) TokenOwner(hash TokenHash) (*Token, *User, bool) {
	t, ok := v.s.users.TokenWithHash(hash)
	if !ok || t.expiredAt(v.s.timestamp) {
		return nil, nil, false
	}
	u, ok := cow.Get(v.s.users.records, t.User)
	return t, u, ok
}

// IsExpired reports whether a token has expired and has not been swept yet.
func (v *View) IsExpired(hash TokenHash) bool {
	t, ok := v.s.users.TokenWithHash(hash)
	return ok && t.expiredAt(v.s.timestamp)
}

// Joining returns the consumer group that a client's join request refers to. It returns false if
// the join would change nothing, because the client may not join or is already a member.
func (v *View) Joining(client galgo.ClientID, req schema.GroupRequest) (*ConsumerGroup, bool) {
	session, ok := v.s.clients.Client(client)
	if !ok {
		return nil, false
	}
	_, g, code := v.atAnyHost().groupFor(session.User, policy.ACLRead, req)
	if code != galgo.CodeOK {
		return nil, false
	}
	return g, !v.s.groups.isMember(client, g)
}

// CheckRegister returns the result that a Register would have as the next operation. It uses the
// timestamp of the last op, so a token may still expire before the Register.
func (v *View) CheckRegister(client galgo.ClientID, user uint32, by Credential) Login {
	return v.s.checkRegister(client, user, by, v.s.timestamp)
}
