package sim

import (
	"context"
	"math"
	"slices"

	"galgo/internal/metadata/mirrors"
	"galgo/internal/mirror/source"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// GroupsAtOp counts the commits of the source as the ops of its metadata, from 2 on.
func (c sourceClient) GroupsAtOp(ctx context.Context, _ []string) (groups []source.Group, op uint64, err error) {
	groups, err = askSourceForEach(ctx, c, c.programs, func(program *sourceProgram) source.Group {
		op = uint64(len(c.commits)) + 1
		return c.groupOf(program, source.GroupQuery{})
	})
	return groups, op, err
}

func (c sourceClient) Ends(ctx context.Context, of []source.Partition, op uint64) ([]source.End, error) {
	return askSourceForEach(ctx, c, of, func(name source.Partition) (e source.End) {
		p := c.find(name)
		if e.Value = p.base + p.end(); p.topic.deleted {
			e.Err = errSourceTopic
		}
		if p.cleaned > 0 {
			e.Cleaned = p.base + p.log[p.cleaned-1].batch.from
		}
		if op == 0 || !c.w.faultsEnded && oneIn(c.rng, c.flaky) {
			return e
		}
		var hidden partition.Ranges
		e.Known, e.Stable, e.Next = true, e.Value, p.base
		for _, entry := range p.log {
			switch x, at := entry.batch.transaction, p.base+entry.offset; {
			case entry.message == nil, x != nil && x.ended && !x.committed:
			case x != nil && (x.commit == nil || uint64(x.commit.serial)+2 > op):
				hidden, e.Stable = hidden.Union(partition.Ranges{{From: at, To: at + 1}}), min(e.Stable, at)
			default:
				e.Next = at + 1
			}
		}
		for _, r := range hidden.Within(0, e.Next) {
			e.Hidden = append(e.Hidden, r)
		}
		return e
	})
}

func isInPoint(end *mirrors.End, offset uint64) bool {
	return offset < end.Next && !slices.ContainsFunc(end.Hidden, func(r mirrors.Range) bool { return r.From <= offset && offset < r.To })
}

// endInPoint returns no copy unless a partition follows, and is a part of the point.
func (c *mirrorCheck) endInPoint(p *sourcePartition) (*groupModel, *mirrors.End) {
	if g := c.copyOf(p); g != nil && !g.copy.closed && !p.topic.deleted && len(p.former) == 0 && !isFinal(c.stopOf(p.topic)) {
		if end, has := c.view().Mirrors().EndOf(uint64(g.id)); has {
			return g, &end
		}
	}
	return nil, nil
}

// checkPoint checks what a consistent promotion would leave now.
func (c *mirrorCheck) checkPoint() {
	c.w.cover.MirrorPoints++
	for _, t := range c.source.all {
		for _, p := range t.partitions {
			if g, end := c.endInPoint(p); g != nil {
				c.checkPointOf(g, end)
			}
		}
	}
}

func (c *mirrorCheck) checkPointOf(g *groupModel, end *mirrors.End) {
	p, seen := g.copy.of, map[int]bool{}
	read, _ := commitIn(c.view(), g, c.source.programs[0].group)
	for _, e := range slices.Backward(p.log) {
		if !e.isCommitted() {
			continue
		}
		in := isInPoint(end, e.offset)
		if x := e.batch.transaction; x != nil && x.commit != nil {
			if input, _ := c.endInPoint(x.commit.in); input != nil {
				if o, ok := commitIn(c.view(), input, x.commit.group); in != (ok && serialOf(o.Text) >= x.commit.serial) {
					c.fail("M10, M20", "that the point has offset %d of %v is %t, but its commit is %d, and the copied one %q", e.offset, p, in, x.commit.serial, o.Text)
				}
			}
		}
		switch {
		case !in:
		case p.topic.name == repartitionTopic && e.offset >= uint64(read.Next) && !g.copy.has(e):
			c.fail("M10", "the point lacks offset %d of %v, where its commit is %d", e.offset, p, read.Next)
		case p.topic.name == tableTopic && !seen[e.message.keys[0]]:
			if seen[e.message.keys[0]] = true; !e.message.isTombstone(0) && (!g.copy.has(e) || !g.has(g.head(), e.offset)) {
				c.fail("M21", "the point lacks offset %d of %v, which is the last of its key", e.offset, p)
			}
		}
	}
}

// hiddenAtPromotion stands for the transaction of the records that a promotion has hidden. It has never been open.
const hiddenAtPromotion = math.MaxUint64 - 1

func (c *mirrorCheck) learnHidden(g *groupModel, op vsr.Op, hidden partition.Ranges) {
	for i := range g.sends {
		s := &g.sends[i]
		if want := g.copy.point != nil && !isInPoint(g.copy.point, s.base); hidden.Has(s.base) != want {
			c.fail("M23", "op %d of group %d hides %v, but the point is %+v", op, g.id, hidden, g.copy.point)
		} else if want {
			c.w.cover.MirrorHidden++
			s.begun, g.ends, g.transactional = hiddenAtPromotion, map[uint64]storedEnd{hiddenAtPromotion: {op: op}}, true
		}
	}
}
