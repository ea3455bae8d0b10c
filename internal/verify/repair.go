package verify

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"galgo/internal/replica/corruption"
	"galgo/internal/shard"
	"galgo/internal/shard/data"
	"galgo/internal/shard/datadir"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
)

// Repair repairs the directories from each other, by the rules that running nodes use, and then
// verifies them as Run does. It writes to their disks. Each step depends on the repairs of the
// previous step, so each step opens the directories again.
func Repair(ctx context.Context, sources []Source) (*Report, error) {
	var mended []Problem
	for _, step := range []func(*run) error{(*run).mendCopies, (*run).mendLogs, (*run).mendPartitions} {
		r := &run{ctx: ctx}
		for _, s := range sources {
			p := newReplica(s)
			p.examine()
			r.replicas = append(r.replicas, p)
		}
		err := r.requireOneCluster()
		if err == nil {
			err = step(r)
		}
		r.close()
		if mended = append(mended, r.report.Mended...); err != nil {
			return nil, fmt.Errorf("repair, after %d files were mended: %w", len(mended), err)
		}
	}
	report, err := Run(ctx, sources)
	if report != nil {
		report.Mended = mended
	}
	return report, err
}

// requireOneCluster fails unless the directories are distinct replicas of one cluster. Run only
// reports that, but in a repair, a second directory of the same replica would count as a second
// vote.
func (r *run) requireOneCluster() error {
	for _, p := range r.replicas {
		p.problems = nil
	}
	r.checkOneCluster()
	for _, p := range r.replicas {
		if len(p.problems) > 0 {
			return errors.New(p.problems[0].String())
		}
	}
	return r.ctx.Err()
}

func (r *run) mended(p *replica, found ...corruption.Finding) {
	for _, f := range found {
		r.report.Mended = append(r.report.Mended, Problem{Directory: p.name, What: f.File + ": " + f.Detail})
	}
}

func (r *run) mendCopies() error {
	for _, p := range r.replicas {
		found, _ := datadir.RepairCopies(p.source) // Run reports any corruption that remains
		r.mended(p, found...)
	}
	return nil
}

func (r *run) mendLogs() error {
	known := slices.DeleteFunc(slices.Clone(r.replicas), func(p *replica) bool { return !p.identified || p.id.ReplicaCount == 1 })
	var all []data.Stopped
	for _, p := range known {
		all = append(all, data.Stopped{Disk: p.source, Vault: p.vault, Identity: p.id, Shards: p.shards})
	}
	for i, p := range known {
		found, err := data.RepairLogs(all[i], slices.Concat(all[:i], all[i+1:]))
		if r.mended(p, found...); err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
	}
	return nil
}

func (r *run) mendPartitions() error {
	if r.compareMetadata(); len(r.report.Problems) > 0 { // two different clusters may have the same name
		return fmt.Errorf("the directories do not have one history: %v", r.report.Problems[0])
	}
	for _, p := range r.replicas {
		p.openPartitions()
	}
	for _, id := range r.groups() {
		for _, p := range r.replicas {
			if err := r.mendPartition(p, id); err != nil {
				return fmt.Errorf("%s: %w", p.name, err)
			}
		}
	}
	return nil
}

func (r *run) mendPartition(p *replica, id vsr.GroupID) error {
	a := p.partitions[id]
	if a == nil {
		return nil
	}
	for _, s := range a.Machine.Store().Manifest().Segments {
		at := segment.Position{Generation: a.Machine.Generation(), Base: s.Base, Offset: s.Base}
		if err := r.mendSegment(p, a, at); err != nil {
			return err
		}
		index, _ := a.Machine.Store().Scan(at).On(p.source).CheckIndex() // Run reports a log that is still corrupt
		if err := r.write(p, a, index, "made anew from its segment"); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) mendSegment(p *replica, a *shard.Audit, at segment.Position) error {
	for x := a.Machine.Store().Scan(at).On(p.source); at.Pos < x.End() && r.ctx.Err() == nil; {
		j, err := x.Vote(r.hear(p, a, at))
		if err == nil {
			err = r.write(p, a, j.Patches, j.Fault)
		}
		if err != nil || j.Disputed {
			return err
		}
		at = j.Next
	}
	return r.ctx.Err()
}

func (r *run) hear(p *replica, a *shard.Audit, at segment.Position) segment.VoteInput {
	h := segment.VoteInput{From: at, Replicas: int(p.id.ReplicaCount)}
	for _, o := range r.replicas {
		theirs := o.partitions[a.Group]
		if o == p || theirs == nil || theirs.Incarnation != a.Incarnation {
			continue
		}
		if x := theirs.Machine.Store().Scan(at); x != nil {
			if c, _, err := x.On(o.source).Copy(at); err == nil {
				h.Copies = append(h.Copies, c)
			}
		}
	}
	return h
}

func (r *run) write(p *replica, a *shard.Audit, patches []segment.Patch, what string) error {
	a.Machine.Store().Patch(patches)
	j := a.Machine.Store().NextRepair()
	if j == nil {
		return nil
	}
	err := j.RunOn(p.source)
	a.Machine.Store().RepairDone(j, err)
	if err == nil && !slices.ContainsFunc(r.report.Mended, func(m Problem) bool { return m.Directory == p.name && strings.HasPrefix(m.What, j.File) }) {
		r.mended(p, corruption.Finding{File: j.File, Detail: what})
	}
	return err
}
