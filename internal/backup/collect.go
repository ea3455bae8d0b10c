package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/sys/clock"
)

// deletionsMax limits the concurrent deletions.
const deletionsMax = 4

// collector deletes the objects that no backup needs, now or later.
type collector struct {
	clock  clock.Clock
	series *archive.Series
	// records may be of any age, but no attempt may be running in them. Every later attempt then has a higher number than
	// records.Last, and takes over only from records.Base or from its successors.
	records metadata.Backups
	fresh   freshView
}

// collect deletes manifests first, so that no listed backup lacks an object. Finding the dead packs takes the index of
// every kept backup, so it is optional.
func (c collector) collect(ctx context.Context, packs bool) error {
	owners, err := checkOwners(ctx, c.series, c.records, c.fresh)
	switch {
	case err != nil:
		return err
	case len(owners) == 0:
		return errors.New("the store shows no owner of the series; " + archive.MountAdvice)
	}
	// The last owner stays whatever its age, because it is what stops a copy of the cluster.
	owners = slices.DeleteFunc(owners[:len(owners)-1], func(o archive.Object) bool { return !c.records.HasForgotten(attemptOf(o)) })
	indexes := c.indexes()
	for _, kind := range []archive.Kind{archive.Manifests, archive.Indexes, archive.Pins} {
		if err == nil {
			err = c.deleteUnless(ctx, kind, c.keeps(kind))
		}
	}
	if err == nil {
		err = c.delete(ctx, archive.Owners, owners)
	}
	if err != nil || !packs {
		return err
	}
	return c.collectPacks(ctx, indexes)
}

// indexes returns the base, and those of the kept backups, newest first.
func (c collector) indexes() (indexes []archive.Object) {
	if c.records.Base != (metadata.BackupObject{}) {
		indexes = append(indexes, archive.Object(c.records.Base))
	}
	for _, b := range slices.Backward(c.records.Kept) {
		indexes = append(indexes, archive.Object(b.Index))
	}
	return slices.Compact(indexes)
}

// keeps returns the test for the manifests, indexes or pins that are needed.
func (c collector) keeps(kind archive.Kind) func(archive.Object) bool {
	if kind == archive.Manifests {
		return func(o archive.Object) bool { _, kept := c.records.Find(o.Number); return kept }
	}
	indexes := c.indexes()
	return func(o archive.Object) bool { return slices.Contains(indexes, o) }
}

func (c collector) collectPacks(ctx context.Context, indexes []archive.Object) error {
	listed, err := c.series.ListPacks(ctx)
	if err != nil {
		return err
	}
	dead := listed.Packs
	for _, o := range listed.Marked { // The operator may have removed the pack.
		if !slices.Contains(dead, o) {
			dead = append(dead, o)
		}
	}
	dead = c.ended(dead)
	var unreadable error
	for _, index := range indexes {
		mayNeed := func(pack archive.Object) bool { return pack.Number <= index.Number }
		if !slices.ContainsFunc(dead, mayNeed) {
			continue
		}
		x, err := c.series.ReadIndex(ctx, index)
		if archive.IsPermanent(err) {
			dead = slices.DeleteFunc(dead, mayNeed)
			unreadable = fmt.Errorf("no pack up to backup %d is deleted until that expires, because its index cannot be read; unpin it if it is pinned: %w", index.Number, err)
			continue
		} else if err != nil {
			return err
		}
		needed := make(map[archive.Object]bool)
		for e := range x.Extents() {
			needed[e.Pack.Object] = true
		}
		dead = slices.DeleteFunc(dead, func(o archive.Object) bool { return needed[o] })
	}
	err = c.delete(ctx, archive.Packs, dead)
	for _, o := range listed.Marked {
		if err == nil && slices.Contains(dead, o) {
			err = c.series.DeletePackMark(ctx, o)
		}
	}
	return cmp.Or(err, unreadable)
}

// ended keeps the objects of the attempts that are over.
func (c collector) ended(objects []archive.Object) []archive.Object {
	return slices.DeleteFunc(objects, func(o archive.Object) bool { return o.Number > c.records.Last })
}

func (c collector) listEnded(ctx context.Context, kind archive.Kind) (objects []archive.Object, err error) {
	listed, err := c.series.List(ctx, kind)
	for _, o := range listed {
		objects = append(objects, o.Object)
	}
	return c.ended(objects), err
}

func (c collector) deleteUnless(ctx context.Context, kind archive.Kind, needed func(archive.Object) bool) error {
	ended, err := c.listEnded(ctx, kind)
	if err != nil {
		return err
	}
	return c.delete(ctx, kind, slices.DeleteFunc(ended, needed))
}

func (c collector) delete(ctx context.Context, kind archive.Kind, objects []archive.Object) error {
	group, ctx := clock.NewGroup(ctx, c.clock, deletionsMax)
	for _, o := range objects {
		group.Go(func() error { return c.series.Delete(ctx, kind, o) })
	}
	return group.Wait()
}
