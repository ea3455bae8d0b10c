package metadata

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
	"galgo/internal/metadata/txn"
)

// aclRig is an upgraded cluster at level 5, with the topic s.t and its group g.
func aclRig(t *testing.T) *rig {
	r := coordinatedRig(t)
	r.raiseToLevel5()
	r.alter(policy.EnforceACLs(false))
	return r
}

func (r *rig) alter(c policy.PrincipalChange) {
	r.t.Helper()
	r.must(schema.OperationAlterPrincipal, c.Append(nil))
}

// userWith creates a user with a session, whose client id is its Born.
func (r *rig) userWith(name string, p *galgo.Permissions, acls ...policy.ACL) *User {
	u := r.createUser(name, p)
	r.alter(policy.PrincipalChange{Name: name, Add: acls})
	r.login(clientID(u.Born), u.ID)
	return u
}

func (r *rig) wantExplained(u *User, host string, x policy.Action, allowed bool, reason string) {
	r.t.Helper()
	address, _ := netip.ParseAddr(host)
	if e := r.m.View().Explain(u, address, x); e.Allowed != allowed || !strings.Contains(e.Reason, reason) {
		r.t.Errorf("%v for %s at %q: %+v, want %v because of %q", x.ACL(), u.Name, host, e, allowed, reason)
	}
}

var (
	readOnTopic, readGroup = policy.ACLRead.On(policy.ACLOnTopic, "s.t"), policy.ACLRead.On(policy.ACLOnGroup, "g")
	groupG                 = schema.GroupRequest{Stream: id(0), Topic: id(0), Group: name("g")}.Append(nil)
)

func TestEnforcementIsASwitch(t *testing.T) {
	r, free := aclRig(t), policy.ACLRead.On(policy.ACLOnGroup, "free")
	app, poller := r.userWith("app", new(galgo.Permissions), readOnTopic.ACL()), r.userWith("poller", &galgo.Permissions{Global: pollsAll})
	r.wantExplained(app, "", free, true, "not enforced")
	r.wantCodeAs(clientID(app.Born), galgo.CodeUnauthorized, schema.OperationAlterPrincipal, policy.EnforceACLs(true).Append(nil))
	r.alter(policy.EnforceACLs(true))
	r.m = restored(t, r.m)
	r.wantExplained(app, "", free, false, `lacks the ACL Read on group "free"`)
	r.wantExplained(poller, "", free, true, "permissions allow")
	r.alter(policy.EnforceACLs(false))
	r.wantExplained(app, "", free, true, "not enforced")

	fresh := &rig{t: t, m: New()}
	if fresh.raiseToLevel5(); !restored(t, fresh.m).View().ACLsEnforced() {
		t.Error("a new cluster does not enforce ACLs")
	}
}

func TestADenialBindsAllButRoot(t *testing.T) {
	r := aclRig(t)
	root, _ := r.m.View().User(id(RootUser))
	admin := r.userWith("admin", &galgo.Permissions{Global: galgo.GlobalPermissions{ManageStreams: true}})
	r.alter(policy.PrincipalChange{Name: policy.Wildcard, Add: []policy.ACL{{Resource: policy.ACLOnTopic, Prefixed: true, Name: "s.", Operation: policy.ACLRead, Deny: true, Host: "10.0.0.0/8"}, {Resource: policy.ACLOnTopic, Name: "s.t", Operation: policy.ACLDelete, Deny: true, Host: ""}}})
	r.wantExplained(admin, "10.1.2.3", readOnTopic, false, "Deny Read")
	r.wantExplained(admin, "", readOnTopic, false, "depends on the host")
	r.wantExplained(admin, "11.1.2.3", readOnTopic, true, "permissions allow")
	r.wantExplained(admin, "10.1.2.3", policy.ACLDescribe.On(policy.ACLOnTopic, "s.t"), true, "")
	if v := r.m.View(); !v.May(root.Actor(), readOnTopic) || !v.AllowsForwarded(admin.Actor(), RulePoll, 0, 0) {
		t.Error("the denial applies to root, or to a request whose host another node has checked")
	}
	for op, body := range map[schema.Operation]schema.Body{
		schema.OperationPurgeStream: schema.StreamRequest{Stream: id(0)}, schema.OperationDeleteStream: schema.StreamRequest{Stream: id(0)},
		schema.OperationUpdateStream: schema.UpdateStreamRequest{Stream: id(0), Name: "other"},
		schema.OperationUpdateTopic:  schema.UpdateTopicRequest{Stream: id(0), Topic: id(0), Name: "other"},
	} {
		r.wantCodeAs(clientID(admin.Born), galgo.CodeUnauthorized, op, body.Append(nil))
	}
}

