package groups

import (
	"context"
	"slices"

	"galgo"
	"galgo/internal/broker/await"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// Stored returns the stored state of a coordinated group. Its version is 0 if the group does not exist.
func Stored(view *metadata.View, name string) *metadata.CoordinatedGroup {
	if k, ok := view.CoordinatedGroup(name); ok {
		return k
	}
	return new(metadata.CoordinatedGroup)
}

// Committed returns the next offset that the named group reads in a partition of the metadata view, whether the
// partition or the metadata stores the offset.
func (c *Consumer) Committed(ctx context.Context, view *metadata.View, name string, p *metadata.Partition) (_ schema.CommittedOffset, found bool, _ galgo.Code) {
	g := groupNamed(view, p, name)
	if g == nil {
		return schema.CommittedOffset{}, false, galgo.CodeOK
	}
	if !g.KeepsOffsets() {
		o, found, code := c.readAsCommit(ctx, g, p)
		if found || code != galgo.CodeOK {
			return o, found, code
		}
		// The offset may just have moved to the metadata.
		if !await.True(ctx, c.waiter, c.cfg.Backend.Fresh) {
			return o, false, galgo.CodeTransientNotAccepted
		}
		g, _ = c.offsets.inMetadata(p.Group, galgo.ConsumerGroup, g.ID)
		if g == nil {
			return o, false, galgo.CodeOK
		}
	}
	o, found := g.Subscription.Offset(p.ID)
	if !found || o.Next != 0 || Stored(view, name).Members == 0 {
		return o, found, galgo.CodeOK
	}
	purged := c.PurgedOf(view, name, p)
	if purged > 0 { // Kafka's protocol cannot tell the member who goes on from here.
		c.tellOperator(view, p, galgo.Consumer{Kind: galgo.ConsumerGroup, ID: galgo.NamedID(name)}, name, purged)
	}
	return o, found, galgo.CodeOK
}

// adoptions reads the offsets of the groupsToMove, so that the write of the commits moves them to the metadata.
func (c *Consumer) adoptions(ctx context.Context, view *metadata.View, by schema.Actor, native []*metadata.ConsumerGroup) (list []metadata.Adoption) {
	for _, g := range native {
		if a, ok := c.readForMove(ctx, view, by, g); ok {
			list = append(list, a)
		}
	}
	return list
}

// commitAttemptsMax bounds how often CommitWithoutMembers loses against other writes of the group.
const commitAttemptsMax = 16

// CommitWithoutMembers commits the offset of an empty group, or adds it to an open transaction. The caller has checked the permission.
func (c *Consumer) CommitWithoutMembers(ctx context.Context, by schema.Actor, name string, commit metadata.Commit) galgo.Code {
	for range commitAttemptsMax {
		view := c.cfg.Backend.View()
		stored := Stored(view, name)
		if stored.Members > 0 {
			return metadata.GroupInUse
		}
		w := metadata.GroupWrite{Name: name, After: stored.Version, Commits: []metadata.Commit{commit}}
		w.Adoptions = c.adoptions(ctx, view, by, groupsToMove(view, &w))
		switch _, r := c.cfg.writeGroup(ctx, c.waiter, &metadata.UserWrite{User: by.User, GroupWrite: w}); {
		case r.Code == metadata.GroupOutdated:
		case r.Code != galgo.CodeOK, r.Of(0) == metadata.CommitDone:
			return r.Code
		case r.Of(0) == metadata.CommitGroupOccupied:
			return metadata.GroupInUse
		case r.Of(0) == metadata.CommitIsQueue:
			return metadata.CodeOtherKindOfGroup
		case r.Of(0) == metadata.CommitTooManyGroups:
			return metadata.GroupStateFull
		default:
			return galgo.CodeTransientNotAccepted
		}
	}
	return galgo.CodeTransientNotAccepted
}

// groupsToMove lists the empty native groups in which a write commits and whose offsets are still in the partitions.
func groupsToMove(view *metadata.View, w *metadata.GroupWrite) (list []*metadata.ConsumerGroup) {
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

// readForMove reads the offsets of a native group from its partitions. It fences each partition first: a late commit of
// a former member could otherwise be acknowledged after the read, and would be lost in the move.
func (c *Consumer) readForMove(ctx context.Context, view *metadata.View, by schema.Actor, g *metadata.ConsumerGroup) (metadata.Adoption, bool) {
	a := metadata.Adoption{Group: g.ID, Generation: g.Generation}
	for p := range view.Partitions(view.TopicOfGroup(g)) {
		if p.ID == 0 {
			a.Topic, a.Purges = p.Group, p.PurgeGeneration
		}
		c.waiter.Begin()
		header := partition.WriteHeader{Group: p.Group, User: by.User, Born: by.Born}
		if c.write(ctx, header, partition.Fence{Key: g.ID, OwnerEpoch: g.Generation}) != galgo.CodeOK {
			return a, false
		}
		o, found, code := c.readAsCommit(ctx, g, p)
		if code != galgo.CodeOK {
			return a, false
		}
		if found {
			a.Offsets = append(a.Offsets, o)
		}
	}
	return a, true
}

// readAsCommit reads a native group's offset and converts it to the next offset to read.
func (c *Consumer) readAsCommit(ctx context.Context, g *metadata.ConsumerGroup, p *metadata.Partition) (schema.CommittedOffset, bool, galgo.Code) {
	// Peek fails until the partition has applied the last purge, which drops its offsets.
	if _, _, code := c.fetcher.Peek(ctx, p, galgo.FromLast(), false); code != galgo.CodeOK {
		return schema.CommittedOffset{}, false, code
	}
	r := c.readOffset(ctx, p, galgo.ConsumerGroup, g.ID)
	return schema.CommittedOffset{Partition: p.ID, Next: int64(r.Stored) + 1, Epoch: metadata.NoEpoch}, r.Found, r.Code
}
