package sim

import (
	"galgo"
	"galgo/internal/engine"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr"
)

// session is a client's view of its entry in the client table.
type session struct {
	epoch   uint64 // 0: it has none
	born    uint64 // the op that created the entry; a newer entry does not know earlier requests
	request uint64 // number of the newest metadata operation
}

// bootstrap creates the root user, as a node does at its first start. This release and the previous one raise the level first.
func (c *client) bootstrap() {
	c.begun()
	c.tryBootstrap()
}

func (c *client) tryBootstrap() {
	if c.w.model.metadata.View().Bootstrapped() {
		c.done()
		return
	}
	if c.w.plan.cluster.from.IsServed() && !c.w.level().IsServed() {
		c.w.after(c.backoff(), c.tryBootstrap)
		return
	}
	body, err := metadata.Bootstrap{
		Username: rootName, PasswordHash: "x", Settings: metadata.Settings{ClientsMax: uint32(c.w.plan.config.Metadata.ClientsTableMax), TokensMax: metadata.TokensDefault},
	}.Encode()
	if err != nil {
		panic(err)
	}
	try(c, "bootstrap", func(e *engine.Engine, done func(metadata.Response)) {
		e.Metadata(metadata.Request{Operation: schema.OperationBootstrap, Body: body}, done)
	}, func(metadata.Response, attemptResult) {
		c.move()
		c.aimAt(vsr.MetadataGroup)
		c.w.after(c.backoff(), c.tryBootstrap)
	})
}

// login opens a session, or renews the current one.
func (c *client) login() {
	if c.changes > 0 || !c.w.model.metadata.View().Bootstrapped() {
		return
	}
	c.changes++
	c.begun()
	c.register(func() {
		c.changes--
		c.done()
	})
}

// register retries a login until it succeeds.
func (c *client) register(then func()) {
	c.w.cover.Logins++
	if c.session.epoch > 0 && oneIn(c.rng, 2) {
		c.detach()
	}
	n, rooted := c.node, false
	who, by, ok := c.identity()
	if !ok {
		c.session = session{request: c.session.request}
		then()
		return
	}
	try(c, "register", func(e *engine.Engine, done func(metadata.Response)) {
		by.Home = n.home()
		e.Metadata(metadata.Request{Operation: schema.OperationRegister, Client: c.id, User: who.User, Body: by.Append(nil)}, func(r metadata.Response) {
			rooted = e.View().Bootstrapped()
			done(r)
		})
	}, func(r metadata.Response, f attemptResult) {
		c.w.logf("%v signs in at n%d: result %d, outcome %d, %v", c, n.id, f, r.Outcome, r.Code)
		if f == responded && r.Outcome == metadata.OutcomeReply {
			c.actor = who
			c.registered(r)
			then()
			return
		}
		// The login may be refused if it uses an old password or the guest's user was deleted. But
		// a primary must not refuse the current password just because it has not applied the change
		// yet.
		holds := by.Op == c.w.model.users.password[who.User]
		if f == responded && r.Outcome != metadata.OutcomeResult && rooted && holds && !c.guest {
			c.w.fail("sessions", "%v may not sign in at node %d: %+v", c, n.id, r)
			return
		}
		c.moveIfRefused(r.Code)
		c.w.after(c.backoff(), func() { c.register(then) })
	})
}

// twin sometimes logs in a second client with the same ID on a random node, while this client has a
// request pending. That ends this client's session.
func (c *client) twin() {
	w := c.w
	if w.faultsEnded || c.guest || !oneIn(w.clientSet.twins, w.plan.work.twins) {
		return
	}
	root, ok := w.model.metadata.View().User(galgo.NumericID(metadata.RootUser))
	n := w.nodes[w.clientSet.twins.IntN(len(w.nodes))]
	if !ok || n.engine == nil {
		return
	}
	w.logf("a second %v signs in at n%d", c, n.id)
	n.engine.Metadata(metadata.Request{
		Operation: schema.OperationRegister, Client: c.id, User: root.ID, Body: metadata.PasswordOf(root).Append(nil),
	}, func(metadata.Response) {})
}

// moveIfRefused counts a transient refusal, and moves to another node if that may help.
func (c *client) moveIfRefused(code galgo.Code) {
	switch code {
	case galgo.CodeTransientNotAccepted:
		c.w.cover.NotAccepted++
	case galgo.CodeTransientNotCommitted:
		c.w.cover.NotCommitted++
		return
	}
	c.move()
	c.aimAt(vsr.MetadataGroup)
}

func (c *client) registered(r metadata.Response) {
	w := c.w
	if r.Op == 0 || r.Op > uint64(len(w.model.results)) {
		w.fail("acknowledged", "%v signs in at op %d, but the metadata log has ops 1 to %d", c, r.Op, len(w.model.results))
		return
	}
	if at := &w.model.results[r.Op-1]; at.client != c.id || at.output.Session != r.Op || at.output.Born != r.Born {
		w.fail("acknowledged", "%v signs in at op %d (entry created by op %d), but the metadata log has client %v, %+v", c, r.Op, r.Born, at.client, at.output)
		return
	}
	c.session.epoch, c.session.born = r.Op, r.Born
}

// detach reports that the session's connection was lost, as the broker does. It does not wait for
// the response.
func (c *client) detach() {
	epoch := c.session.epoch
	try(c, "detach", func(e *engine.Engine, done func(metadata.Response)) {
		e.Metadata(metadata.Request{Operation: schema.OperationDetach, Client: c.id, Session: epoch}, done)
	}, func(metadata.Response, attemptResult) {})
}

// logout ends the session. The client drops the session whatever the response is.
func (c *client) logout() {
	if c.changes > 0 || c.session.epoch == 0 {
		return
	}
	c.changes++
	c.begun()
	epoch := c.session.epoch
	c.session.epoch = 0
	c.session.request++
	try(c, "logout", func(e *engine.Engine, done func(metadata.Response)) {
		e.Metadata(metadata.Request{Operation: schema.OperationLogout, Client: c.id, Session: epoch, Request: c.session.request}, done)
	}, func(_ metadata.Response, f attemptResult) {
		c.changes--
		c.done()
		if f != responded {
			c.move()
		}
	})
}

// evicted checks a response that says that the session has ended: the model's client table must
// agree.
func (c *client) evicted(reason schema.SessionEnd) {
	entry, ok := c.w.model.metadata.View().Client(c.id)
	switch {
	case reason == schema.EndReplaced:
		c.w.cover.Fenced++
		if ok && entry.Epoch == c.session.epoch {
			c.w.fail("sessions", "%v is told that it has signed in again since op %d, but that session is still current in the client table", c, c.session.epoch)
		}
	case reason == schema.EndUnknown:
		c.w.cover.Evictions++
		if ok && entry.Born == c.session.born {
			c.w.fail("sessions", "%v is told that its session of op %d (entry created by op %d) is gone, but the client table still has the entry", c, c.session.epoch, c.session.born)
		}
	default:
		c.w.fail("sessions", "%v is evicted for the unexpected reason %v", c, reason)
	}
}
