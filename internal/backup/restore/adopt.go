package restore

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"galgo/internal/api/topicname"
	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
)

// adoptionRetry is how long a node imports uploads before it tries again to protect them.
const adoptionRetry = 10 * time.Second

// adopter decides whether this node may adopt the uploads of a restore. The nodes need not agree, because an import gives the
// same messages.
type adopter struct {
	protect func(context.Context) error
	clock   clock.Clock

	turn      *clock.Semaphore // guards the rest
	protected bool
	failedAt  time.Time
}

// allows may be called on a nil adopter.
func (a *adopter) allows(ctx context.Context) bool {
	if a == nil || a.turn.Acquire(ctx, 1) != nil {
		return false
	}
	defer a.turn.Release(1)
	if !a.protected && a.clock.Now().Sub(a.failedAt).Abs() >= adoptionRetry {
		if a.protected = a.protect(ctx) == nil; ctx.Err() == nil {
			a.failedAt = a.clock.Now()
		}
	}
	return a.protected
}

// fitTier takes local_retention from the topics of a plan if the cluster cannot have it, and returns a warning then.
func (s *Service) fitTier(p *plan, source *metadata.RestoreSource) (warnings []string) {
	var reason string
	switch {
	case s.o.URL == "":
		reason = "store.url is not set"
	case s.o.ReadOnly && !s.isOwnStore(source.URL):
		reason = "store.read_only is set, and store.url is not the store of the backup"
	case s.o.OwnSeries == nil && !s.o.ReadOnly:
		reason = "backup.interval is 0; set that above 0, or for a rehearsal set store.read_only"
	default:
		for _, t := range p.topics {
			for i := 0; i < len(t.tasks) && t.hasLocalRetention(); i++ {
				t.tasks[i].ownSeries = s.o.OwnSeries
			}
		}
		return nil
	}
	for i := range p.topics {
		if t := &p.topics[i]; t.hasLocalRetention() {
			configs := maps.Collect(t.Options.Configs.All)
			maps.DeleteFunc(configs, func(name, _ string) bool { return schema.IsTierConfig(name) })
			t.Options.Configs = schema.NewTopicConfigs(configs)
			warnings = append(warnings, fmt.Sprintf("topic %q loses its option local_retention, and keeps all messages on the disks, because %s", topicname.Join(t.Stream, t.Name), reason))
		}
	}
	return shortened(warnings, "%d more topics lose local_retention too")
}

func (s *Service) isOwnStore(url string) bool {
	own, err := s.o.OpenStore(s.o.URL)
	return err == nil && own.String() == url
}

func (t *plannedTopic) hasLocalRetention() bool { return t.Options.Configs.Tiered() }

// localBytes returns the space that the plan needs on a disk. A topic with local_retention makes room while it is imported.
func (p *plan) localBytes() (n uint64) {
	for _, t := range p.topics {
		for i := range t.tasks {
			bytes := t.tasks[i].bytes()
			if t.hasLocalRetention() {
				bytes = min(bytes, archive.DefaultLayout.BlockSize())
			}
			n += bytes
		}
	}
	return n
}

// uploads returns the uploaded segments that the plan needs.
func (p *plan) uploads() (all []*partition.SegmentInfo) {
	for _, t := range p.topics {
		for i := range t.tasks {
			all = append(all, t.tasks[i].uploads()...)
		}
	}
	return all
}

func (t *Task) uploads() (all []*partition.SegmentInfo) {
	for e := range t.extents(0) {
		if e.isUpload() {
			all = append(all, e.segment.Uploaded)
		}
	}
	return all
}

// allowAdoption lets the topics with local_retention adopt their uploads, if store is the cluster's own. The record of the
// restore must have committed, and fitTier must have seen the plan.
func (s *Service) allowAdoption(p *plan, store objstore.Store, source metadata.RestoreSource) {
	uploads := p.uploads()
	if len(uploads) == 0 || s.o.URL == "" || !s.isOwnStore(store.String()) {
		return
	}
	a, warned := &adopter{clock: s.o.Clock, turn: clock.NewSemaphore(s.o.Clock, 1)}, false
	guard := &protection{Options: &s.o, store: store, source: source, uploads: uploads, random: s.o.Random()}
	a.protect = func(ctx context.Context) error {
		err := guard.establish(ctx)
		if err != nil && ctx.Err() == nil && !warned {
			warned = true
			s.o.Log.Warn("the restore copies cold data through the logs for as long as it cannot protect that in the store", "err", err)
		}
		return err
	}
	for _, t := range p.topics {
		for i := 0; i < len(t.tasks) && t.hasLocalRetention(); i++ {
			t.tasks[i].adopter = a
		}
	}
}

