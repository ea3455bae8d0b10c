package metadata

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/txn"
)

var writeTopic = policy.ACLWrite.On(policy.ACLOnTopic, "s.t").ACL()

func denial(x policy.Action, host string) policy.ACL {
	return policy.ACL{Resource: x.Resource, Name: x.Name, Operation: x.Operation, Deny: true, Host: host}
}

func (r *rig) initAs(u *User, name string) {
	op := txn.TransactionOp{Kind: txn.TransactionInit, Name: name, Producer: txn.NoProducer, By: u.Actor(), Timeout: 1, Spare: 1}
	if id := r.m.View().TransactionalID(name); id != nil {
		op.After = id.Version
	}
	r.apply(Input{Operation: schema.OperationTransaction, Body: op.Encode()})
}

func TestAnUpgradeLeavesNamesToTheirFirstUsers(t *testing.T) {
	r, use := coordinatedRig(t).raise(), policy.ACLWrite.On(policy.ACLOnTransactionalID, "app-1")
	first, reader := r.userWith("first", nil, readOnTopic.ACL(), writeTopic), r.userWith("reader", nil, readOnTopic.ACL())
	r.mustWriteAs(first.Actor(), joined("app-1", first.Actor()))
	r.initAs(first, "app-1")
	r.initAs(reader, "app-2")
	r.userWith("later", nil, policy.ACL{Resource: policy.ACLOnGroup, Prefixed: true, Name: "app", Operation: policy.ACLRead}, policy.ACL{Resource: policy.ACLOnTransactionalID, Prefixed: true, Name: "app", Operation: policy.ACLWrite})
	r.wantExplained(first, "", policy.ACLRead.On(policy.ACLOnGroup, "app-1"), true, "not enforced")
	r.wantExplained(first, "", use, true, "not enforced")
	r.wantExplained(reader, "", policy.ACLWrite.On(policy.ACLOnTransactionalID, "app-2"), false, "others")
	r.alter(policy.PrincipalChange{Name: "later", Add: []policy.ACL{use.ACL(), policy.ACLRead.On(policy.ACLOnGroup, "app-1").ACL()}})
	want := func(allowed bool, reason string) {
		t.Helper()
		r.wantExplained(first, "", use, allowed, reason)
		r.wantExplained(first, "", policy.ACLRead.On(policy.ACLOnGroup, "app-1"), allowed, reason)
	}
	want(true, "not enforced")
	r.raiseToLevel5()
	want(true, "not enforced")
	r.alter(policy.EnforceACLs(true))
	want(false, "lacks")
}

// tombstoneOf returns what earlier releases have logged with the removal of an ACL.
func tombstoneOf(a policy.ACL) policy.ACL {
	t := policy.ACL{Resource: a.Resource, Prefixed: a.Prefixed, Name: "withdrawn:" + a.Name, Operation: policy.ACLIdempotentWrite}
	if a.IsForAllNames() {
		t.Prefixed, t.Name = true, "withdrawn:"
	} else if len(t.Name) > galgo.NameMax {
		t.Prefixed, t.Name = true, strings.ToValidUTF8(t.Name[:galgo.NameMax], "")
	}
	return t
}

func TestAWithdrawalBelowLevel5EndsOwnership(t *testing.T) {
	long := "pay" + strings.Repeat("é", 126)
	for _, c := range []struct {
		principal, pattern, name string
		permissions              *galgo.Permissions
	}{{"old", "pay", "pay", nil}, {"old", "p", "pay", &galgo.Permissions{Global: pollsAll}}, {policy.Wildcard, policy.Wildcard, "pay", nil}, {"old", long, long, nil}} {
		r, use, read := coordinatedRig(t).raise(), policy.ACLWrite.On(policy.ACLOnTransactionalID, c.name), policy.ACLRead.On(policy.ACLOnGroup, c.name)
		old := r.userWith("old", c.permissions, readOnTopic.ACL(), writeTopic)
		given := []policy.ACL{{Resource: policy.ACLOnTransactionalID, Prefixed: c.pattern == "p", Name: c.pattern, Operation: policy.ACLWrite}, {Resource: policy.ACLOnGroup, Prefixed: c.pattern == "p", Name: c.pattern, Operation: policy.ACLAll}}
		r.alter(policy.PrincipalChange{Name: c.principal, Add: given})
		r.initAs(old, c.name)
		r.mustWriteAs(old.Actor(), joined(c.name, old.Actor()))
		r.alter(policy.PrincipalChange{Name: c.principal, Remove: given, Add: []policy.ACL{tombstoneOf(given[0]), tombstoneOf(given[1])}})
		r.userWith("next", nil, use.ACL(), read.ACL())
		r.m = restored(t, r.m)
		for b := range r.m.View().Bindings("") {
			if b.IsTombstone() {
				t.Errorf("%v is listed", b)
			}
		}
		r.wantExplained(old, "", use, false, "others")
		r.wantExplained(old, "", read, false, "others")
		r.raiseToLevel5()
		r.wantExplained(old, "", use, false, "others")
		r.wantExplained(old, "", read, false, "others")
		if n := r.m.s.principals.CountACLs(); n != 4 {
			t.Errorf("%d ACLs after the raise, want the 4 that are in force", n)
		}
	}
}

