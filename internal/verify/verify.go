package verify

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"

	"galgo/internal/metadata"
	"galgo/internal/shard"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/vsr"
)

// Source is the data directory of a stopped node.
type Source struct {
	Name string
	Disk disk.Disk    // only Repair writes to it
	Keys *cipher.Ring // keys of an encrypted directory; without them, Run reports it as a problem
}

// run is one verification.
type run struct {
	ctx         context.Context
	directories []*directory
	report      Report
}

// Run verifies the directories of one or more replicas of a cluster, and returns their problems in
// the report. It returns an error only if ctx ends, or if sources is empty.
func Run(ctx context.Context, sources []Source) (*Report, error) {
	if len(sources) == 0 {
		return nil, errors.New("verify: no data directory was given")
	}
	r := &run{ctx: ctx, report: Report{Groups: []Group{}, Problems: []Problem{}}}
	for _, s := range sources {
		r.directories = append(r.directories, newDirectory(s))
	}
	defer r.close()
	if err := r.examine(); err != nil {
		return nil, err
	}
	r.fillReport()
	return &r.report, ctx.Err()
}

func (r *run) close() {
	for _, p := range r.directories {
		p.close()
	}
}

func (r *run) examine() error {
	for _, p := range r.directories {
		p.examine()
		if err := r.ctx.Err(); err != nil {
			return err
		}
	}
	r.checkOneCluster()
	r.compareMetadata()
	for _, p := range r.directories {
		p.openPartitions()
		if err := r.ctx.Err(); err != nil {
			return err
		}
	}
	for _, id := range r.groups() {
		r.comparePartition(id)
		if err := r.ctx.Err(); err != nil {
			return err
		}
	}
	for _, p := range r.directories {
		if err := p.inspectUnopenedGroups(r.ctx); err != nil {
			return err
		}
	}
	return nil
}

// problem records a difference between directories.
func (r *run) problem(group vsr.GroupID, format string, args ...any) {
	id := uint64(group)
	r.report.Problems = append(r.report.Problems, Problem{Group: &id, What: fmt.Sprintf(format, args...)})
}

// checkOneCluster reports a directory that belongs to another cluster than the first one, and a
// second directory of the same replica. Such directories are excluded from the comparison.
func (r *run) checkOneCluster() {
	var first *directory
	byID := map[uint8]string{}
	for _, p := range r.directories {
		switch {
		case !p.identified:
		case first == nil:
			first, byID[p.id.Replica] = p, p.name
		case p.id.Cluster != first.id.Cluster || p.id.ReplicaCount != first.id.ReplicaCount && p.id.MemberID == 0 && first.id.MemberID == 0:
			p.giveUp("it belongs to cluster %x with %d replicas, but %s belongs to cluster %x with %d: pass the directories of one cluster",
				p.id.Cluster, p.id.ReplicaCount, first.name, first.id.Cluster, first.id.ReplicaCount)
		case byID[p.id.Replica] != "":
			p.giveUp("it belongs to replica %d, as does %s: pass one directory for each replica", p.id.Replica, byID[p.id.Replica])
		default:
			byID[p.id.Replica] = p.name
			if first.id.MemberID > 0 { // Only a founder knows how many founders there were.
				first = p
			}
		}
	}
}

// compareMetadata opens and compares the metadata group, group 0.
func (r *run) compareMetadata() {
	var all []*groupCopy
	for _, p := range r.directories {
		if m := p.openMetadata(); m != nil {
			all = append(all, m)
		}
	}
	r.compareSnapshots()
	if len(all) == 0 {
		return
	}
	g := r.compareGroup(all)
	r.report.Groups = append(r.report.Groups, g)
}

// groups returns the ids of the partition groups that at least one directory has.
func (r *run) groups() []vsr.GroupID {
	all := map[vsr.GroupID]bool{}
	for _, p := range r.directories {
		for id := range p.partitions {
			all[id] = true
		}
	}
	return slices.Sorted(maps.Keys(all))
}

func (r *run) copiesOf(id vsr.GroupID) (all []*groupCopy) {
	for _, p := range r.directories {
		if a := p.partitions[id]; a != nil {
			all = append(all, &groupCopy{p, a})
		}
	}
	return all
}

// comparePartition compares the group of a partition and adds it to the report.
func (r *run) comparePartition(id vsr.GroupID) {
	all := r.copiesOf(id)
	before := len(r.report.Problems)
	g := r.compareGroup(all)
	counted := r.compareRecords(all)
	r.report.ColdBytes += coldBytes(all)
	for _, m := range all {
		m.checkDuplicates()
		m.checkState()
	}
	if len(r.report.Problems) > before {
		g.Verdict = Differs
	}
	spec := r.specOf(id)
	g.Stream, g.Topic, g.Partition = spec.Stream, spec.Topic, spec.Partition
	g.Messages, g.Bytes = counted.messages, counted.bytes
	r.report.Groups = append(r.report.Groups, g)
}

func (r *run) specOf(id vsr.GroupID) shard.GroupSpec {
	for _, p := range r.directories {
		if s, _, ok := p.spec(id); ok {
			return s
		}
	}
	return shard.GroupSpec{}
}

// fillReport adds the directories and their problems to the report.
func (r *run) fillReport() {
	own := []Problem{}
	var newest *metadata.View
	for _, p := range r.directories {
		d := Directory{
			Name: p.name, Cluster: hex.EncodeToString(p.id.Cluster[:]), Replica: p.id.Replica, Replicas: p.id.ReplicaCount,
			Groups: len(p.partitions), Messages: p.counted.messages, Bytes: p.counted.bytes, Problems: len(p.problems),
		}
		if p.audit != nil {
			d.View, d.LogView, d.Op = uint32(p.audit.State.View), uint32(p.audit.State.LogView), uint64(p.audit.Applied.Op)
		}
		if p.meta != nil {
			v := p.meta.View()
			if n, ok := v.NodeWithDisk(p.id.Node); ok {
				d.Node = n.Name
			}
			if newest == nil || v.Op() > newest.Op() {
				newest = v
			}
		}
		r.report.Directories = append(r.report.Directories, d)
		own = append(own, p.problems...)
	}
	if newest != nil && newest.HasFounders() {
		r.report.Elsewhere = r.countElsewhere(newest)
	}
	slices.SortStableFunc(r.report.Directories, func(a, b Directory) int { return cmp.Compare(a.Replica, b.Replica) })
	r.report.Problems = append(own, r.report.Problems...)
	r.report.Sound = len(r.report.Problems) == 0
}

func (r *run) countElsewhere(v *metadata.View) (count int) {
	for q := range v.AllPartitions() {
		if !slices.ContainsFunc(r.directories, func(p *directory) bool { return p.has(q.Group) }) {
			count++
		}
	}
	return count
}
