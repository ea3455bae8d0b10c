package groups

import (
	"context"
	"slices"

	"galgo"
	"galgo/internal/backend"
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
func (c *Consumer) Committed(ctx context.Context, view *metadata.View, name string, p *metadata.Partition) (_ metadata.CommittedOffset, found bool, _ galgo.Code) {
	g := groupNamed(view, p, name)
	if g == nil {
		return metadata.CommittedOffset{}, false, galgo.CodeOK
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
	return o, found, galgo.CodeOK
}

// writeCoordinated proposes a write of a coordinated group, and returns its op and the outcomes of its commits. If the
// commits go to a native group whose offsets are still in the partitions, the same operation moves those offsets to the
// metadata.
func (c *Consumer) writeCoordinated(ctx context.Context, by metadata.Actor, w metadata.GroupWrite) (op uint64, outcomes []metadata.CommitResult, code galgo.Code) {
	view := c.cfg.Backend.View()
	for _, g := range groupsToMove(view, &w) {
		if a, ok := c.readForMove(ctx, view, by, g); ok {
			w.Adoptions = append(w.Adoptions, a)
		}
	}
	c.waiter.Begin()
	request := metadata.Request{Operation: schema.OperationGroupWrite, User: by.User, Body: w.Encode()}
	a, ok := await.Call(ctx, c.waiter, func(done func(metadata.Response)) { c.cfg.Backend.Metadata(request, done) }, nil)
	if !ok {
		return 0, nil, galgo.CodeTransientNotCommitted
	}
	payload, code := backend.Result(a, galgo.CodeError, galgo.CodeError)
	for _, b := range payload {
		outcomes = append(outcomes, metadata.CommitResult(b))
	}
	return a.Op, outcomes, code
}

// commitAttemptsMax bounds how often CommitWithoutMembers loses against other writes of the group.
const commitAttemptsMax = 16

// CommitWithoutMembers commits the offset of an empty group, or adds it to an open transaction. The caller has checked the permission.
func (c *Consumer) CommitWithoutMembers(ctx context.Context, by metadata.Actor, name string, commit metadata.Commit) galgo.Code {
	for range commitAttemptsMax {
		stored := Stored(c.cfg.Backend.View(), name)
		if stored.Members > 0 {
			return metadata.GroupInUse
		}
		switch _, outcomes, code := c.writeCoordinated(ctx, by, metadata.GroupWrite{Name: name, After: stored.Version, Commits: []metadata.Commit{commit}}); {
		case code == metadata.GroupOutdated:
		case code != galgo.CodeOK, outcomes[0] == metadata.CommitDone:
			return code
		case outcomes[0] == metadata.CommitGroupOccupied:
			return metadata.GroupInUse
		case outcomes[0] == metadata.CommitTooManyGroups:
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
func (c *Consumer) readForMove(ctx context.Context, view *metadata.View, by metadata.Actor, g *metadata.ConsumerGroup) (metadata.Adoption, bool) {
	a := metadata.Adoption{Group: g.ID, Generation: g.Generation}
	for p := range view.Partitions(view.TopicOfGroup(g)) {
		if p.ID == 0 {
			a.Topic, a.Purges = p.Group, p.PurgeGeneration
		}
		c.waiter.Begin()
		fence := partition.OffsetRequest{Group: p.Group, Kind: galgo.ConsumerGroup, Key: g.ID, OwnerEpoch: g.Generation, User: by.User, Born: by.Born}
		if c.write(ctx, backend.Fence, fence) != galgo.CodeOK {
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
func (c *Consumer) readAsCommit(ctx context.Context, g *metadata.ConsumerGroup, p *metadata.Partition) (metadata.CommittedOffset, bool, galgo.Code) {
	// Peek fails until the partition has applied the last purge, which drops its offsets.
	if _, _, code := c.fetcher.Peek(ctx, p, galgo.FromLast(), false); code != galgo.CodeOK {
		return metadata.CommittedOffset{}, false, code
	}
	r := c.readGroupOffset(ctx, p, g.ID)
	return metadata.CommittedOffset{Partition: p.ID, Next: int64(r.Stored) + 1, Epoch: metadata.NoEpoch}, r.Found, r.Code
}