func TestARenameTakesNoNameThatAnACLGivesToOthers(t *testing.T) {
	for r, want := range map[*rig]galgo.Code{aclRig(t): galgo.CodeUnauthorized, coordinatedRig(t).raise(): galgo.CodeOK} {
		r.userWith("pay", nil, policy.ACL{Resource: policy.ACLOnTopic, Prefixed: true, Name: "payroll.", Operation: policy.ACLAll}, policy.ACLWrite.On(policy.ACLOnTopic, "s.wages").ACL())
		ofTopic := r.userWith("ann", &galgo.Permissions{Streams: []galgo.StreamPermissions{{Topics: []galgo.TopicPermissions{{ManageTopic: true}}}}})
		ofStream := r.userWith("dev", &galgo.Permissions{Streams: []galgo.StreamPermissions{{ManageStream: true}}})
		rename := func(u *User, want galgo.Code, op schema.Operation, body schema.Body) {
			t.Helper()
			if _, _, err := r.as(clientID(u.Born), op, body.Append(nil)); (err == nil) != (want == galgo.CodeOK) {
				t.Errorf("%+v at level %d: %v, want %v", body, r.m.s.level, err, want)
			}
		}
		rename(ofTopic, want, schema.OperationUpdateTopic, schema.UpdateTopicRequest{Stream: id(0), Topic: id(0), Name: "wages"})
		rename(ofStream, want, schema.OperationUpdateStream, schema.UpdateStreamRequest{Stream: id(0), Name: "payroll"})
		rename(ofStream, galgo.CodeOK, schema.OperationUpdateStream, schema.UpdateStreamRequest{Stream: id(0), Name: "free"})
	}
}

func TestAMembershipEndsWithItsACL(t *testing.T) {
	for r, left := range map[*rig]int{aclRig(t): 0, coordinatedRig(t).raise(): 1} {
		app := r.userWith("app", nil, readOnTopic.ACL(), readGroup.ACL())
		if _, _, err := r.as(clientID(app.Born), schema.OperationJoinConsumerGroup, groupG); err != nil {
			t.Fatal(err)
		}
		r.alter(policy.PrincipalChange{Name: "app", Remove: []policy.ACL{readGroup.ACL()}})
		if v := r.m.View(); v.membershipCount(clientID(app.Born)) != left || len(v.LostGroups(app.ID, clientID(app.Born))) != left {
			t.Errorf("at level %d, want %d memberships that the node must end", v.Level(), left)
		}
	}
}

func TestOnlyAFreeGroupGetsAnOwner(t *testing.T) {
	r, named := aclRig(t), []policy.ACL{policy.ACLRead.On(policy.ACLOnGroup, "named").ACL()}
	ann, bob := r.userWith("ann", &galgo.Permissions{Global: pollsAll}, named...).Actor(), r.poller("bob")
	r.mustWriteAs(schema.Actor{User: RootUser}, GroupWrite{Name: "prepared", Commits: commitAt(1)})
	if !r.mayUse(ann, "prepared") {
		t.Error("preparing the offsets of a group locks its program out")
	}
	r.mustWriteAs(ann, joined("prepared", ann))
	r.mustWriteAs(ann, joined("named", ann))
	r.alter(policy.PrincipalChange{Name: "bob", Add: named})
	r.alter(policy.PrincipalChange{Name: "ann", Remove: named})
	if r.mayUse(bob, "prepared") || r.mayUse(ann, "named") {
		t.Error("the prepared group has no owner, or the named one has outlasted its ACL")
	}
}

