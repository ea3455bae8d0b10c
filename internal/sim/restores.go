package sim

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"time"

	"galgo/internal/api/adminapi"
	"galgo/internal/backup"
	"galgo/internal/backup/archive"
	"galgo/internal/backup/restore"
	"galgo/internal/metadata"
	"galgo/internal/storage/objstore"
	"galgo/internal/vsr"
)

// faultRestore restores parts of the backups of faultBackup into the running cluster, and sometimes a whole one into a
// second cluster.
const faultRestore fault = "restore"

// restoresMax limits the restores of a run while it has faults. Each adds partitions, which make the run slower.
const restoresMax = 3

// restores plays the operator who starts and cancels restores.
type restores struct {
	w     *world
	rng   *rand.Rand
	check *restoreCheck
	// whole is the backup of another cluster that this one must restore before its clients begin, or nil.
	whole *archive.ID

	requests int
	busy     replicaInProcess // the last request runs there, unless that process has ended
}

type replicaInProcess struct {
	n       *node
	process int
}

func newRestores(w *world) *restores {
	return &restores{w: w, rng: stream(w.seed, partBackups+3), check: &restoreCheck{w: w}}
}

func (r *restores) newService(n *node, timers fastTimers, scheduler *backup.Scheduler) *restore.Service {
	b, e := r.w.backups, n.engine
	return restore.NewService(restore.Options{
		Node: n.String(), URL: b.store.String(), OpenStore: func(string) (objstore.Store, error) { return b.store, nil }, Keys: b.options.Keys,
		OwnSeries: scheduler.OwnSeries, Metadata: n.backend, Local: e, Clock: timers, Random: r.rng.Uint64, Log: slog.New(traceHandler{slog.DiscardHandler, n}),
		LeadsMetadata: func() bool {
			leader, known := e.MetadataLeader()
			return known && leader == n.id
		},
		Responsive: func(name string) bool {
			return n.cluster != nil && slices.ContainsFunc(r.w.nodes, func(other *node) bool { return other.String() == name && n.cluster.Monitor.Responsive(other.id) })
		},
	})
}

func (r *restores) view() *metadata.View { return r.w.model.metadata.View() }

func (r *restores) operate() {
	r.w.after(between(r.rng, 1, 100*millisecond), func() {
		if r.w.faultsEnded {
			return
		}
		switch last := r.view().Restore(); {
		case !r.w.nemesis.allowsRequests():
		case r.whole != nil:
			r.begin(false)
		case last.Cancellable() && oneIn(r.rng, 16):
			r.call("cancel", func(ctx context.Context, s *restore.Service) error { return s.Cancel(ctx) })
		case last.Running():
		case oneIn(r.rng, 6):
			r.resumeRetention()
		case r.w.tier != nil && r.w.cover.TierBackedUp == 0: // There is nothing to adopt yet.
		case last.Number < restoresMax:
			r.begin(!oneIn(r.rng, 4))
		}
		r.operate()
	})
}

// call makes a request at a random node, unless the previous one is still running. The model shows its outcome.
func (r *restores) call(what string, f func(context.Context, *restore.Service) error) {
	n := pick(r.rng, r.w.nodes...)
	if !n.open || r.busy.n != nil && r.busy.n.process == r.busy.process {
		return
	}
	r.busy = replicaInProcess{n, n.process}
	n.tasks.Go(func() {
		ctx, cancel := context.WithCancel(r.w.backups.ctx)
		defer cancel()
		defer n.tasks.AfterFunc(5*time.Second, cancel).Stop()
		err := f(ctx, n.parts.Restores)
		r.busy = replicaInProcess{}
		r.w.logf("restore at %v: %s: %v", n, what, err)
	})
}

func (r *restores) resumeRetention() {
	r.call("resume retention", func(ctx context.Context, s *restore.Service) error { return s.ResumeRetention(ctx, "", "") })
}

// begin requests a restore. Without pin, its backup may expire before the restore has begun.
func (r *restores) begin(pin bool) {
	req, ok := r.drawRequest(pin)
	if last := r.view().Restore(); !ok || last.Running() || !r.view().Bootstrapped() || !r.w.level().IsServed() {
		return
	}
	r.call(fmt.Sprintf("%+v", req), func(ctx context.Context, s *restore.Service) error {
		_, err := s.Start(ctx, req)
		return err
	})
}

