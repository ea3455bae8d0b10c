package metadata

import (
	"encoding/base64"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
	"galgo/internal/metadata/topology"
)

// ClusterID distinguishes a cluster from all others, even those with the same name.
type ClusterID [16]byte

// String returns the id in the form that Kafka's tools show, or "" for the zero id.
func (id ClusterID) String() string {
	if id == (ClusterID{}) {
		return ""
	}
	return base64.RawURLEncoding.EncodeToString(id[:])
}

// RaiseLevel is the body of schema.OperationRaiseLevel.
//
//	off  size   field
//	  0     1   version       1
//	  1     1   level         3 or more
//	  2    16   cluster_id    random, not zero; only the first raise sets it
//	 18     4   founders      from level 4: count, 1..32; each as AppendNodeInfo says, with the node ids 0 and up
//	        1   flags         from level 7: bit 0 DeletesUnread
type RaiseLevel struct {
	Level schema.Level
	ID    ClusterID
	// Founders are all nodes of the cluster, in the order of their ids.
	Founders []topology.NodeInfo
	// DeletesUnread says that no limit has waited for consumers unless its topic has asked for that; see WithoutKeepingUnread.
	DeletesUnread bool
}

func (o RaiseLevel) Encode() []byte {
	b := append([]byte{stored.BodyVersion, uint8(o.Level)}, o.ID[:]...)
	if !o.Level.Has(schema.Membership) {
		return b
	}
	b = stored.AppendList(b, o.Founders, topology.AppendNodeInfo)
	if o.Level.Has(schema.OneRetention) {
		b = stored.AppendBool(b, o.DeletesUnread)
	}
	return b
}

// DecodeRaiseLevel reads the body of schema.OperationRaiseLevel. It refuses a feature level that
// this release does not know.
func DecodeRaiseLevel(body []byte) (RaiseLevel, error) {
	r := stored.NewReader("raise level body", body)
	r.Version(stored.BodyVersion)
	o := readLevel(r)
	if o.Level.Has(schema.Membership) {
		o.Founders = topology.ReadFounders(r)
	}
	if o.Level.Has(schema.OneRetention) {
		o.DeletesUnread = r.Bool()
	}
	return o, r.End()
}

func readLevel(r *stored.Reader) RaiseLevel {
	o := RaiseLevel{Level: schema.Level(r.Uint8()), ID: r.Array16()}
	switch {
	case o.Level > schema.LevelKnown:
		r.Fail(stored.ErrVersion, "the cluster is at level %d, and this release knows levels up to %d; upgrade galgo on this node", o.Level, schema.LevelKnown)
	case o.Level < schema.Level3 || o.ID == ClusterID{}:
		r.Fail(stored.ErrCorrupt, "feature level %d with cluster id %x: the level is too low or the id is zero", o.Level, o.ID[:])
	}
	return o
}

// onRaiseLevel may run before Bootstrap, so that a new cluster never serves a client at a lower
// feature level. Several nodes may propose the operation; an op that does not raise the level
// changes nothing.
func (m *Machine) onRaiseLevel(in *Input) Output {
	o, s := decoded(in, DecodeRaiseLevel), &m.s
	if o.Level <= s.level {
		return Output{Body: schema.AppendResultError(nil, galgo.CodeInvalidCommand)}
	}
	first, reachesLevel5 := s.level < schema.Level3, s.level < schema.Level5 && o.Level >= schema.Level5
	reachesLevel7 := s.level < schema.Level7 && o.Level >= schema.Level7
	s.level = o.Level
	if first {
		s.id = o.ID
		s.removeDanglingPermissions()
		s.upgradeCoordinatedGroups()
	}
	if reachesLevel5 {
		s.resolveTombstones()
	}
	if reachesLevel5 && !s.enforcementMayLockOut() {
		s.principals.Enforce(true)
	}
	out := Output{Body: schema.AppendResultOK(nil)}
	if s.level.Has(schema.Membership) && !s.topology.HasFounders() {
		s.topology.Found(&s.catalog, o.Founders, s.applied)
		s.keepReplicas(len(o.Founders))
		out.Changes = []Change{{Kind: NodesChanged}}
	}
	if reachesLevel7 {
		out.Changes = append(out.Changes, s.reachLevel7(o)...)
	}
	return out
}

// reachLevel7 leaves nothing that depends on the level at which a topic or the cluster was created. It lets retention delete
// nothing more, and changes no record that a topic accepts. The proposer has made sure that lost access is accepted.
func (s *state) reachLevel7(o RaiseLevel) []Change {
	s.storeNodeDefaults()
	s.removeDanglingPermissions()
	s.principals.Enforce(true)
	s.endLostMemberships(policy.Wildcard)
	return s.raiseTopics(!o.DeletesUnread)
}

// CheckRoomForRaise returns a *galgo.Error if the raise to Level7 could take the state beyond StateMax. The op cannot fail,
// so its proposer must ask.
func (v *View) CheckRoomForRaise() error {
	added := 0
	for t := range cow.From(v.s.catalog.topics, 0) {
		added += v.s.raised(t, true).size() - t.size()
	}
	if added > 0 && v.s.size()+added > StateMax {
		return galgo.Errorf(galgo.CodeInvalidOptionValue, "the upgrade adds up to %d bytes to the settings of topics, which would exceed the limit %s of %d MiB; delete unused topics first",
			added, LimitStateBytes, StateMax>>20)
	}
	return nil
}

// enforcementMayLockOut decides for the raise to Level5, and so cannot change. It reports whether
// there is an ACL, or a user who would be confined or could lose a shared single consumer.
// What an inactive user may do is not known.
func (s *state) enforcementMayLockOut() bool {
	a := s.authorizer()
	for u := range s.users.Users() {
		if !u.Active || !a.hasPermissions(u.ID) || a.AllowsSomewhere(u.Actor(), RulePoll) && !a.AllowsEverywhere(u.Actor(), RuleGetTopic) {
			return true
		}
	}
	return s.principals.CountACLs() > 0
}

// Level returns the cluster's feature level. It is Level2 until the first raise, because releases
// before Level3 did not store a level in the metadata.
func (v *View) Level() schema.Level { return v.s.level }

// ClusterID returns the cluster's id, which is zero below feature level 3.
func (v *View) ClusterID() ClusterID { return v.s.id }

// levelSize is the number of bytes that snapshot version 3 adds to version 2, apart from offset
// epochs.
func (s *state) levelSize() int {
	if s.level < schema.Level3 {
		return 0
	}
	return 1 + len(s.id) + cow.Count(&s.coordinated.records)*accountSize + cow.Len(s.groups.subscriptions)*subscriptionSizeLevel3
}
