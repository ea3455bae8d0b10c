package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
	"galgo/internal/mirror/source"
	"galgo/internal/partition"
	"galgo/internal/partition/queue"
	"galgo/internal/sys/clock"
)

const (
	// queueBytesPerOp bounds a PutQueues, except for its last entry.
	queueBytesPerOp = 1 << 20
	// roundPerQueueByte makes a round wait a second for each MB, because a busy queue is written whole in each.
	roundPerQueueByte = time.Microsecond
)

const queueCut = "its delayed, waiting and dead jobs take more than %d bytes in %v, so the finished jobs after those would run again; " +
	"let workers catch up at the source, or discard dead letters there"

// snapshotLimit is the size that all nodes of this cluster can store.
func snapshotLimit(view *metadata.View) int {
	if view.Level().Has(schema.WholeCopies) {
		return queue.SnapshotMax
	}
	return queue.SnapshotUsual
}

// roundQueues is the part of a round that has the queues and share groups. They are read before the commits, whose op decides which transactions the point has (M10).
type roundQueues struct {
	read []source.Queue
	err  error
	// copied has the ends of the copies from before the read, by group. A queue without lag has finished all below them.
	copied map[uint64]uint64

	wanted    []mirrors.Queue
	bytes     int
	unread    []string
	lacking   []adminapi.MirrorOmission
	conflicts []metadata.QueueConflict // as of the last comparison
	// working names those with members or leases, and progress grows with each job that ends.
	working  []string
	progress uint64
	repeated uint64 // finished jobs that the source does not name
}

func (r *round) readQueues(ctx context.Context, l *link, view *metadata.View) {
	var known []string
	for _, t := range r.settled {
		known = append(known, view.CopiedQueues(t)...)
	}
	slices.Sort(known)
	r.queues.copied = map[uint64]uint64{}
	for _, p := range partitionsOf(view, r.settled...) {
		end, isKnown := l.endOf(p.here)
		if isKnown {
			r.queues.copied[p.here.Group] = end
		}
	}
	r.queues.read, r.queues.err = l.source.Queues(ctx, slices.Compact(known), namesOf(r.settled), snapshotLimit(view))
}

// translateQueues takes the indexes in r.partitions of each settled topic.
func (r *round) translateQueues(view *metadata.View, indexes map[string][]int) {
	qs := &r.queues
	for _, q := range qs.read {
		lacks, repeatsJobs := q.Lacks, q.Denied && len(q.Topics) == 0
		if lacks != nil && !q.Denied { // The next round may read it.
			r.markIncomplete()
		}
		for _, t := range q.Topics {
			invalid := checkDefinition(&q, &t)
			if invalid != nil {
				lacks, repeatsJobs = invalid, true
				continue
			}
			for _, p := range t.Partitions {
				list := indexes[t.Topic]
				if p.Index < 0 || int(p.Index) >= len(list) {
					continue
				}
				of, watermark := r.partitions[list[p.Index]], r.watermarks[list[p.Index]]
				s := qs.snapshotOf(p, of, watermark)
				state := string(s.Append(nil))
				switch {
				case p.Unknown && of.native(watermark) > 0:
					lacks, state = fmt.Errorf(unknownStart, of), cmp.Or(storedState(view, of.here, q.Name), state)
				case s.Cut:
					lacks, repeatsJobs = fmt.Errorf(queueCut, snapshotLimit(view), of), true
				}
				if q.HasMembers || s.HasLeases() {
					qs.working = append(qs.working, q.Name)
				}
				qs.progress += p.Start - uint64(p.Lag) + s.Accepted + s.Failed + s.Died
				qs.add(mirrors.Queue{Group: of.here.Group, Name: q.Name, Definition: string(t.Definition.Append(nil)), Configs: q.Configs, State: state})
			}
		}
		if lacks != nil {
			qs.unread = append(qs.unread, q.Name)
			qs.lacking = append(qs.lacking, adminapi.MirrorOmission{Kind: omittedQueue, Name: q.Name, Reason: textOf(lacks), Essential: repeatsJobs})
		}
	}
	qs.read, qs.working = nil, slices.Compact(qs.working)
}

const unknownStart = "the source does not tell where it is in %v, so it would go on where it was last seen, or at the first record; " +
	"let a member read there, or give it an offset with kafka-share-groups.sh"

func storedState(view *metadata.View, p *metadata.Partition, name string) string {
	for q := range view.Mirrors().QueuesOf(p.Group) {
		if q.Name == name {
			return q.State
		}
	}
	return ""
}

