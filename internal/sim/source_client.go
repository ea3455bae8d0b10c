package sim

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"

	"galgo"
	"galgo/internal/mirror/source"
	"galgo/internal/sys/clock"
)

var (
	errSourceAway    = errors.New("the source does not respond")
	errSourceTopic   = errors.New("the source has no such topic")
	errSourceLeader  = errors.New("the broker does not lead the partition in that epoch")
	errSourceOutside = errors.New("the offset is beyond the end")
)

// sourceClient implements source.Cluster for the tasks of one process.
type sourceClient struct {
	*sourceCluster
	clock clock.Clock
}

// travel takes a request to the source, or a response back.
func (c sourceClient) travel(ctx context.Context) error {
	most, troubled := 20*millisecond, !c.w.faultsEnded && oneIn(c.rng, c.flaky)
	if troubled {
		most = pick(c.rng, 300*millisecond, 3*second)
	}
	switch {
	case !clock.Sleep(ctx, c.clock, duration(between(c.rng, millisecond, most))):
		return ctx.Err()
	case c.now() < c.downUntil || troubled && oneIn(c.rng, 2):
		return errSourceAway
	}
	return nil
}

func askSource[R any](ctx context.Context, c sourceClient, serve func() R) (none R, _ error) {
	if err := c.travel(ctx); err != nil {
		return none, err
	}
	response := serve()
	if err := c.travel(ctx); err != nil {
		return none, err
	}
	return response, nil
}

func askSourceForEach[Q, R any](ctx context.Context, c sourceClient, all []Q, serve func(Q) R) ([]R, error) {
	return askSource(ctx, c, func() (results []R) {
		for _, q := range all {
			results = append(results, serve(q))
		}
		return results
	})
}

func (c sourceClient) Describe(ctx context.Context, _ []string) (source.Description, error) {
	return askSource(ctx, c, func() source.Description {
		if c.now() < c.staleUntil && oneIn(c.rng, 2) {
			return c.stale
		}
		return c.describe()
	})
}

func (c sourceClient) Configs(ctx context.Context, topics []string) ([]source.Configs, error) {
	return askSourceForEach(ctx, c, topics, func(name string) source.Configs {
		if t := c.topics[name]; t != nil {
			values := t.configs()
			if c.isGalgo {
				values[galgo.OptionProtected] = "false"
			}
			return source.Configs{Values: values, Set: slices.Sorted(maps.Keys(values))}
		}
		return source.Configs{Err: errSourceTopic}
	})
}

func (c sourceClient) find(p source.Partition) *sourcePartition {
	return c.topicWith(p.TopicID).partitions[p.Index]
}

func (c sourceClient) Offsets(ctx context.Context, of []source.Partition, bound source.Bound) ([]source.Offset, error) {
	return askSourceForEach(ctx, c, of, func(name source.Partition) source.Offset {
		switch p := c.find(name); {
		case p.topic.deleted:
			return source.Offset{Err: errSourceTopic}
		case bound == source.First:
			return source.Offset{Value: p.base + p.first}
		default:
			return source.Offset{Value: p.base + p.end()}
		}
	})
}

func (c sourceClient) Sizes(ctx context.Context, of []source.Partition) ([]uint64, error) {
	return askSourceForEach(ctx, c, of, func(p source.Partition) uint64 { return 100 * c.find(p).end() })
}

func (c sourceClient) Groups(ctx context.Context, q source.GroupQuery) ([]source.Group, error) {
	return askSourceForEach(ctx, c, c.programs, func(program *sourceProgram) source.Group { return c.groupOf(program, q) })
}

func (c sourceClient) Queues(context.Context, []string, []string, int) ([]source.Queue, error) {
	return nil, nil
}

func (c sourceClient) groupOf(program *sourceProgram, q source.GroupQuery) source.Group {
	g, t := source.Group{Name: program.group}, c.topics[program.from]
	if q.Final != nil && c.now() >= c.leftUntil {
		g.Reads = []string{program.from}
	}
	for i := 0; t != nil && i < len(t.partitions); i++ {
		p := t.partitions[i]
		named := slices.ContainsFunc(q.Final, func(f source.Partition) bool { return f.Topic == t.name && f.Index == p.index })
		if named && program.transacts && program.pending != nil && program.pending.in == p {
			g.Pending = true
		} else if n := len(p.commits); n > 0 && (named || q.Final == nil) {
			g.Commits = append(g.Commits, source.Commit{Topic: t.name, Partition: p.index, Offset: p.base + p.committed(), Text: strconv.Itoa(p.commits[n-1].serial)})
		}
	}
	return g
}

func (sourceClient) ACLs(context.Context) ([]source.ACL, error) { return nil, nil }

func (sourceClient) Close() {}

func (c sourceClient) Fetch(ctx context.Context, req source.FetchRequest) ([]source.Fetched, error) {
	isBehind := func(at source.Position) bool { p := c.find(at.Partition); return at.Offset < p.base+p.stable() }
	for i := 0; i < 2 && !slices.ContainsFunc(req.Positions, isBehind); i++ {
		clock.Sleep(ctx, c.clock, req.Wait/2)
	}
	limit, used := min(req.Bytes, pick(c.rng, 300, 2000, req.Bytes)), 0
	return askSourceForEach(ctx, c, req.Positions, func(at source.Position) source.Fetched {
		p := c.find(at.Partition)
		if err := c.refusal(p, req.Broker, at); err != nil {
			return source.Fetched{Err: err}
		}
		f := source.Fetched{First: p.base + p.first, Epoch: source.NoEpoch}
		if f.First > at.Offset {
			return f
		}
		if f.Stable = p.base + p.stable(); c.isGalgo {
			f.Epoch = int64(p.leader().Epoch)
		}
		f.Records, f.Aborted = p.read(at.Offset-p.base, min(limit-used, req.PartitionBytes), used == 0)
		used += len(f.Records)
		return f
	})
}

// refusal knows of a copy only what its position says.
func (c sourceClient) refusal(p *sourcePartition, broker int32, at source.Position) error {
	switch {
	case p.topic.deleted:
		return errSourceTopic
	case p.leader() != source.Leader{Broker: broker, Epoch: at.LeaderEpoch}:
		return errSourceLeader
	case c.now() < c.awayUntil[broker]:
		return errSourceAway
	case at.Epoch != source.NoEpoch && at.Epoch < int64(at.LeaderEpoch) && p.base+p.epochs[at.Epoch+1] < at.Offset:
		return source.ErrTruncated
	case at.Offset > p.base+p.end():
		return errSourceOutside
	}
	return nil
}
