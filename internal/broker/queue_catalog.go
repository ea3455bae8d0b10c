package broker

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"time"

	"galgo"
	"galgo/internal/broker/audit"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/dispatch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
)

// The methods here check permissions and write audit records. Their errors are a *galgo.Error with a text for the client.

// CreateQueue creates a queue, whatever keys its backlog has; see CreateOrderedQueue. If the topic has one of that name,
// the code is CodeConsumerGroupNameAlreadyExists.
func (c *Conn) CreateQueue(ctx context.Context, who *authn.Identity, t *metadata.Topic, d queues.Definition) (*queues.Queue, error) {
	return c.createdQueue(ctx, who, t, d.Name, alterQueue(ctx, c, who, t, queues.Change{Action: queues.Create, Definition: d}))
}

// createdQueue follows the creation of a queue, or its refusal.
func (c *Conn) createdQueue(ctx context.Context, who *authn.Identity, t *metadata.Topic, name string, refusal error) (*queues.Queue, error) {
	if refusal != nil && !isNameTaken(refusal) {
		return nil, refusal
	}
	q, err := startedQueue(ctx, c, who.Actor, t, name, refusal == nil) // A client that retries takes that refusal for success.
	if err = cmp.Or(err, refusal); err != nil {
		return nil, err
	}
	return q, nil
}

// EnsureQueue returns the queue of a worker, and creates it if there is none and that is no slip. An existing queue keeps its settings.
func (c *Conn) EnsureQueue(ctx context.Context, who *authn.Identity, t *metadata.Topic, d queues.Definition) (*queues.Queue, error) {
	isNew := !c.View().Queues().Has(t.Stream, t.ID, d.Name)
	if isNew {
		err := lookUpOrRefresh(ctx, c, func(view *metadata.View) error { return view.CheckWorkersQueue(who.Actor, t, &d) })
		if err == nil {
			err = alterQueue(ctx, c, who, t, queues.Change{Action: queues.Create, Definition: d})
		}
		if err != nil && !isNameTaken(err) {
			return nil, err
		}
	}
	return startedQueue(ctx, c, who.Actor, t, d.Name, isNew)
}

func isNameTaken(err error) bool {
	code, _ := galgo.CodeOf(err)
	return code == galgo.CodeConsumerGroupNameAlreadyExists
}

// queueStartSkew is how far the clock of a partition may be behind that of the metadata. A queue that is older skips no new
// message by a late start, so an unavailable partition no longer keeps workers from the others.
const queueStartSkew = 5 * time.Minute

// startedQueue returns a queue that will deliver all messages sent from now on. A start at the end compares the clocks of two
// nodes, so it must be fixed in each partition first.
func startedQueue(ctx context.Context, c *Conn, who schema.Actor, t *metadata.Topic, name string, isNew bool) (*queues.Queue, error) {
	view := c.View()
	q, err := findQueue(view, who, policy.ACLRead, t, name)
	if err != nil || !q.Start.Latest || !isNew && c.broker.clock.Now().Sub(time.UnixMicro(int64(q.CreatedAt))) > queueStartSkew {
		return q, err
	}
	left := Queue{Sources: slices.DeleteFunc(dispatch.SourcesOf(view, view.TopicOfQueue(q), q), c.broker.dispatch.HasStarted)}.ChangeAll()
	c.Retry(ctx, func() galgo.Code {
		c.Dispatch(ctx, who).Apply(left)
		if left = slices.DeleteFunc(left, func(start dispatch.Change) bool { return start.Code == galgo.CodeOK }); len(left) > 0 {
			return left[0].Code
		}
		return galgo.CodeOK
	})
	if len(left) > 0 {
		return nil, galgo.Errorf(galgo.CodeTransientNotCommitted, "queue %q is created, but cannot start in partition %d, which is unavailable; try again before you send to it", name, left[0].Source.Partition.ID)
	}
	return q, nil
}

// UpdateQueue changes the settings that are in the patch. Without the queue, the code is CodeConsumerGroupNameNotFound.
func (c *Conn) UpdateQueue(ctx context.Context, who *authn.Identity, t *metadata.Topic, name string, p queues.Patch) (*queues.Queue, error) {
	if err := alterQueue(ctx, c, who, t, queues.Change{Action: queues.Update, Definition: queues.Definition{Name: name, Patch: p}}); err != nil {
		return nil, err
	}
	return findQueue(c.View(), who.Actor, policy.ACLAlterConfigs, t, name)
}

// DeleteQueue deletes a queue with its leases and dead letters. The messages stay in the topic. If it is used, which
// means that it has or may have finished messages, workers do not create it again.
func (c *Conn) DeleteQueue(ctx context.Context, who *authn.Identity, t *metadata.Topic, name string, used bool) error {
	return alterQueue(ctx, c, who, t, queues.Change{Action: queues.Delete, Definition: queues.Definition{Name: name}, Remember: used})
}

