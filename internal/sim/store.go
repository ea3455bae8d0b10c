package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"galgo/internal/backup/archive"
	"galgo/internal/storage/objstore"
	"galgo/internal/storage/objstore/memstore"
	"galgo/internal/sys/clock"
)

// lateMax is how long after its failure a write to the store may take effect, in µs.
const lateMax = 2 * second

// store is the object store of a run, with its faults.
type store struct {
	*memstore.Store
	w   *world
	rng *rand.Rand

	faults    memstore.Faults // outside of outages
	out       bool            // an outage is under way
	lateUntil int64           // no late write takes effect after this time

	unmounted, clone refusedWrites
	spoilsReads      bool            // at any time of the run
	deleted          map[string]bool // by name; only looked up
}

// refusedWrites says that no attempt after a certain one may change a series. It is zero if all may.
type refusedWrites struct{ series, after uint64 }

func newStore(w *world, rng *rand.Rand) *store {
	s := &store{Store: memstore.New(storeClock{w}, rng.Uint64), w: w, rng: rng, deleted: map[string]bool{}}
	s.faults = memstore.Faults{DelayMax: pick(rng, 0, time.Millisecond, 5*time.Millisecond), LateMax: duration(lateMax)}
	if f := &s.faults; !oneIn(rng, 3) {
		for _, rate := range []*float64{&f.Fail, &f.FailAfter, &f.Late, &f.Cut, &f.Flip, &f.Drop, &f.Omit} {
			*rate = pick(rng, 0, 0, 0.005, 0.03)
		}
	}
	s.spoilsReads = s.faults.Cut+s.faults.Flip > 0
	s.SetFaults(s.faults)
	return s
}

// beginOutages injects outages at random times.
func (s *store) beginOutages() {
	s.w.after(between(s.rng, 1, 4*second), func() {
		if s.w.faultsEnded {
			return
		}
		s.beginOutage(pick(s.rng, outageEmpty, outageClone, outageAway, outageAway))
		s.beginOutages()
	})
}

// outage is a lasting fault of the store.
type outage uint8

const (
	outageAway  outage = iota // It fails or denies all requests, or is full.
	outageEmpty               // It has lost its mount.
	outageClone               // Another cluster has claimed the series. That lasts until this one starts a new one.
)

func (s *store) beginOutage(kind outage) {
	if s.out {
		return
	}
	f, r := s.faults, s.w.backups.records()
	// Nothing can tell an empty mount from a new store, and a clone is found only in a true listing.
	established := r.Created && s.clone.series != r.Series && s.w.backups.abandoned != r.Series
	switch {
	case kind == outageEmpty && established:
		f.Empty, s.unmounted = true, refusedWrites{r.Series, r.Last}
		s.w.cover.StoresEmpty++
	case kind == outageClone && established && f.Omit == 0:
		s.clone = refusedWrites{r.Series, r.Last}
		s.SetObject(objectName(r.Series, archive.Owners, archive.Object{Number: r.Last + 1, Random: s.rng.Uint64()}), nil)
		s.w.cover.Clones++
	default:
		*pick(s.rng, &f.Away, &f.Denied, &f.Full) = true
		s.w.cover.StoresAway++
	}
	s.w.logf("the store has the faults %+v, and the clone %+v", f, s.clone)
	s.SetFaults(f)
	s.out = true
	s.w.after(between(s.rng, millisecond, 600*millisecond), func() {
		s.w.logf("the store is back")
		s.out, s.unmounted = false, refusedWrites{}
		s.SetFaults(s.faults)
	})
}

func (s *store) endFaults() {
	if s.faults.Late > 0 {
		s.lateUntil = s.w.now + lateMax
	}
	s.faults, s.unmounted = memstore.Faults{DelayMax: s.faults.DelayMax}, refusedWrites{}
	s.SetFaults(s.faults)
}

// objectName has the layout of docs/internals/formats.md.
func objectName(series uint64, kind archive.Kind, o archive.Object) string {
	if kind == archive.Manifests {
		return fmt.Sprintf("%016x/%s/%010d", series, kind, o.Number)
	}
	return fmt.Sprintf("%016x/%s/%010d-%016x", series, kind, o.Number, o.Random)
}

// parseName returns the attempt that writes an object, and its kind. Markers and keys have none.
func parseName(name string) (attempt archive.ID, kind archive.Kind) {
	for _, kind := range []archive.Kind{archive.Packs, archive.Indexes, archive.Manifests, archive.Owners} {
		if !strings.Contains(name, string(kind)) {
			continue
		}
		if _, err := fmt.Sscanf(name, "%16x/"+string(kind)+"/%10d", (*uint64)(&attempt.Series), &attempt.Number); err == nil {
			return attempt, kind
		}
	}
	return archive.ID{}, ""
}

// storeClient is the store as the backups of one node use it. It checks their requests, and aims faults at them.
type storeClient struct {
	*store
	n *node
}

// Put implements objstore.Store.
func (c storeClient) Put(ctx context.Context, name string, data []byte) error {
	b := c.w.backups
	if group := uploadGroup(name); group != 0 {
		c.w.tier.faults.stall(c.n, group, 4)
		c.w.logf("%v puts %s", c.n, name)
		return c.Store.Put(ctx, name, data)
	}
	id, kind := parseName(name)
	for _, r := range [...]refusedWrites{c.unmounted, c.clone} {
		if kind != "" && uint64(id.Series) == r.series && id.Number > r.after {
			c.w.fail("series", "%v writes %s, although the series had lost its marker or got another owner when that attempt began", c.n, name)
		}
	}
	if kind == archive.Manifests {
		b.check.written(id, data)
	}
	b.faults.beforeRequest(c.n, kind)
	if kind == archive.Manifests && b.faults.delaysManifest(func() { c.SetObject(name, data) }) {
		return fmt.Errorf("%w: the manifest is late", objstore.ErrRefused)
	}
	c.w.logf("%v puts %s", c.n, name)
	return c.Store.Put(ctx, name, data)
}

// List implements objstore.Store.
func (c storeClient) List(ctx context.Context, dir string) ([]objstore.Entry, error) {
	c.w.backups.faults.beforeRequest(c.n, "")
	return c.Store.List(ctx, dir)
}

// Delete implements objstore.Store.
func (c storeClient) Delete(ctx context.Context, name string) error {
	c.w.logf("%v deletes %s", c.n, name)
	c.w.backups.check.deletes(c.n, name)
	c.deleted[name] = true
	return c.Store.Delete(ctx, name)
}

// storeClock is the clock of the store, which belongs to no node and outlives their processes.
type storeClock struct{ w *world }

func (c storeClock) Now() time.Time { return time.UnixMicro(epoch + c.w.now) }

// AfterFunc returns no timer, because the store never stops one.
func (c storeClock) AfterFunc(d time.Duration, f func()) clock.Timer {
	c.w.after(micros(d), f)
	return nil
}

func (c storeClock) Go(f func()) { c.caller().Go(f) }

func (c storeClock) Wait(ctx context.Context, signal <-chan struct{}, deadline time.Time) bool {
	return c.caller().Wait(ctx, signal, deadline)
}

// caller returns the scheduler of the task that is making a request.
func (c storeClock) caller() *scheduler {
	for _, n := range c.w.nodes {
		if n.tasks != nil && n.tasks.running != nil {
			return n.tasks
		}
	}
	panic("sim: the store was called outside a task")
}
