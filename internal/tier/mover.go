package tier

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"galgo/internal/backup/archive"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
)

var (
	errNoStore  = errors.New("store.url is not set on this node; give all nodes the same")
	errOutdated = errors.New("the replica has changed meanwhile, has no quorum, or does not respond; galgo cluster status shows its state")
)

// mover carries out tasks. It is safe for concurrent use.
type mover struct {
	*Options
	buffers *buffers
	limiter *clock.Limiter
	short   atomic.Bool // see plan.short
	trust   *trust
}

func newMover(o *Options) *mover {
	return &mover{Options: o, buffers: newBuffers(o.Clock, o.Layout, o.Memory), limiter: clock.NewLimiter(o.Clock, o.Rate), trust: newTrust(o.Clock)}
}

func (v *mover) run(ctx context.Context, k kind, t task) error {
	if v.Catalog == nil && k != compare {
		return errNoStore
	}
	return [kinds]func(context.Context, task) error{check: v.check, evict: v.evict, upload: v.upload, recall: v.recall, copyUpload: v.copy, compare: v.compare}[k](ctx, t)
}

func (v *mover) deadline() time.Time { return v.Clock.Now().Add(replicaTimeout) }

// await returns an error unless a replica reports success.
func (v *mover) await(ctx context.Context, call func(done func(bool))) error {
	if ok, _ := clock.Await(ctx, v.Clock, v.deadline(), call); !ok {
		return errOutdated
	}
	return nil
}

// awaitOrPostpone is await for a call that a replica refuses only for reasons that its state shows.
func (v *mover) awaitOrPostpone(ctx context.Context, call func(done func(bool))) error {
	switch ok, responded := clock.Await(ctx, v.Clock, v.deadline(), call); {
	case !responded:
		return errOutdated
	case !ok:
		return errPostponed
	}
	return nil
}

// useDisk waits for the budget of the node's background work, unless sends may soon wait for this work.
func (v *mover) useDisk(ctx context.Context, bytes uint64) {
	if wait := v.Spend(bytes); wait > 0 && !v.short.Load() {
		clock.Sleep(ctx, v.Clock, time.Duration(wait)*time.Microsecond)
	}
}

// objectsOf returns the objects of an upload, without their map.
func (v *mover) objectsOf(ctx context.Context, u partition.Upload) (objects, error) {
	series, err := v.Catalog.Series(ctx, archive.SeriesID(u.Series))
	return objects{mover: v, series: series, upload: u}, err
}

// ownObjects returns the objects that a segment has or should have in the cluster's series, if this node may write there (O12).
func (v *mover) ownObjects(ctx context.Context, t task) (objects, error) {
	id, err := v.OwnSeries(ctx)
	switch {
	case err != nil:
		return objects{}, err
	case t.Upload.Series == uint64(id):
		return v.objectsOf(ctx, t.Upload)
	}
	return v.objectsOf(ctx, t.id().named(t.Upload, id))
}

func (v *mover) upload(ctx context.Context, t task) error {
	o, err := v.ownObjects(ctx, t)
	if err == nil {
		err = o.checkMount(ctx) // Two nodes would read their files for nothing.
	}
	if err != nil {
		return err
	}
	f, err := v.openFile(ctx, t.id(), t.Size)
	if err != nil {
		return err
	}
	if o.upload, o.m, err = f.describe(ctx, o.series.ID()); err != nil {
		return err
	}
	if err := f.confirm(ctx, o.upload); err != nil {
		return err
	}
	if err := o.complete(ctx, f.asSource(o.m), 0); err != nil {
		return err
	}
	return v.record(ctx, t, o.upload)
}

func (v *mover) record(ctx context.Context, t task, u partition.Upload) error {
	v.trust.noteVerified(u)
	return v.await(ctx, func(done func(bool)) {
		v.Replicas.RecordUpload(partition.Uploaded{Upload: u, Size: t.Size, Replaces: t.Upload.Series}, done)
	})
}

// copy takes the file if it can, because the other series may be gone.
func (v *mover) copy(ctx context.Context, t task) error {
	o, err := v.ownObjects(ctx, t)
	if err != nil || o.upload == t.Upload {
		return err
	}
	if err = errNoFile; t.Residence != partition.Cold {
		err = o.completeFromFile(ctx, t)
	}
	if err != nil {
		err = o.completeFromSeries(ctx, t.Upload)
	}
	if err != nil {
		return err
	}
	return v.record(ctx, t, o.upload)
}

// completeFromFile is complete for a segment whose sum the log has. It reads the file only for what the store lacks.
func (o objects) completeFromFile(ctx context.Context, t task) error {
	f, err := o.openFile(ctx, t.id(), t.Size)
	if err != nil {
		return err
	}
	f.anyFile = true
	if o.m, err = o.series.ReadMap(ctx, o.upload); isDamage(err) {
		o.m, err = f.mapOf(ctx, o.upload)
	}
	if err == nil {
		err = o.complete(ctx, f.asSource(o.m), 0)
	}
	if errors.Is(err, archive.ErrOtherBatches) {
		f.contest()
	}
	return err
}

