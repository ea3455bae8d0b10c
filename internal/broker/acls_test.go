package broker_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/broker/authn"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/observe/problem"
	"galgo/internal/partition"
	"galgo/internal/vsr/membership"
)

// newRigWithoutEnforcement is like a cluster that release 0.5.0 has upgraded.
func newRigWithoutEnforcement(t *testing.T) *rig {
	r := newRigAt(t, schema.LevelServed)
	r.node.AsRoot(t, schema.OperationAlterPrincipal, policy.EnforceACLs(false))
	return r
}

// withReader returns a user who has only an ACL to read the topic.
func (r *rig) withReader() authn.Identity {
	r.makeTopic(1)
	r.node.AddUser(r.t, "app", "secret", true, nil)
	r.node.AsRoot(r.t, schema.OperationAlterPrincipal, policy.PrincipalChange{Name: "app", Add: reading(policy.ACLOnTopic, "s.t")})
	who, _ := r.conn.Auth().Authenticate(r.t.Context(), authn.Credentials{Password: &authn.Password{Name: "app", Password: "secret"}})
	return who
}

func reading(resource policy.ACLResource, name string) []policy.ACL {
	return []policy.ACL{policy.ACLRead.On(resource, name).ACL()}
}

func TestEveryNodeReportsWhatEnforcementWouldRefuse(t *testing.T) {
	r := newRigWithoutEnforcement(t)
	app, root, other := r.withReader(), r.root(), r.broker
	r.node.Others = []backend.Node{{Name: "other", Replica: 1}}
	r.options.RequestReport = func(_ membership.NodeID, request []byte, done func([]byte)) { done(other.Report(request)) }
	conn := broker.New(r.options, r.node).NewRequestConn(broker.TransportHTTP, "")
	for i := range 500 {
		other.NewRequestConn(broker.TransportTCP, "[::ffff:192.0.2.1]:9").View().AllowsCoordinatedGroup(app.Actor, policy.ACLRead, fmt.Sprint(i))
	}
	acls := conn.QueryNode(t.Context(), conn.Sessionless(&root, ""))
	var problems problem.List
	other.CheckACLs(&problems, "other")
	all, _, err := acls.Tolerated()
	if err != nil || len(all) != 101 || len(problems) != 1 || all[0].Action.Name != "*" || all[1].User != "app" || all[1].Host.String() != "192.0.2.1" {
		t.Fatalf("%+v, %v, and the problems %v", all, err, problems)
	}
	r.node.AsRoot(t, schema.OperationAlterPrincipal, policy.PrincipalChange{Name: "app", Add: reading(policy.ACLOnGroup, "*")})
	if all, _, err = acls.Tolerated(); len(all) > 0 || err != nil {
		t.Errorf("with the ACL: %+v, %v", all, err)
	}
	if _, _, err = conn.QueryNode(t.Context(), conn.Sessionless(&app, "")).Tolerated(); err == nil {
		t.Error("a user without read_users gets the report")
	}
}

func TestAMemberWithoutItsRightLosesItsSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRigWithoutEnforcement(t)
		app, onGroup := r.withReader(), reading(policy.ACLOnGroup, "g")
		r.node.AsRoot(t, schema.OperationAlterPrincipal, policy.PrincipalChange{Name: "app", Add: onGroup})
		r.options.HeartbeatInterval = 0 // It must not depend on heartbeats.
		r.broker = broker.New(r.options, r.node)
		defer r.broker.Serve()()
		c, _ := r.connect()
		in, _ := c.SignIn(t.Context(), galgo.ClientID{7}, &app, "test", "1")
		c.Change(t.Context(), in.Session, broker.RequestID{Number: 1}, broker.ChangeOf(schema.OperationJoinConsumerGroup, schema.GroupRequest{Stream: stream, Topic: topic, Group: group}))
		for _, want := range []int{1, 0} {
			time.Sleep(61 * time.Second)
			if got := len(slices.Collect(r.node.View().Memberships(in.Session.Client))); got != want {
				t.Fatalf("%d memberships, want %d", got, want)
			}
			r.node.AsRoot(t, schema.OperationAlterPrincipal, policy.PrincipalChange{Name: "app", Remove: onGroup})
		}
	})
}