func TestATransactionalIDPassesWithItsACL(t *testing.T) {
	r, use := aclRig(t), policy.ACLWrite.On(policy.ACLOnTransactionalID, "pay")
	first, next := r.userWith("first", &galgo.Permissions{Global: pollsAll}), r.userWith("next", nil, use.ACL())
	r.transact(txn.TransactionOp{Kind: txn.TransactionInit, Name: "pay", Producer: txn.NoProducer, By: first.Actor()})
	r.transact(txn.TransactionOp{Kind: txn.TransactionInit, Name: "pay", Producer: txn.NoProducer, By: next.Actor()})
	if owner := r.m.s.transactions.TransactionalID("pay").Owner; owner != next.Actor() {
		t.Errorf("the owner is %v", owner)
	}
	r.alter(policy.PrincipalChange{Name: "first"})
	r.wantExplained(first, "", use, false, "give the name to others")
	r.alter(policy.PrincipalChange{Name: "next", Remove: []policy.ACL{use.ACL()}})
	r.wantExplained(next, "", use, false, "lacks")
}

func TestAnACLProtectsASingleConsumer(t *testing.T) {
	r := aclRig(t)
	r.alter(policy.EnforceACLs(true))
	ledger, poller := r.userWith("ledger", nil, readOnTopic.ACL(), policy.ACLRead.On(policy.ACLOnGroup, "ledger").ACL()).Actor(), r.poller("poller")
	may := func(who schema.Actor, consumer string) bool {
		return r.m.View().MayStoreOffset(who, r.topic(id(0), id(0)), galgo.Consumer{Kind: galgo.ConsumerSingle, ID: name(consumer)}, nil)
	}
	if got := fmt.Sprint(may(ledger, "ledger"), may(ledger, "free"), may(poller, "ledger"), may(poller, "free")); got != "true false false true" {
		t.Error(got)
	}
}

var hostDenial = policy.PrincipalChange{Name: policy.StoredName("G:o"), Add: []policy.ACL{{Resource: policy.ACLOnTopic, Prefixed: true, Name: "t", Operation: policy.ACLRead, Deny: true, Host: "::1"}}}

func TestPrincipalsOfLevel5HaveGoldenBytes(t *testing.T) {
	zeros := func(n int) string { return string(make([]byte, n)) }
	const who, acls = "\x04\xffG:o", "\x01\x00\x00\x00" + "\x02\x07\x01t\x03\x03::1"
	s := newState()
	for want, c := range map[string]policy.PrincipalChange{"\x02" + who + zeros(22) + acls: hostDenial, "\x02" + zeros(27) + "\x01": policy.EnforceACLs(true)} {
		read, err := policy.DecodePrincipalChange([]byte(want))
		if _, asV1 := policy.DecodePrincipalChange([]byte("\x01" + want[1:])); string(c.Append(nil)) != want || err != nil || asV1 == nil || c.Level() != schema.Level5 {
			t.Errorf("%q: %v; as version 1: %v", c.Append(nil), err, asV1)
		}
		s.principals.Apply(&read)
	}
	want := "\x01\x07\x02\x00\x00\x00" + zeros(29) + who + zeros(16) + acls + zeros(8)
	again, r := newState(), stored.NewReader("section", s.encodeSections())
	if again.decodeSections(r); r.End() != nil || string(again.encodeSections()) != want || again.principals.Size(again.level) != len(want) || !again.principals.HasHostACLs() {
		t.Errorf("%q of size %d: %v", s.encodeSections(), again.principals.Size(again.level), r.Err())
	}
}

func TestDenialsAreAddedFirstAndRemovedLast(t *testing.T) {
	both := []policy.Binding{{Principal: "User:*", ACL: readOnTopic.ACL()}, {Principal: "User:ann", ACL: hostDenial.Add[0]}}
	if added, removed := policy.ChangesOfBindings(both, false), policy.ChangesOfBindings(both, true); added[0].Name != "ann" || removed[1].Name != "ann" {
		t.Errorf("added as %+v, removed as %+v", added, removed)
	}
}

func TestADeniedPrefixCoversEscapedNames(t *testing.T) {
	r := aclRig(t)
	prefix := policy.ACL{Resource: policy.ACLOnTopic, Prefixed: true, Name: "s.l", Operation: policy.ACLRead, Deny: true}
	eve := r.userWith("eve", &galgo.Permissions{Global: pollsAll}, prefix)
	for topic, want := range map[string]bool{"löhne": false, "l a": false, strings.Repeat("l", 255): false, "größe": true} {
		r.must(schema.OperationUpdateTopic, schema.UpdateTopicRequest{Stream: id(0), Topic: id(0), Name: topic}.Append(nil))
		if r.m.View().Allows(eve.Actor(), RulePoll, 0, 0) != want {
			t.Errorf("%.9q may be read: %t", topic, !want)
		}
	}
}
