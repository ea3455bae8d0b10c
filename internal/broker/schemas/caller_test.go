package schemas

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/brokertest"
	"galgo/internal/broker/limits"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/subjects"
)

// testConn is the connection of a user to a node that lags until it is asked to refresh.
type testConn struct {
	t    testing.TB
	node *brokertest.Node
	user *metadata.User
	view *metadata.View
	// These run once, around the next proposal. After afterwards, its response is lost.
	before, afterwards func()
}

func newTestConn(t testing.TB) *testConn {
	n := brokertest.NewNode(t)
	root, _ := n.View().User(galgo.NumericID(metadata.RootUser))
	return &testConn{t: t, node: n, user: root, view: n.View()}
}

func (c *testConn) as(name string, acls ...policy.ACL) *testConn {
	c.node.UserWith(c.t, name, galgo.GlobalPermissions{}, acls...)
	u, _ := c.node.View().User(galgo.NamedID(name))
	return &testConn{t: c.t, node: c.node, user: u, view: c.node.View()}
}

func (c *testConn) View() *metadata.View         { return c.view }
func (c *testConn) Refresh(context.Context) bool { c.view = c.node.View(); return true }
func (c *testConn) AuditRefusal(subjects.Change) {}

func (c *testConn) CheckNextVersion(context.Context, subjects.Name) error { return nil }

func (c *testConn) MayHaveIDs(context.Context, uint32, uint32) bool { return false }

func (c *testConn) Retry(_ context.Context, run func() galgo.Code) galgo.Code {
	if code := run(); !code.Retriable() {
		return code
	}
	return run()
}

func (c *testConn) Propose(_ context.Context, change subjects.Change) ([]byte, galgo.Code) {
	before, afterwards := c.before, c.afterwards
	if c.before, c.afterwards = nil, nil; before != nil {
		before()
	}
	client := galgo.ClientID{byte(c.node.View().Op()), 1}
	session := c.node.Apply(metadata.Input{Operation: schema.OperationRegister, Client: client, User: c.user.ID, Body: metadata.PasswordOf(c.user).Append(nil)}).Session
	response := c.node.Decide(metadata.Request{Operation: schema.OperationAlterSubject, Client: client, User: c.user.ID, Session: session, Request: 1, Body: change.Append(nil)})
	if afterwards != nil {
		afterwards()
		return nil, galgo.CodeTransientNotCommitted
	}
	return backend.Result(response, galgo.CodeUnauthenticated, galgo.CodeError)
}

func (c *testConn) caller() *Caller {
	return New(limits.New(slog.New(slog.DiscardHandler), nil)).For(c.t.Context(), c, c.user.Actor())
}

func (c *testConn) want(code subjects.Code, err error) {
	c.t.Helper()
	if subjects.CodeOf(err) != code || code == 0 && err != nil {
		c.t.Errorf("got %d %v, want the code %d", subjects.CodeOf(err), err, code)
	}
}

func errorOf[T any](_ T, err error) error { return err }

// register proposes a type of Avro by its name. Each reference is to version 1.
func (c *testConn) register(subject, avroType string, references ...string) error {
	p := Proposal{Name: subjects.ParseName(subject), Definition: subjects.Definition{Type: subjects.Avro, Text: fmt.Sprintf("%q", avroType)}}
	for _, target := range references {
		p.References = append(p.References, subjects.Reference{Name: target, Subject: target, Version: 1})
	}
	return errorOf(c.caller().Register(p))
}

var ordersValue = subjects.Name{Subject: "s.orders-value"}

func (c *testConn) evolve(avroType string) error { return c.register(ordersValue.Subject, avroType) }

func (c *testConn) demand(to subjects.Compatibility) error {
	return errorOf(c.caller().Configure(ordersValue, false, func(s *subjects.Settings) { s.Compatibility = to }))
}

func TestASchemaIsCheckedAgainIfAnotherCameFirst(t *testing.T) {
	c := newTestConn(t)
	c.want(0, c.evolve("int"))
	c.before = func() { c.want(0, c.evolve("double")) }
	c.want(subjects.Incompatible, c.evolve("long"))
}

func TestOnlyATransitiveCheckGoesBeyondTheLatestVersion(t *testing.T) {
	c := newTestConn(t)
	c.want(0, c.demand(subjects.None))
	c.want(0, c.evolve("string"))
	c.want(0, c.evolve("int"))
	for _, rule := range []subjects.Compatibility{subjects.BackwardTransitive, subjects.Forward} {
		c.want(0, c.demand(rule))
		c.want(subjects.Incompatible, c.evolve("long"))
	}
	c.want(0, c.demand(subjects.Backward))
	c.want(0, c.evolve("long"))
}