func (r *restores) drawRequest(pin bool) (req adminapi.RestoreRequest, ok bool) {
	b := r.w.backups
	if r.whole != nil {
		return adminapi.RestoreRequest{Backup: r.whole.String()}, true
	}
	ids := b.check.keptIDs()
	if len(ids) == 0 {
		return req, false
	}
	i := max(r.rng.IntN(len(ids)), r.rng.IntN(len(ids)))
	from, needed := b.check.backups[ids[i]], ids[i:i+1]
	if req.Backup = ids[i].String(); oneIn(r.rng, 2) {
		earliest := from.Time - uint64(second)
		if i > 0 {
			earliest, needed = b.check.backups[ids[i-1]].Time, ids[i-1:i+1]
		}
		req.At = time.UnixMicro(between(r.rng, int64(earliest), int64(from.Time)))
	}
	for _, id := range needed {
		if pin {
			b.propose(metadata.BackupOp{Step: metadata.BackupPin, Number: id.Number})
		}
	}
	partitions := slices.Collect(from.view.AllPartitions())
	if len(partitions) == 0 {
		return req, false
	}
	topic, _ := from.view.TopicOf(pick(r.rng, partitions...))
	r.requests++
	req.Stream, req.AsStream = streamOf(from.view, topic).Name, fmt.Sprintf("restored-%d", r.requests)
	if oneIn(r.rng, 2) {
		req.Topic, req.AsTopic = topic.Name, pick(r.rng, "", req.AsStream)
	}
	if names := r.w.history.restored; len(names) > 0 && oneIn(r.rng, 3) { // The name may be taken.
		req.AsStream = pick(r.rng, names...)
	}
	return req, true
}

// ends returns "" once no restore is running and no retention is paused, for awaitUnderLoad.
func (r *restores) ends() string {
	last := r.view().Restore()
	switch _, paused := r.view().CountRestored(); {
	case last.Running():
		return fmt.Sprintf("restore %d is still %v: %s", last.Number, last.Phase, last.Delay)
	case r.whole != nil:
		r.begin(false)
		return "the whole backup is not restored"
	case paused > 0:
		r.resumeRetention()
		return "the retention of restored topics is still paused"
	case r.busy.n != nil && r.busy.n.process == r.busy.process:
		return fmt.Sprintf("%v does not respond to the operator", r.busy.n)
	}
	return ""
}

// opened lets the clients of a second cluster begin.
func (r *restores) opened() {
	if r.whole != nil {
		r.whole = nil
		r.w.cover.RestoresWhole++
		r.w.after(0, r.w.beginLoad)
	}
}

// playSecondCluster restores the last complete backup of a run that has ended into an empty cluster of another size, which then
// has a run of its own.
func (r *restores) playSecondCluster(o Options, traced bool) {
	first := r.w
	records := first.backups.records()
	newest, ok := records.Newest()
	if !ok || !oneIn(r.rng, 4) {
		return
	}
	id := archive.ID{Series: archive.SeriesID(records.Series), Number: newest.Number()}
	o.Replicas = pick(r.rng, slices.DeleteFunc([]int{1, 1, 3, 3, 5}, func(n int) bool { return n == first.plan.replicas })...)
	if first.tier != nil {
		o.Replicas = pick(r.rng, 1, 1, 3)
		if _, kept := records.Find(first.tier.coldBackup); kept {
			id.Number = first.tier.coldBackup
		}
	}
	p, _ := draw(o)                                             // It has accepted these options before.
	p.faults[faultFork], p.faults[faultFailover] = false, false // Scenarios create streams.
	p.steps, p.cluster = p.steps/3, newCluster

	w := &world{seed: mix(first.seed), plan: p, now: first.now, latestWall: first.latestWall, trace: first.trace}
	w.trace.on = traced
	w.logf("a second cluster restores backup %v: %v", id, &w.plan)
	w.assemble()
	w.backups.inherit(first.backups)
	w.schemas.inherit(first.schemas)
	w.backups.restores.whole = &id
	w.run()

	first.cover.Add(&w.cover)
	if w.failure != nil {
		w.failure.Step += first.steps
	}
	first.now, first.steps, first.trace, first.failure = w.now, first.steps+w.steps, w.trace, w.failure
}

// inherit takes over the store of another cluster, and what is known about its backups.
func (b *backups) inherit(from *backups) {
	for _, name := range from.store.Names() {
		data, _ := from.store.Object(name)
		b.store.SetObject(name, data)
	}
	if b.w.tier != nil {
		b.w.tier.uploads.contents = from.w.tier.uploads.contents
	}
	b.options.Keys, b.check.keys, b.check.backups, b.check.extents = from.options.Keys, from.options.Keys, from.check.backups, from.check.extents
}

// isRestoring reports whether the newest metadata has a group as being restored.
func (m *model) isRestoring(group vsr.GroupID) bool {
	return m.metadata.View().IsRestoringGroup(uint64(group))
}
