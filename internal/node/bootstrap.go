package node

import (
	"context"
	"fmt"
	"time"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// bootstrap creates the root user at the first start, and at every start updates the replicated
// settings from the configuration. Both are operations of the metadata log. They wait for a
// feature level that the node serves.
func (n *Node) bootstrap(ctx context.Context) error {
	settings := metadata.Settings{ClientsMax: uint32(n.cfg.Metadata.ClientsTableMax), TokensMax: uint32(n.cfg.Tokens.MaxPerUser)}
	if err := n.awaitServedLevel(ctx); err != nil {
		return err
	}
	if n.cluster != nil {
		return n.bootstrapCluster(ctx, settings)
	}
	for {
		// On a full disk the metadata WAL queues the first operation and refuses later ones, so
		// they are retried.
		if err := n.bootstrapSingle(ctx, settings); !retriable(err) {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(bootstrapRetry):
		}
	}
}

func (n *Node) bootstrapSingle(ctx context.Context, settings metadata.Settings) error {
	if err := storeSingle(ctx, n); err != nil {
		return err
	}
	if !n.engine.View().Bootstrapped() {
		return n.makeRoot(ctx, settings)
	}
	if err := n.configure(ctx, settings); err != nil {
		return err
	}
	return n.detachLostSessions(ctx)
}

// detachLostSessions marks the client connections from before the restart as closed in the metadata
// log. Otherwise a disconnected member of a consumer group would keep its partitions. Only a single
// node calls it: in a cluster the metadata primary detaches them.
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

// bootstrapCluster waits until the primary has created the root user, and a former single node has stored its name. It
// does not wait for the settings, so that a restarted node serves clients even while there is no primary.
func (n *Node) bootstrapCluster(ctx context.Context, settings metadata.Settings) error {
	again := time.NewTicker(bootstrapRetry)
	defer again.Stop()
	for !n.engine.View().Bootstrapped() || n.engine.View().IsSingle() || !n.cluster.hasMetadata() {
		switch {
		case !n.leads():
		case n.engine.View().IsSingle():
			n.cluster.services.Load().Resize.Announce(ctx)
		case !n.engine.View().Bootstrapped():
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
	n.root.warnIfReplaced(n.engine.View(), n.log)
	n.cluster.running.Go(func() { n.configureCluster(ctx, settings) })
	return nil
}

// configureCluster updates the replicated settings from the configuration as soon as there is a
// primary.
func (n *Node) configureCluster(ctx context.Context, settings metadata.Settings) {
	again := time.NewTicker(bootstrapRetry)
	defer again.Stop()
	for {
		err := n.configure(ctx, settings)
		switch {
		case err == nil || ctx.Err() != nil:
			return
		case !retriable(err):
			n.log.Error("cannot update the replicated settings from this configuration; the cluster keeps its previous settings, and the node tries again at its next start", "err", err)
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-again.C:
		}
	}
}

// bootstrapRetry is the backoff between attempts of an operation that cannot be committed yet.
const bootstrapRetry = 20 * time.Millisecond

func retriable(err error) bool {
	code, ok := galgo.CodeOf(err)
	return ok && code.Retriable()
}

// makeRoot creates the root user. Every attempt uses the same name and password, because an earlier
// attempt may have an unknown outcome and a generated password is shown only once.
func (n *Node) makeRoot(ctx context.Context, settings metadata.Settings) error {
	if n.root == nil {
		root, err := newRootUser(ctx, &n.cfg, n.passwordCost, n.backend.View().Level(), n.log, n.console)
		if err != nil {
			return err
		}
		n.root = root
	}
	body, err := metadata.Bootstrap{Username: n.root.name, PasswordHash: n.root.hash, Settings: settings}.Encode()
	if err != nil {
		return fmt.Errorf("root user: %w", err)
	}
	return n.runOperation(ctx, schema.OperationBootstrap, body)
}

// runOperation commits a metadata operation that the node itself issues, without a client.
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