// warnOfAdoption says that the success of a restore shows nothing about the bytes of the uploads that it adopts.
func (s *Service) warnOfAdoption(p *plan, source *metadata.RestoreSource) (warnings []string) {
	adopts := slices.ContainsFunc(p.topics, func(t plannedTopic) bool {
		return t.hasLocalRetention() && slices.ContainsFunc(t.tasks, func(task Task) bool { return len(task.uploads()) > 0 })
	})
	if !adopts || !s.isOwnStore(source.URL) {
		return nil
	}
	id := archive.ID{Series: archive.SeriesID(source.Series), Number: source.Backup}
	if s.o.ReadOnly {
		warnings = append(warnings, "store.read_only is set, so the cluster of the backup may delete cold data that this one reads; use it only for a rehearsal")
	}
	return append(warnings, fmt.Sprintf("cold segments stay in the store, and are listed but not read, so a corrupt one goes unnoticed; galgo backup verify --read --backup %v reads them", id))
}

// protection keeps all collectors from the uploads of a restore (O10, O11).
type protection struct {
	*Options
	store   objstore.Store
	source  metadata.RestoreSource
	uploads []*partition.SegmentInfo
	random  uint64 // names the loans of this restore on this node
}

// establish writes loans of its own, because those that the store has may be about to go. A collector that misses them, or
// the record of the restore, has deleted the backups before, or spares what they name.
func (p *protection) establish(ctx context.Context) error {
	if p.ReadOnly {
		return nil
	}
	own, err := p.OwnSeries(ctx)
	if err != nil {
		return err
	}
	for _, lender := range archive.Lenders(p.uploads, own) {
		if err := (archive.Loan{Lender: lender, Borrower: own, Random: p.random}).Write(ctx, p.store); err != nil {
			return err
		}
	}
	return cmp.Or(p.findBackup(ctx, p.source.Backup), p.findBackup(ctx, p.source.Earlier))
}

// findBackup looks for the index too, because the manifest of an abandoned attempt may arrive after its collection.
func (p *protection) findBackup(ctx context.Context, number uint64) error {
	if number == 0 {
		return nil
	}
	id, records := archive.ID{Series: archive.SeriesID(p.source.Series), Number: number}, p.Metadata.View().Backups()
	if _, kept := records.Find(number); !kept && records.Series == p.source.Series {
		return fmt.Errorf("the cluster does not keep backup %v", id)
	}
	return archive.FindBackup(ctx, p.store, id)
}

// isAdoptable reports whether the task takes all batches of an upload into a partition that ends at an offset. Only their
// batches show whether the first segment of the later backup, or one with gaps, continues the earlier backup.
func (t *Task) isAdoptable(e taskExtent, end uint64) bool {
	continues := e.source == t.start() || e.First > t.Earlier.Partition.Next && e.segment.Uploaded.Removed == 0
	return continues && (end == 0 || end == e.First) && !t.isLate(e.source, e.Last.Time)
}

// adopt gathers an uploaded segment.
func (p *partitionImport) adopt(ctx context.Context, e taskExtent) error {
	if p.end > 0 && (e.First != p.end || e.Last.Time <= p.time) {
		return fmt.Errorf("%w: it ends at offset %d, and the next segment starts at %d", errOtherMessages, p.end, e.First)
	}
	if p.gathered.Adopt == nil || len(p.gathered.Adopt.Segments) == partition.AdoptionMax {
		if err := p.flush(ctx); err != nil {
			return err
		}
		p.gathered = partition.ImportRequest{Group: p.task.Group, After: p.end, Adopt: new(partition.Adoption)}
	}
	p.gathered.Adopt.Segments = append(p.gathered.Adopt.Segments, *e.segment.Uploaded)
	p.end, p.time, p.adopted = e.Next, e.Last.Time, true
	return nil
}

// checkEnd returns an error unless the partition has all messages of its backup, and the store all that it has adopted.
func (p *partitionImport) checkEnd(ctx context.Context) error {
	if from := p.task.Committed(); from != nil && max(p.end, from.First) < from.Next {
		return fmt.Errorf("the index: %w: the messages end at offset %d, and the partition at %d", archive.ErrCorrupt, p.end, from.Next)
	}
	if !p.adopted {
		return nil
	}
	series := p.task.start().Series
	return series.ConfirmAbsence(ctx, func() error { return series.ConfirmUploads(ctx, p.Clock, p.task.uploads()) })
}
