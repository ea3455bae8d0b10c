package broker

import (
	"context"
	"slices"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// Coordinating returns the metadata, and whether this node coordinates the groups of Kafka clients:
// it does while it leads the metadata. The view is taken first, so a node that has applied the writes
// of its successor does not take them for its own.
func (c *Conn) Coordinating() (*metadata.View, bool) {
	view, roster := c.broker.backend.View(), c.Cluster()
	return view, roster.Nodes[roster.Self].Role == backend.RoleLeader && c.broker.backend.Current()
}

// MayUseKafkaGroup reports whether a user may send requests to the coordinator of a group. While the group has
// members, that takes the right to use it in all topics that they read. Members that read no topic, such as the
// workers of Kafka Connect, admit their own user and those who may see every topic. An empty group is open to all
// who may poll something: what it holds in a topic is protected there, by metadata.View.MayUseCoordinatedGroup.
func MayUseKafkaGroup(view *metadata.View, who metadata.Actor, name string) bool {
	shares, read := view.Subscriptions(name), false
	if view.Level() < schema.Level3 && !usesAny(view, who, shares) { // its user could not reclaim it
		return false
	}
	for _, g := range shares {
		if len(g.Subscribers()) == 0 {
			continue
		}
		if !view.MayUseCoordinatedGroup(who, g) {
			return false
		}
		read = true
	}
	if k, ok := view.CoordinatedGroup(name); ok && k.Members > 0 && !read && k.By != who {
		return view.AllowsEverywhere(who, metadata.RuleGetTopic)
	}
	return read || view.AllowsSomewhere(who, metadata.RulePoll)
}

// MaySeeKafkaGroup reports whether a group is listed and described to a user.
func MaySeeKafkaGroup(view *metadata.View, who metadata.Actor, name string) bool {
	return MayUseKafkaGroup(view, who, name) && usesAny(view, who, view.Subscriptions(name))
}

// MayJoinKafkaGroup reports whether a user may use a group, or may end its members to do so.
func MayJoinKafkaGroup(view *metadata.View, who metadata.Actor, name string) bool {
	return MayUseKafkaGroup(view, who, name) || view.MayReclaimGroup(who, name)
}

// usesAny reports whether a user may use one of the shares of a group, or there is none.
func usesAny(view *metadata.View, who metadata.Actor, shares []*metadata.ConsumerGroup) bool {
	return len(shares) == 0 || slices.ContainsFunc(shares, func(g *metadata.ConsumerGroup) bool { return view.MayUseCoordinatedGroup(who, g) })
}

// KafkaWritten is what a write of a Kafka group has done.
type KafkaWritten struct {
	Version  uint64
	Outcomes []metadata.CommitResult // of its commits
}

// WriteKafkaGroup runs a write, with the adoptions that its commits need. The caller has checked that
// those who asked may poll the topics; by is one of them. CodeFeatureUnavailable says that a node of
// the cluster would stop at the operation.
func (c *Conn) WriteKafkaGroup(ctx context.Context, by metadata.Actor, w metadata.GroupWrite) (KafkaWritten, galgo.Code) {
	if !c.Cluster().Levels.Supports(schema.Level2) {
		return KafkaWritten{}, galgo.CodeFeatureUnavailable
	}
	view := c.broker.backend.View()
	for _, g := range unadopted(view, &w) {
		if a, ok := c.adoption(ctx, view, by, g); ok {
			w.Adoptions = append(w.Adoptions, a)
		}
	}
	c.Begin()
	a, ok := c.propose(ctx, metadata.Request{Operation: schema.OperationGroupWrite, User: by.User, Body: w.Encode()}, nil)
	if !ok {
		return KafkaWritten{}, galgo.CodeTransientNotCommitted
	}
	payload, code := resultOf(a)
	written := KafkaWritten{Version: a.Op}
	for _, b := range payload {
		written.Outcomes = append(written.Outcomes, metadata.CommitResult(b))
	}
	return written, code
}

// unadopted lists the consumer groups without members that a write commits in, and whose partitions have their offsets.
func unadopted(view *metadata.View, w *metadata.GroupWrite) (list []*metadata.ConsumerGroup) {
	for _, commit := range w.Commits {
		if p, ok := view.PartitionOf(commit.Group); ok {
			if g := groupNamed(view, p, w.Name); g != nil && !g.KeepsOffsets() && len(g.Members) == 0 && !slices.Contains(list, g) {
				list = append(list, g)
			}
		}
	}
	return list
}

func groupNamed(view *metadata.View, p *metadata.Partition, name string) *metadata.ConsumerGroup {
	t, _ := view.TopicOf(p)
	g, _ := view.ConsumerGroup(t, galgo.NamedID(name))
	return g
}

// adoption reads the offsets of a group behind a claim of each partition: former members cannot store any more.
func (c *Conn) adoption(ctx context.Context, view *metadata.View, by metadata.Actor, g *metadata.ConsumerGroup) (metadata.Adoption, bool) {
	a := metadata.Adoption{Group: g.ID, Generation: g.Generation}
	for p := range view.Partitions(view.TopicOfGroup(g)) {
		if p.ID == 0 {
			a.Topic, a.Purges = p.Group, p.PurgeGeneration
		}
		c.Begin()
		claim := partition.OffsetRequest{Group: p.Group, Kind: galgo.ConsumerGroup, Key: g.ID, OwnerEpoch: g.Generation, User: by.User, Born: by.Born}
		if _, code := c.askOffset(ctx, func(done func(partition.OffsetReply)) { c.broker.backend.Write(backend.Fence, claim, done) }); code != galgo.CodeOK {
			return a, false
		}
		o, found, code := c.storedAsCommit(ctx, g, p)
		if code != galgo.CodeOK {
			return a, false
		}
		if found {
			a.Offsets = append(a.Offsets, o)
		}
	}
	return a, true
}

func (c *Conn) storedAsCommit(ctx context.Context, g *metadata.ConsumerGroup, p *metadata.Partition) (metadata.CommittedOffset, bool, galgo.Code) {
	// The peek fails until the last purge has reached the partition, and has dropped its offsets.
	if _, _, code := c.peek(ctx, p, galgo.FromLast(), false); code != galgo.CodeOK {
		return metadata.CommittedOffset{}, false, code
	}
	r, code := c.askOffset(ctx, func(done func(partition.OffsetReply)) {
		c.broker.backend.Offset(p.Group, galgo.ConsumerGroup, g.ID, done)
	})
	return metadata.CommittedOffset{Partition: p.ID, Next: int64(r.Stored) + 1, Epoch: metadata.NoEpoch}, r.Found, code
}

// CommittedOffset tells where the consumer group of a name goes on in a partition of the view, whichever
// protocol has stored that.
func (c *Conn) KafkaOffset(ctx context.Context, view *metadata.View, name string, p *metadata.Partition) (_ metadata.CommittedOffset, found bool, _ galgo.Code) {
	g := groupNamed(view, p, name)
	if g == nil {
		return metadata.CommittedOffset{}, false, galgo.CodeOK
	}
	if !g.KeepsOffsets() {
		o, found, code := c.storedAsCommit(ctx, g, p)
		if found || code != galgo.CodeOK {
			return o, found, code
		}
		// An adoption may have taken it from the partition a moment ago.
		if !c.Refresh(ctx) {
			return o, false, galgo.CodeTransientNotAccepted
		}
		if g, _ = c.broker.backend.find(p.Group, galgo.ConsumerGroup, g.ID); g == nil {
			return o, false, galgo.CodeOK
		}
	}
	o, found := g.Subscription.Offset(p.ID)
	return o, found, galgo.CodeOK
}