func checkDefinition(q *source.Queue, t *source.QueueTopic) error {
	switch {
	case t.Definition.Name != q.Name:
		return errors.New("the source has described another queue")
	case len(q.Configs) > mirrors.QueueConfigsMax:
		return fmt.Errorf("its group configs exceed %d bytes", mirrors.QueueConfigsMax)
	}
	return t.Definition.Check()
}

func (qs *roundQueues) snapshotOf(p source.QueuePartition, of mirrored, watermark uint64) *queue.Snapshot {
	if p.Snapshot != nil {
		return p.Snapshot
	}
	start := min(p.Start, watermark)
	if p.Lag == 0 {
		start = max(start, min(qs.copied[of.here.Group], watermark))
	}
	if open := watermark - start; p.Lag >= 0 {
		qs.repeated += open - min(open, uint64(p.Lag))
	}
	return &queue.Snapshot{Next: of.native(start)}
}

func (qs *roundQueues) add(q mirrors.Queue) {
	qs.wanted, qs.bytes = append(qs.wanted, q), qs.bytes+q.Size()
}

// diffQueues returns what a view lacks, and records the conflicts.
func (r *round) diffQueues(view *metadata.View) (changes []mirrors.Queue) {
	if r.queues.err == nil {
		changes, r.queues.conflicts = view.DiffQueues(r.settled, r.queues.wanted, r.queues.unread)
	}
	return changes
}

// nextQueues returns nil once a view has the queues of the round. They follow its point, so that they are never ahead of one.
func (r *round) nextQueues(view *metadata.View, m *mirrors.Mirror) mirrors.Change {
	changes, count := r.diffQueues(view), 0
	for bytes := 0; count < min(len(changes), mirrors.BatchMax) && bytes < queueBytesPerOp; count++ {
		bytes += changes[count].Size()
	}
	if count == 0 {
		return nil
	}
	return mirrors.PutQueues{Version: m.Version, Queues: changes[:count]}
}

func (qs *roundQueues) omissions() []adminapi.MirrorOmission {
	all := slices.Clone(qs.lacking)
	for _, c := range qs.conflicts {
		all = append(all, adminapi.MirrorOmission{Kind: omittedQueue, Name: c.Name, Reason: textOf(c.Err), Essential: true})
	}
	return all
}

// checkQueuesQuiet cannot see a worker of galgo that waits without a job.
func (p *promotion) checkQueuesQuiet(first, last *roundQueues) {
	switch {
	case last.err != nil:
		p.unlessForced("the queues of the source cannot be read: %s", textOf(last.err))
	case len(last.working) > 0:
		p.unlessForced("queues still have workers at the source: %s; stop them. The jobs that they have now would run again", listOf(last.working))
	case first.err != nil || first.progress != last.progress:
		p.unlessForced("workers still finish jobs at the source; stop them")
	case last.repeated > 0:
		p.warn("up to %d jobs that share groups have finished will run again, because the source does not tell which they are; a partition whose jobs are all finished repeats none", last.repeated)
	case len(last.wanted) > 0 && p.mirror.IsGalgo:
		p.warn("stop the workers of the source before those here start, or delayed jobs run at both")
	}
}

// importQueues brings the states of the queues into a copy that is about to end, and reports whether it has them all.
func (w *worker) importQueues(ctx context.Context, view *metadata.View, p *metadata.Partition, c *partition.Copy) bool {
	for copied := range view.Mirrors().QueuesOf(p.Group) {
		q, created := view.Queues().Get(p.Stream, p.Topic, copied.Name)
		s, err := queue.DecodeSnapshot([]byte(copied.State))
		if !created || err != nil { // A queue without a state begins at the first message.
			continue
		}
		for i, r := range s.Runs {
			if r.Key == queue.AnyKey && !view.Level().Has(schema.SettledKeys) { // Older replicas would take it for an ordinary key, and differ.
				s.Runs[i].Key--
			}
		}
		for part := range s.Parts(q.ID, min(max(c.First, p.DeletedBelow), c.Next), c.Next, uint64(w.Clock.Now().UnixMicro())) {
			req := partition.ImportRequest{Group: p.Group, After: c.Next, SourceVersion: c.Source.Version, Queue: part}
			imported, _ := clock.Await(ctx, w.Clock, w.Clock.Now().Add(closeTimeout), func(done func(bool)) {
				w.Local.Import(req, func(err error) { done(err == nil) })
			})
			if !imported {
				return false
			}
		}
	}
	return true
}