func TestTheReportForgetsWhatAPrefixOrPermissionAllows(t *testing.T) {
	for op, body := range map[schema.Operation]schema.Body{
		schema.OperationAlterPrincipal:    policy.PrincipalChange{Name: "app", Add: []policy.ACL{{Resource: policy.ACLOnGroup, Prefixed: true, Name: "app-", Operation: policy.ACLRead}}},
		schema.OperationUpdatePermissions: metadata.NewPermissions{User: galgo.NamedID("app"), Permissions: &galgo.Permissions{Global: galgo.GlobalPermissions{PollMessages: true}}},
	} {
		r := newRigWithoutEnforcement(t)
		app := r.withReader()
		for i := range 300 {
			r.conn.View().AllowsCoordinatedGroup(app.Actor, policy.ACLRead, fmt.Sprint("app-", i))
		}
		var before, after problem.List
		r.broker.CheckACLs(&before, "n")
		r.node.AsRoot(t, op, body)
		if r.broker.CheckACLs(&after, "n"); len(before) != 1 || len(after) != 0 {
			t.Errorf("%v: %v before, and %v after", op, before, after)
		}
	}
}

func TestListsHeedHostsAndDenialsOfGroups(t *testing.T) {
	r := newRig(t)
	r.makeTopic(1)
	who := r.node.UserWith(t, "ann", galgo.GlobalPermissions{ReadServers: true, ReadTopics: true},
		policy.ACL{Resource: policy.ACLOnCluster, Name: policy.ACLCluster, Operation: policy.ACLDescribe, Host: "192.0.2.1"},
		policy.ACL{Resource: policy.ACLOnGroup, Name: "g", Operation: policy.ACLDescribe, Deny: true})
	c, _ := r.connect()
	r.signedIn(c, galgo.ClientID{1})
	q := r.broker.NewRequestConn(broker.TransportHTTP, "192.0.2.1:9").QueryNode(t.Context(), &broker.Session{Actor: who})
	if page, code := q.Connections(adminapi.ConnectionsRequest{}); !slices.ContainsFunc(page.Clients, func(c adminapi.Connection) bool { return c.User != "" }) {
		t.Errorf("%+v, %v, want the name of root", page, code)
	}
	if _, code := q.UncommittedPartitions(stream, topic, group); code != galgo.CodeUnauthorized {
		t.Errorf("the denied group: %v", code)
	}
}

func TestAPollerOwnsALimitedNumberOfConsumers(t *testing.T) {
	r := newRig(t)
	r.makeTopic(1)
	c, _ := r.connect()
	s := r.signedIn(c, galgo.ClientID{1})
	r.send(s, galgo.ToPartition(0), 1, "m")
	polls := galgo.GlobalPermissions{PollMessages: true}
	greedy, other := r.node.UserWith(t, "greedy", polls), r.node.UserWith(t, "other", polls)
	for key := range uint32(metadata.ConsumersPerUserMax) {
		r.node.Apply(metadata.Input{Operation: schema.OperationClaimConsumer, Body: metadata.ConsumerClaim{Partition: 1, Key: 10 + key, User: greedy}.Encode()})
	}
	for i, try := range []struct {
		who  schema.Actor
		key  uint32
		want galgo.Code
	}{{greedy, 5, galgo.CodeOK}, {greedy, 10, galgo.CodeOK}, {other, 5, galgo.CodeOK}} {
		caller, replies := s.Caller(uint64(2+i)), make(chan partition.OffsetReply, 1)
		caller.Actor = try.who
		to, code := c.Consumer().OffsetTarget(caller, galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(try.key)}, stream, topic, codec.OptionalPartition{Present: true})
		if code != galgo.CodeOK {
			t.Fatalf("%+v: %v", try, code)
		}
		c.Consumer().StoreOffset(&to, 0, func(r partition.OffsetReply) { replies <- r })
		if got := <-replies; got.Code != try.want {
			t.Errorf("%+v: %v", try, got.Code)
		}
	}
}