func TestALostResponseRepeatsOnlyTheSameChange(t *testing.T) {
	c := newTestConn(t)
	c.want(0, c.evolve("int"))
	c.afterwards = func() {}
	c.want(0, c.evolve("long"))

	c.afterwards = func() {}
	if numbers, err := c.caller().Delete(ordersValue, subjects.Latest, false); err != nil || numbers[0] != 2 {
		t.Errorf("the deletion of the latest version takes %v, %v", numbers, err)
	}
	c.want(0, errorOf(c.caller().Version(ordersValue, 1, subjects.OnlyLive)))

	c.afterwards = func() { c.want(0, c.demand(subjects.Full)) }
	c.want(subjects.OutcomeUnknown, c.demand(subjects.None))
	if own, _, _ := c.caller().Settings(ordersValue); own.Compatibility != subjects.Full {
		t.Errorf("a retry has set %v over a later change", own.Compatibility)
	}
}

func TestANodeThatLagsReadsWhatWasAcknowledged(t *testing.T) {
	c := newTestConn(t)
	c.want(0, c.evolve("int"))
	byID, byVersion := *c, *c
	c.want(0, errorOf(byID.caller().ByID(1, subjects.Name{})))
	c.want(0, errorOf(byVersion.caller().Version(ordersValue, 1, subjects.OnlyLive)))
	c.want(0, c.register(":.other:copy-value", "string"))
	if s, err := byID.caller().ByID(1, subjects.Name{Subject: "copy-value"}); err != nil || s.Context != "other" {
		t.Errorf("the id of a subject in a new context means %+v, %v", s, err)
	}
}

func TestAUserReachesOnlyTheSchemasOfItsTopics(t *testing.T) {
	root := newTestConn(t)
	root.want(0, root.register("s.secret-value", "string"))
	c := root.as("ann", policy.ACL{Resource: policy.ACLOnTopic, Name: "s.orders", Operation: policy.ACLWrite})
	c.want(0, c.evolve("int"))
	c.want(subjects.Forbidden, errorOf(c.caller().ByID(1, ordersValue)))
	c.want(subjects.Forbidden, c.register("s.secret-value", "string"))
	c.want(subjects.Forbidden, c.register("s.orders-key", "int", "s.secret-value"))
	c.want(subjects.Forbidden, c.register(":.other:s.orders-value", "int"))
	c.want(subjects.Forbidden, errorOf(c.caller().Register(Proposal{Name: ordersValue, ID: 9, Definition: subjects.Definition{Type: subjects.Avro, Text: `"long"`}})))
	c.want(subjects.Forbidden, errorOf(c.caller().Delete(ordersValue, 0, false)))
	c.want(subjects.Forbidden, c.demand(subjects.None))

	c.before = func() {
		denial := policy.ACL{Resource: policy.ACLOnSubject, Name: ordersValue.Subject, Operation: policy.ACLWrite, Deny: true}
		c.node.AsRoot(t, schema.OperationAlterPrincipal, policy.PrincipalChange{Name: "ann", Add: []policy.ACL{denial}})
	}
	c.want(subjects.Forbidden, c.evolve("long"))
}

func TestALongSubjectIsDeletedInSeveralOps(t *testing.T) {
	c := newTestConn(t)
	c.want(0, errorOf(c.caller().Configure(ordersValue, false, func(s *subjects.Settings) { s.Mode = subjects.Import })))
	for i := range uint32(subjects.DeletedPerOp + 1) {
		c.node.AsRoot(t, schema.OperationAlterSubject, &subjects.Registration{Name: ordersValue, Checked: c.node.View().Registry().Settings(ordersValue),
			ID: i + 1, Sum: subjects.Hash{byte(i), byte(i >> 8), 1}, Definition: subjects.Definition{Type: subjects.Avro, Text: `"int"`}})
	}
	c.want(0, c.register("referrer", "long", ordersValue.Subject))
	for _, permanent := range []bool{false, true} {
		c.want(subjects.Referenced, errorOf(c.caller().Delete(ordersValue, 0, permanent)))
		c.want(0, errorOf(c.caller().Delete(subjects.Name{Subject: "referrer"}, 0, permanent)))
		before := c.node.View().Op()
		numbers, err := c.caller().Delete(ordersValue, 0, permanent)
		if ops := c.node.View().Op() - before; err != nil || len(numbers) != subjects.DeletedPerOp+1 || !slices.IsSorted(numbers) || ops != 4 {
			t.Errorf("%d versions are deleted in %d ops, want all in two changes with their sessions: %v", len(numbers), ops, err)
		}
	}
	if _, left := c.node.View().Registry().Counts(); left != 0 {
		t.Errorf("%d versions are left", left)
	}
}