// completeFromSeries needs the borrowed upload only for what the store lacks, because a replica with the file may have written
// the rest.
func (o objects) completeFromSeries(ctx context.Context, borrowed partition.Upload) (err error) {
	from, closed := o.objectsOf(ctx, borrowed)
	if from.m, err = o.series.ReadMap(ctx, o.upload); isDamage(err) {
		if err = closed; err == nil {
			err = from.loadMap(ctx)
		}
	}
	if o.m = from.m; err != nil {
		return err
	}
	return o.complete(ctx, func(ctx context.Context, n uint32) (func(int) ([]byte, error), error) {
		if closed != nil {
			return nil, closed
		}
		return from.asSource(ctx, n)
	}, 1)
}

// evict follows O4.
func (v *mover) evict(ctx context.Context, t task) error {
	o, err := v.ownObjects(ctx, t)
	if err != nil {
		return err
	}
	if o.upload != t.Upload {
		return errOutdated
	}
	doubted := t.Residence == partition.Damaged || v.trust.needsRead(t.Upload, t.Leads)
	if !doubted {
		doubted, err = o.series.IsSuspect(ctx, o.upload)
	}
	switch {
	case err != nil:
	case doubted:
		err = v.checkWith(ctx, t, o.repair) // check would ask for the series again, which may be another by now.
	default:
		if err = o.find(ctx); isDamage(err) {
			v.Log.Warn("the store has lost a part of an uploaded segment; uploading it again. Remove any lifecycle rule of the store", "err", err)
			err = o.completeFromFile(ctx, t)
		}
	}
	if err != nil {
		return err
	}
	if v.trust.isSuspect(t.Upload) {
		return errPostponed
	}
	return v.awaitOrPostpone(ctx, func(done func(bool)) { v.Replicas.Evict(t.Group, t.id().at, t.Upload, v.short.Load(), done) })
}

// compare confirms the input of a rewrite, without the store (O8).
func (v *mover) compare(ctx context.Context, t task) error {
	f, err := v.openFile(ctx, t.id(), t.Size)
	if err != nil {
		return err
	}
	if _, err = f.mapOf(ctx, t.Upload); errors.Is(err, archive.ErrOtherBatches) {
		f.contest()
	}
	if err != nil {
		return err
	}
	return v.awaitOrPostpone(ctx, func(done func(bool)) { v.Replicas.Confirm(t.Group, t.id().at, t.Upload, done) })
}

// check reads all of an upload, and repairs it if it can. A Damaged file may be intact where the upload is not.
func (v *mover) check(ctx context.Context, t task) error { return v.checkWith(ctx, t, v.repairOwn) }

func (v *mover) checkWith(ctx context.Context, t task, repair func(context.Context, task) error) (err error) {
	reports := v.trust.reports(t.Upload)
	if t.Residence == partition.Local {
		err = repair(ctx, t)
	} else {
		err = v.download(ctx, t.Upload, func([]byte) error { return nil })
		if errors.Is(err, errLost) && t.Residence != partition.Cold && repair(ctx, t) == nil {
			err = nil
		}
	}
	if err == nil {
		v.trust.clearSuspect(t.Upload, reports)
	}
	return err
}

// repairOwn completes an upload from the file. It writes a borrowed one to the own series, where the primary's copy finds it.
func (v *mover) repairOwn(ctx context.Context, t task) error {
	o, err := v.ownObjects(ctx, t)
	if err != nil {
		return err
	}
	return o.repair(ctx, t)
}

func (o objects) repair(ctx context.Context, t task) error {
	err := o.completeFromFile(ctx, t)
	if err == nil {
		o.trust.noteVerified(o.upload)
	}
	return err
}

func (v *mover) download(ctx context.Context, u partition.Upload, visit func(batches []byte) error) error {
	o, err := v.objectsOf(ctx, u)
	if err == nil {
		err = o.loadMap(ctx)
	}
	if err != nil {
		return err
	}
	return o.download(ctx, visit)
}

func (v *mover) recall(ctx context.Context, t task) error {
	// It has no deadline, because a recall that begins later would never end.
	r, _ := clock.Await(ctx, v.Clock, time.Time{}, func(done func(partition.Recall)) { v.Replicas.BeginRecall(t.Group, t.id().at, done) })
	if r == nil {
		return errOutdated
	}
	err := v.download(ctx, t.Upload, func(batches []byte) error {
		v.useDisk(ctx, uint64(len(batches)))
		return r.Write(batches)
	})
	if err == nil {
		err = r.Sync()
	} else if errors.Is(err, errLost) && t.Residence == partition.Damaged {
		v.trust.suspect(t.Upload)
	}
	if ended := v.await(ctx, func(done func(bool)) { v.Replicas.EndRecall(t.Group, r, done) }); err == nil && ended != nil {
		return fmt.Errorf("the file was not taken: %w", ended)
	}
	return err
}