func TestOwnershipEndsWithItsACL(t *testing.T) {
	r, use, read := coordinatedRig(t).raise(), policy.ACLWrite.On(policy.ACLOnTransactionalID, "pay"), policy.ACLRead.On(policy.ACLOnGroup, "pay")
	old := r.userWith("old", &galgo.Permissions{Global: pollsAll}, writeTopic, use.ACL(), read.ACL())
	next := r.userWith("next", nil, policy.ACLWrite.On(policy.ACLOnTransactionalID, policy.Wildcard).ACL(), read.ACL())
	r.initAs(old, "pay")
	r.mustWriteAs(old.Actor(), joined("pay", old.Actor()))
	r.raiseToLevel5()
	r.alter(policy.PrincipalChange{Name: "old", Remove: []policy.ACL{use.ACL(), read.ACL()}})
	r.m = restored(t, r.m)
	r.initAs(next, "pay")
	r.wantExplained(old, "", use, false, "another user")
	r.wantExplained(old, "", read, false, "others")
}

func TestARaiseEnforcesACLsIfItLocksNobodyOut(t *testing.T) {
	for name, prepare := range map[string]func(*rig){
		"unused": func(*rig) {}, "an ACL": func(r *rig) { r.userWith("app", nil, writeTopic) }, "a poller": func(r *rig) { r.poller("app") },
	} {
		r := coordinatedRig(t).raise()
		prepare(r)
		if r.raiseToLevel5(); r.m.View().ACLsEnforced() != (name == "unused") {
			t.Errorf("%s: enforced is %v", name, r.m.View().ACLsEnforced())
		}
	}
}

func TestARenameEscapesNobodysDenial(t *testing.T) {
	for op, body := range map[schema.Operation]schema.Body{
		schema.OperationUpdateStream: schema.UpdateStreamRequest{Stream: id(0), Name: "other"},
		schema.OperationUpdateTopic:  schema.UpdateTopicRequest{Stream: id(0), Topic: id(0), Name: "other"},
	} {
		r := aclRig(t)
		r.userWith("bob", nil, denial(readOnTopic, "10.0.0.0/8"))
		manager := r.userWith("manager", &galgo.Permissions{Global: galgo.GlobalPermissions{ManageStreams: true}})
		r.wantCodeAs(clientID(manager.Born), galgo.CodeUnauthorized, op, body.Append(nil))
		r.must(op, body.Append(nil))
	}
}

func TestDiagnosticsHeedDenials(t *testing.T) {
	r, manages := aclRig(t), &galgo.Permissions{Global: galgo.GlobalPermissions{ManageServers: true}}
	ann, bob := r.userWith("ann", manages), r.userWith("bob", manages, denial(policy.ACLDescribeConfigs.OnCluster(), ""))
	if v := r.m.View(); !v.Allows(ann.Actor(), RuleDiagnostics, 0, 0) || v.Allows(bob.Actor(), RuleDiagnostics, 0, 0) {
		t.Error("want a snapshot for ann only")
	}
}

func TestADeniedMemberMayLeave(t *testing.T) {
	r := aclRig(t)
	app := r.userWith("app", nil, readOnTopic.ACL(), readGroup.ACL())
	for _, op := range []schema.Operation{schema.OperationJoinConsumerGroup, schema.OperationLeaveConsumerGroup} {
		if _, _, err := r.as(clientID(app.Born), op, groupG); err != nil {
			t.Fatal(op, err)
		}
		r.alter(policy.PrincipalChange{Name: "app", Add: []policy.ACL{denial(readGroup, "::1")}})
	}
}

