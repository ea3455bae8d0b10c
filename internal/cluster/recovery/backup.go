package recovery

import (
	"context"

	"galgo/internal/metadata"
)

// Backup is the newest backup of the cluster, which the lost nodes may have made after the survivors had stopped.
type Backup struct {
	ID   string `json:"id"`
	Time uint64 `json:"time"` // µs
	// Ahead counts the partitions of which it has more than the survivors, including those that they do not know.
	Ahead int `json:"partitions_ahead"`

	Metadata *metadata.View `json:"-"`
	// End returns the purge generation and the end offset of a partition, if the backup has it.
	End func(group uint64) (generation, next uint64, ok bool) `json:"-"`
}

// findBackup reports an error instead of returning it, because the store may be lost with the nodes.
func (p *planner) findBackup(ctx context.Context) {
	if p.NewestBackup == nil {
		return
	}
	v := p.machine.View()
	b, err := p.NewestBackup(ctx, v.ClusterID())
	if err != nil {
		p.report.BackupError = err.Error()
	}
	if p.report.Backup = b; b == nil {
		return
	}
	for q := range b.Metadata.AllPartitions() {
		if q.Group > v.GroupsIssued() {
			b.Ahead++
		}
	}
}

// compareWithBackup completes a partition that goes on in a purge generation.
func (p *planner) compareWithBackup(g *Group, generation uint64) {
	b := p.report.Backup
	if b == nil {
		return
	}
	if stored, next, ok := b.End(g.Group); ok && (stored > generation && next > 0 || stored == generation && next > g.End) {
		g.BackupEnd = next
		b.Ahead++
	}
}