func findQueue(view *metadata.View, who schema.Actor, op policy.ACLOperation, t *metadata.Topic, name string) (*queues.Queue, error) {
	q, ok := view.Queues().Get(t.Stream, t.ID, name)
	if !ok || view.TopicOfQueue(q).CreatedAt != t.CreatedAt {
		return nil, galgo.Errorf(galgo.CodeConsumerGroupNameNotFound, "queue %q or its topic has just been deleted", name)
	}
	if err := view.AuthorizeQueue(who, op, t, name); err != nil {
		return nil, err
	}
	return q, nil
}

// alterQueue returns once the view of the connection has the change.
func alterQueue(ctx context.Context, c *Conn, who *authn.Identity, t *metadata.Topic, change queues.Change) error {
	change.Stream, change.Topic, change.TopicCreatedAt = t.Stream, t.ID, t.CreatedAt
	a := queueAlteration{conn: c, who: who, change: change}
	switch code := c.Retry(ctx, func() galgo.Code { return a.try(ctx) }); {
	case code == galgo.CodeOK && a.refusal == nil:
		return nil
	case a.inDoubt || a.committed:
		return galgo.Errorf(galgo.CodeTransientNotCommitted, "the request to %v queue %q has timed out, and may still take effect; look at the queue before you try again", change.Action, change.Name)
	case a.refusal != nil:
		a.reportRefusal()
		return a.refusal
	case code.Retriable():
		return galgo.Errorf(code, "cannot %v queue %q, because this node reaches no majority or disks are full; try again, and see galgo cluster status", change.Action, change.Name)
	case code == galgo.CodeInvalidOptionValue:
		c.broker.limits.Refused(metadata.LimitStateBytes)
		return galgo.Errorf(code, "cannot %v queue %q, because the cluster has reached the limit %s; delete what is unused", change.Action, change.Name, metadata.LimitStateBytes)
	default:
		return galgo.Errorf(code, "cannot %v queue %q", change.Action, change.Name)
	}
}

// queueAlteration is a change of a queue over its attempts.
type queueAlteration struct {
	conn   *Conn
	who    *authn.Identity
	change queues.Change

	inDoubt   bool // an attempt may have taken effect
	committed bool
	refusal   error
}

// try checks the change against a fresh view, which gives refusals their texts, and proposes it.
func (a *queueAlteration) try(ctx context.Context) galgo.Code {
	c, change := a.conn, &a.change
	if !c.Refresh(ctx) {
		return galgo.CodeTransientNotAccepted
	}
	view := c.View()
	switch q, exists := view.Queues().Get(change.Stream, change.Topic, change.Name); {
	case a.committed,
		a.inDoubt && change.Action == queues.Create && exists && q.Creator == a.who.Actor,
		a.inDoubt && change.Action == queues.Delete && (!exists || q.ID != change.ID):
		return galgo.CodeOK
	case exists && !a.inDoubt:
		change.ID = q.ID
	}
	if a.refusal = view.CheckQueueChange(a.who.Actor, change); a.refusal != nil {
		return galgo.CodeOK
	}
	a.refusal = a.checkPartitions(view)
	if a.refusal != nil {
		c.broker.limits.Refused(metadata.LimitQueuePartitions, slog.Uint64("user", uint64(a.who.Actor.User)))
		return galgo.CodeOK
	}
	_, code := proposeAs(ctx, c, a.who, ChangeOf(schema.OperationAlterQueue, *change))
	if code == galgo.CodeTooManyPartitions { // Another queue has taken the room, or the primary has less memory than this node.
		a.refusal = galgo.Errorf(galgo.CodeTooManyConsumerGroups, "cannot create queue %q, because the cluster has reached the limit %s; delete unused queues, or give the nodes more memory", change.Name, metadata.LimitQueuePartitions)
		return galgo.CodeOK
	}
	a.inDoubt = a.inDoubt || code == galgo.CodeTransientNotCommitted
	if a.committed = code == galgo.CodeOK; a.committed && !c.Refresh(ctx) {
		return galgo.CodeTransientNotAccepted
	}
	return code
}

// checkPartitions follows CheckQueueChange, which has found the topic.
func (a *queueAlteration) checkPartitions(view *metadata.View) error {
	most := a.conn.broker.options.PartitionsMax
	if a.change.Action != queues.Create || most == 0 {
		return nil
	}
	t, _ := view.Topic(galgo.NumericID(a.change.Stream), galgo.NumericID(a.change.Topic))
	return view.CheckQueuePartitions(a.who.Actor, t, most)
}

func (a *queueAlteration) reportRefusal() {
	c, who := a.conn, a.who.Actor
	switch code, _ := galgo.CodeOf(a.refusal); code {
	case galgo.CodeUnauthorized:
		action, about := audit.DescribeQueueChange(c.View(), a.change)
		c.Audit(who, action, code, about...)
	case galgo.CodeTooManyConsumerGroups:
		if limit, err := c.View().Queues().CheckRoom(a.change.Stream, a.change.Topic, who); err != nil {
			c.broker.limits.Refused(limit, slog.Uint64("user", uint64(who.User)))
		}
	}
}