func TestACLsCostAPermittedUserNoAllocation(t *testing.T) {
	r := aclRig(t)
	ann := r.userWith("ann", &galgo.Permissions{Global: pollsAll}, policy.ACL{Resource: policy.ACLOnTopic, Name: "s.t", Operation: policy.ACLRead, Deny: false, Host: "name"}).Actor()
	v := r.m.View().From(RequestOrigin{Host: netip.IPv6Loopback()})
	if n := testing.AllocsPerRun(10, func() { v.Allows(ann, RulePoll, 0, 0); v.Grants(ann, readOnTopic) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestAPreparedGroupHasItsProgramAsCreator(t *testing.T) {
	r := coordinatedRig(t)
	r.raiseToLevel5()
	eve := r.poller("eve")
	r.mustWriteAs(r.m.s.users.actorOf(RootUser), GroupWrite{Name: "k", Commits: commitAt(1)})
	r.mustWriteAs(eve, GroupWrite{Name: "k", Commits: commitAt(2)})
	if k, _ := r.m.View().CoordinatedGroup("k"); k.account.creator != eve.Born {
		t.Errorf("%+v, want %d as creator", k.account, eve.Born)
	}
}

func TestRemovingAnACLForAllNamesKeepsAFirstUse(t *testing.T) {
	r, all := aclRig(t), policy.ACLWrite.On(policy.ACLOnTransactionalID, policy.Wildcard).ACL()
	for name, sends := range map[string]bool{"sender": true, "poller": false} {
		u := r.userWith(name, &galgo.Permissions{Global: galgo.GlobalPermissions{PollMessages: true, SendMessages: sends}}, all, writeTopic)
		r.initAs(u, name)
		if r.alter(policy.PrincipalChange{Name: name, Remove: []policy.ACL{all}}); r.m.View().MayUseTransactionalID(u.Actor(), name, false) != sends {
			t.Errorf("the %s keeps its id: %t", name, !sends)
		}
	}
}

func TestAnACLCoversTheHashOfAConsumer(t *testing.T) {
	r, read := aclRig(t), policy.ACLRead.On(policy.ACLOnGroup, "ledger")
	r.alter(policy.EnforceACLs(true))
	polls := &galgo.Permissions{Global: pollsAll}
	ann, bob := r.userWith("ann", polls, read.ACL()).Actor(), r.userWith("bob", polls, denial(policy.ACLDescribe.On(policy.ACLOnGroup, "ledger"), "")).Actor()
	v, topic, c := r.m.View(), r.topic(id(0), id(0)), galgo.Consumer{Kind: galgo.ConsumerSingle, ID: id(galgo.HashKey([]byte("ledger")))}
	if got := fmt.Sprint(v.MayStoreOffset(ann, topic, c, nil), v.MayStoreOffset(bob, topic, c, nil), v.MayReadOffset(bob, topic, c, nil)); got != "true false false" {
		t.Error(got)
	}
}

func (r *rig) claim(by schema.Actor, key uint32) {
	r.apply(Input{Operation: schema.OperationClaimConsumer, Body: ConsumerClaim{Partition: 1, Key: key, User: by}.Encode()})
}

func TestOwnersOfConsumersEndWithUserAndTopic(t *testing.T) {
	for op, body := range map[schema.Operation][]byte{
		schema.OperationDeleteUser: deleteUserBody(name("ann")), schema.OperationDeleteStream: schema.StreamRequest{Stream: id(0)}.Append(nil),
		schema.OperationDeleteTopic: deleteTopicBody(id(0), id(0)), schema.OperationPurgeTopic: deleteTopicBody(id(0), id(0)),
	} {
		r := aclRig(t)
		r.claim(r.poller("ann"), 7)
		r.claim(r.poller("bob"), 7)
		r.m = restored(t, r.m)
		if got := fmt.Sprintf("%x", r.m.s.appendConsumerOwners(nil)); got != "01000000"+"000000000000000000000007"+"01000000" {
			t.Fatal(got)
		}
		if r.must(op, body); r.limit(LimitConsumersPerUser).Used > 0 {
			t.Errorf("the owner outlasts %v", op)
		}
	}
}

func FuzzConsumerClaim(f *testing.F) {
	seed := ConsumerClaim{2, 3, schema.Actor{User: 4, Born: 5}, true}.Encode()
	if got := fmt.Sprintf("%x", seed); got != "01"+"0200000000000000"+"03000000"+"040000000500000000000000"+"01" {
		f.Fatal(got)
	}
	f.Add(seed)
	f.Fuzz(func(t *testing.T, b []byte) {
		if c, err := DecodeConsumerClaim(b); err == nil && string(c.Encode()) != string(b) {
			t.Errorf("%+v encodes to other bytes", c)
		}
	})
}

func TestRestoredDenialsBindExistingUsersUntilACancel(t *testing.T) {
	r, own, added := newRig(t), denial(readGroup, ""), denial(readOnTopic, "")
	r.raiseToLevel5()
	bob := r.userWith("bob", &galgo.Permissions{Global: pollsAll}, own)
	r.restore(wholeRestore(t, 1)[0], RestoreOp{Step: RestoreAdd, Number: 1, Batch: RestoreBatch{Principals: []policy.PrincipalChange{{Name: "bob", Add: []policy.ACL{added, own, writeTopic}}}}})
	r.wantExplained(bob, "", readOnTopic, false, "Deny")
	if got := string(r.m.s.appendRestoredDenials(nil)); got != "\x01\x00\x00\x00\x02\x03bob"+strings.Repeat("\x00", 18)+"\x01\x00\x00\x00\x02\x02\x03s.t\x03\x00\x00\x00\x00" {
		t.Errorf("%q", got)
	}
	r.restore(RestoreOp{Step: RestoreAbort, Number: 1}, RestoreOp{Step: RestoreRemove, Number: 1})
	if got := r.m.View().Principal("bob").ACLs; len(got) != 1 || got[0] != own {
		t.Errorf("%v are left", got)
	}
}

func TestNoACLReservesTheDefaultConsumer(t *testing.T) {
	r := aclRig(t)
	r.alter(policy.EnforceACLs(true))
	r.userWith("app", nil, policy.ACLRead.On(policy.ACLOnGroup, "0").ACL())
	if ann := r.poller("ann"); !r.m.View().MayStoreOffset(ann, r.topic(id(0), id(0)), galgo.Consumer{Kind: galgo.ConsumerSingle, ID: id(0)}, nil) {
		t.Error("a poller has lost it")
	}
}
