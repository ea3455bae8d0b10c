package broker

import (
	"context"
	"strings"
	"time"

	"galgo"
	"galgo/internal/broker/fetch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/subjects"
	"galgo/internal/observe/problem"
)

// keyProblemsTime bounds the reads for each kind of problem. The next check goes on where one has stopped.
const keyProblemsTime = 300 * time.Millisecond

// CheckKeyPlaces reports the keys that the server could not keep in one partition. It quotes none, because they are data.
func (b *Broker) CheckKeyPlaces(ctx context.Context, l *problem.List) {
	for _, check := range []func(context.Context, *fetch.Fetcher, *problem.List){b.checkKeysOfJobs, b.checkKeysOfTables} {
		limited, cancel := context.WithCancel(ctx)
		timer, c := b.clock.AfterFunc(keyProblemsTime, cancel), b.NewRequestConn(TransportTCP, "")
		check(limited, &c.fetcher, l)
		timer.Stop()
		cancel()
	}
}

// checkKeysOfJobs finds the jobs that no check of keys has seen, such as those from before an upgrade.
func (b *Broker) checkKeysOfJobs(ctx context.Context, f *fetch.Fetcher, l *problem.List) {
	var reported *queues.Queue
	view, left := b.backend.View(), queueProblemsMax
	for source, jobs := range b.dispatch.OrderedJobs {
		q := source.Queue
		e, ok := entryOf(view, q.Stream, q.Topic)
		if !ok || q == reported || left == 0 {
			continue
		}
		var p *problem.Problem
		if subject, _ := view.Registry().Subject(subjects.Name{Subject: e.FullName() + keySubjectSuffix}, subjects.OnlyLive); subject != nil && subject.Live > 1 {
			p = l.Add(problem.KeysRespelled, "", "queue %q of topic %q takes a key for two if producers encode it with different versions of its subject", q.Name, e.FullName())
		} else if offset, found := findMisplacedJob(ctx, f, view, e.Topic, jobs); found {
			p = l.Add(problem.JobsMisplaced, "", "queue %q of topic %q may run the key of job %d:%d out of order, because the topic's hash gives it another partition",
				q.Name, e.FullName(), jobs.Partition.ID, offset)
		}
		if p != nil {
			p.Examples, p.Private, p.Group = []uint64{jobs.Partition.Group}, true, q.Name
			reported, left = q, left-1
		}
	}
}

func findMisplacedJob(ctx context.Context, f *fetch.Fetcher, view *metadata.View, t *metadata.Topic, jobs fetch.Jobs) (offset uint64, found bool) {
	if hasHashedKeys(t) && ctx.Err() == nil {
		keys := f.FindMisplaced(ctx, t, f.KeyHash(ctx, view, t), jobs)
		return keys.Offset, keys.Misplaced
	}
	return 0, false
}

func hasHashedKeys(t *metadata.Topic) bool {
	return t.Partitions > 1 && t.Options.KeyHash != galgo.KeyHashCustom
}

// checkKeysOfTables checks the compacted topics whose first partition this node leads. Kafka Streams gives the records of a
// changelog the partition of their task, whatever their key is.
func (b *Broker) checkKeysOfTables(ctx context.Context, f *fetch.Fetcher, l *problem.List) {
	view, topics, left := b.backend.View(), Listing{Of: LevelTopic}, heldTopicsMax
	topics.walk(view, func(e Entry) bool {
		t := e.Topic
		if !hasHashedKeys(t) || !t.Options.Configs.Compacted() || strings.HasSuffix(t.Name, "-changelog") || view.IsRestoring(t) {
			return true
		}
		first, _ := view.Partition(t, 0)
		if stats, ok := b.ownStats(view, first); !ok || !stats.Primary.Known || stats.Primary.Node != b.NodeID() {
			return true
		}
		if check := f.CheckKeys(ctx, view, t, fetch.KeySearch{}); check.Mixed {
			p := l.Add(problem.KeysMisplaced, "", "the compacted topic %q has keys outside the partitions of its hash, %v, so a key may keep two values", e.FullName(), check.KeyHash)
			p.Examples, p.Private = []uint64{first.Group}, true
			left--
		}
		return left > 0 && ctx.Err() == nil
	})
}
