package node

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"galgo"
	"galgo/internal/auth"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// bootstrap creates the root user at the first start. At every start it brings the replicated
// settings in line with the configuration. Both are operations of the log. A new node or cluster
// raises its level first, so that no client sees the lower one.
func (n *Node) bootstrap(ctx context.Context) error {
	settings := metadata.Settings{ClientsMax: uint32(n.cfg.Metadata.ClientsTableMax), TokensMax: uint32(n.cfg.Tokens.MaxPerUser)}
	if err := n.checkLevel(); err != nil {
		return err
	}
	if n.cluster != nil {
		return n.bootstrapTogether(ctx, settings)
	}
	if !n.engine.View().Bootstrapped() {
		n.raiseLevel(ctx)
	}
	for {
		// A log on a full disk keeps the first operation, and refuses those behind it.
		if err := n.bootstrapAlone(ctx, settings); !retriable(err) {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(bootstrapRetry):
		}
	}
}

func (n *Node) bootstrapAlone(ctx context.Context, settings metadata.Settings) error {
	if !n.engine.View().Bootstrapped() {
		return n.makeRoot(ctx, settings)
	}
	if err := n.configure(ctx, settings); err != nil {
		return err
	}
	return n.detachLostSessions(ctx)
}

// detachLostSessions ends the connections of the node's last life in the log. Otherwise a
// consumer-group member that is no longer connected would keep its partitions from others. It is
// for a single node; in a cluster the leader of the metadata does that.
func (n *Node) detachLostSessions(ctx context.Context) error {
	for {
		d, any := n.engine.View().DepartureOf(0, 0)
		if !any {
			return nil
		}
		if err := n.runOperation(ctx, schema.OperationDepart, d.Encode()); err != nil {
			return err
		}
	}
}

func (n *Node) configure(ctx context.Context, settings metadata.Settings) error {
	if n.engine.View().Settings() == settings {
		return nil
	}
	body, err := metadata.Configure{Settings: settings}.Encode()
	if err != nil {
		return err
	}
	return n.runOperation(ctx, schema.OperationConfigure, body)
}

// bootstrapTogether waits until the cluster has its root user, which the leader creates. It does
// not wait for the settings, so that a node that comes back serves even without a leader.
func (n *Node) bootstrapTogether(ctx context.Context, settings metadata.Settings) error {
	again := time.NewTicker(bootstrapRetry)
	defer again.Stop()
	for !n.engine.View().Bootstrapped() {
		if n.leads() {
			n.raiseLevel(ctx)
			if err := n.makeRoot(ctx, settings); err != nil && !retriable(err) {
				return err
			}
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-again.C:
		}
	}
	n.warnOfOtherRoot()
	n.cluster.running.Go(func() { n.configureTogether(ctx, settings) })
	return nil
}

// configureTogether brings the settings of the cluster in line with the configuration, as soon as
// there is a leader.
func (n *Node) configureTogether(ctx context.Context, settings metadata.Settings) {
	again := time.NewTicker(bootstrapRetry)
	defer again.Stop()
	for {
		err := n.configure(ctx, settings)
		switch {
		case err == nil || ctx.Err() != nil:
			return
		case !retriable(err):
			n.log.Error("the settings of the cluster are not brought in line with this configuration", "err", err)
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-again.C:
		}
	}
}

// bootstrapRetry is the pause between attempts at an operation that cannot be decided yet.
const bootstrapRetry = 20 * time.Millisecond

func retriable(err error) bool {
	code, ok := galgo.CodeOf(err)
	return ok && code.Retriable()
}

// rootUser is the first user as this node would create it.
type rootUser struct {
	name, hash string
	generated  bool // the password was generated, and the log shows it
}

// makeRoot creates the root user. Each attempt uses the same name and password, as the outcome of
// an earlier one may be open and a generated password is logged only once.
func (n *Node) makeRoot(ctx context.Context, settings metadata.Settings) error {
	if n.root == nil {
		name, password, generated := n.rootCredentials()
		hasher, err := auth.NewHasher(auth.HasherOptions{})
		if err != nil {
			return err
		}
		hash, err := hasher.Hash(ctx, []byte(password))
		if err != nil {
			return fmt.Errorf("root user: %w", err)
		}
		n.root = &rootUser{name, hash, generated}
	}
	body, err := metadata.Bootstrap{Username: n.root.name, PasswordHash: n.root.hash, Settings: settings}.Encode()
	if err != nil {
		return fmt.Errorf("root user: %w", err)
	}
	return n.runOperation(ctx, schema.OperationBootstrap, body)
}

// warnOfOtherRoot warns if another node created the root user, as the log of this one may show a
// password that does not work.
func (n *Node) warnOfOtherRoot() {
	if n.root == nil || !n.root.generated {
		return
	}
	if root, ok := n.engine.View().User(galgo.NumericID(0)); ok && root.PasswordHash != n.root.hash {
		n.log.Warn("the root user was made by another node: its name and password are those of that node's configuration or log, not those shown here")
	}
}

// generatedMark begins the only log message that holds a secret. Diagnostic snapshots leave such
// lines out.
const generatedMark = "root user made: name"

// rootCredentials chooses the first password: see the decision on root credentials in
// docs/decisions.
func (n *Node) rootCredentials() (name, password string, generated bool) {
	root := n.cfg.Root
	switch {
	case root.Username != "":
		n.log.Info("root user made with the configured name and password", "username", root.Username)
		return root.Username, root.Password, false
	case !reachable(n.cfg.Listen()):
		n.log.Warn("root user made with the well-known name and password; set GALGO_ROOT_USERNAME and GALGO_ROOT_PASSWORD before others can reach this server", "username", auth.WellKnown)
		return auth.WellKnown, auth.WellKnown, false
	}
	password = rand.Text()
	// The password is in the text, as the log masks attributes with secrets.
	n.log.Warn(generatedMark + " " + auth.WellKnown + ", password " + password + " (generated, shown only here)")
	return auth.WellKnown, password, true
}

// runOperation runs an operation of the node itself through the metadata log.
func (n *Node) runOperation(ctx context.Context, op schema.Operation, body []byte) error {
	return n.propose(ctx, metadata.Request{Operation: op, Body: body})
}

func (n *Node) propose(ctx context.Context, req metadata.Request) error {
	done := make(chan metadata.Response, 1)
	n.backend.Metadata(req, func(r metadata.Response) { done <- r })
	select {
	case r := <-done:
		if r.Outcome != metadata.OutcomeReply {
			return fmt.Errorf("operation %v: %w", req.Operation, &galgo.Error{Code: r.Code})
		}
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
