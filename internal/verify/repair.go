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
	var repaired []Problem
	for _, step := range []func(*run) error{(*run).repairCopies, (*run).repairLogs, (*run).repairPartitions} {
		r := &run{ctx: ctx}
		for _, s := range sources {
			p := newDirectory(s)
			p.examine()
			r.directories = append(r.directories, p)
		}
		err := r.requireOneCluster()
		if err == nil {
			err = step(r)
		}
		r.close()
		repaired = append(repaired, r.report.Repaired...)
		if err != nil {
			return nil, fmt.Errorf("repair failed after %d files were repaired: %w", len(repaired), err)
		}
	}
	report, err := Run(ctx, sources)
	if report != nil {
		report.Repaired = repaired
	}
	return report, err
}

// requireOneCluster fails unless the directories are distinct replicas of one cluster. Run only
// reports that, but in a repair, a second directory of the same replica would count as a second
// vote.
func (r *run) requireOneCluster() error {
	for _, p := range r.directories {
		p.problems = nil
	}
	r.checkOneCluster()
	for _, p := range r.directories {
		if len(p.problems) > 0 {
			return errors.New(p.problems[0].String())
		}
	}
	return r.ctx.Err()
}

func (r *run) noteRepaired(p *directory, found ...corruption.Finding) {
	for _, f := range found {
		r.report.Repaired = append(r.report.Repaired, Problem{Directory: p.name, What: f.File + ": " + f.Detail})
	}
}

func (r *run) repairCopies() error {
	for _, p := range r.directories {
		found, _ := datadir.RepairCopies(p.source) // Run reports any corruption that remains
		r.noteRepaired(p, found...)
	}
	return nil
}

func (r *run) repairLogs() error {
	known := slices.DeleteFunc(slices.Clone(r.directories), func(p *directory) bool { return !p.identified || p.id.ReplicaCount == 1 && p.boot.Number == 0 })
	var all []data.Stopped
	for _, p := range known {
		all = append(all, data.Stopped{Disk: p.source, Vault: p.vault, Identity: p.id, Shards: p.shards})
	}
	for i, p := range known {
		found, err := data.RepairLogs(all[i], slices.Concat(all[:i], all[i+1:]))
		r.noteRepaired(p, found...)
		if err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
	}
	return nil
}

func (r *run) repairPartitions() error {
	r.compareMetadata()
	if len(r.report.Problems) > 0 { // two different clusters may have the same name
		return fmt.Errorf("the directories have different metadata histories: %v", r.report.Problems[0])
	}
	for _, p := range r.directories {
		p.openPartitions()
	}
	for _, id := range r.groups() {
		for _, p := range r.directories {
			if err := r.repairPartition(p, id); err != nil {
				return fmt.Errorf("%s: %w", p.name, err)
			}
		}
	}
	return nil
}

func (r *run) repairPartition(p *directory, id vsr.GroupID) error {
	a := p.partitions[id]
	if a == nil {
		return nil
	}
	manifest := a.Machine.Store().Manifest()
	for _, s := range manifest.Stored() {
		at := s.Start(manifest.Generation)
		if a.Machine.Store().Scan(at) == nil { // It is cold.
			continue
		}
		if err := r.repairSegment(p, a, at); err != nil {
			return err
		}
		index, _ := a.Machine.Store().Scan(at).On(p.source).CheckIndex() // Run reports a log that is still corrupt
		if err := r.write(p, a, index, "index rebuilt from its segment"); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) repairSegment(p *directory, a *shard.Audit, at segment.Position) error {
	for x := a.Machine.Store().Scan(at).On(p.source); at.Pos < x.End() && r.ctx.Err() == nil; {
		j, err := x.Vote(r.collectCopies(p, a, at))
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

func (r *run) collectCopies(p *directory, a *shard.Audit, at segment.Position) segment.VoteInput {
	all := slices.DeleteFunc(r.copiesOf(a.Group), func(m *groupCopy) bool { return m.Incarnation != a.Incarnation })
	voters, members := membersAmong(all)
	h := segment.VoteInput{From: at, Replicas: max(members, 1), Learner: true}
	for _, o := range voters {
		if o.directory == p {
			h.Learner = false
			continue
		}
		if x := o.Machine.Store().Scan(at); x != nil {
			if c, _, err := x.On(o.source).Copy(at); err == nil {
				h.Copies = append(h.Copies, c)
			}
		}
	}
	return h
}

func (r *run) write(p *directory, a *shard.Audit, patches []segment.Patch, what string) error {
	a.Machine.Store().Patch(patches)
	j := a.Machine.Store().NextRepair()
	if j == nil {
		return nil
	}
	err := j.RunOn(p.source)
	a.Machine.Store().RepairDone(j, err)
	if err == nil && !slices.ContainsFunc(r.report.Repaired, func(m Problem) bool { return m.Directory == p.name && strings.HasPrefix(m.What, j.File) }) {
		r.noteRepaired(p, corruption.Finding{File: j.File, Detail: what})
	}
	return err
}
