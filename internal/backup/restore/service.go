package restore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/backend"
	"galgo/internal/backup"
	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
)

// Options configure a Service.
type Options struct {
	Node string // the name of this node, for messages
	URL  string // of the cluster's own backups; may be empty
	// OpenStore returns the store at a URL, without making a request. The store does not retry.
	OpenStore func(url string) (objstore.Store, error)
	Keys      *cipher.Ring // may be nil
	Rate      uint64       // bytes per second that this node imports; 0 means no limit
	Memory    uint64       // see ImporterOptions
	// OwnSeries is backup.Scheduler.OwnSeries. It is nil unless the node makes scheduled backups, which local_retention needs.
	OwnSeries func(context.Context) (archive.SeriesID, error)
	// ReadOnly is store.read_only. Uploads are then adopted without a loan, so their series may delete them.
	ReadOnly bool
	// PartitionsMax limits the partitions of the cluster; 0 means no limit.
	PartitionsMax int

	Metadata      backup.Forwarder
	LeadsMetadata func() bool
	// Responsive reports whether another node responds, given its name.
	Responsive func(node string) bool
	Local      Local
	Clock      clock.Clock
	Random     func() uint64 // It must be safe for concurrent use.
	Log        *slog.Logger
}

// Service takes the requests of operators, and does this node's share of a restore. It is safe for concurrent use.
type Service struct {
	o        Options
	importer *Importer
	tasks    atomic.Pointer[[]Task] // nil unless the partitions are being imported
	starting atomic.Bool
}

// NewService returns the service of a node. It starts nothing.
func NewService(o Options) *Service {
	return &Service{o: o, importer: NewImporter(ImporterOptions{Local: o.Local, Clock: o.Clock, Rate: o.Rate, Memory: o.Memory})}
}

// Run does this node's share of every restore until ctx ends.
func (s *Service) Run(ctx context.Context) { (&worker{Service: s}).run(ctx) }

// Progress is how far the import has come, as this node sees it.
type Progress struct {
	DoneBytes, TotalBytes uint64
	Imported, Partitions  int
}

// Progress is zero unless a restore is running.
func (s *Service) Progress() (p Progress) {
	r := s.o.Metadata.View().Restore()
	if !r.Cancellable() {
		return p
	}
	tasks := s.tasks.Load()
	if tasks == nil {
		return Progress{TotalBytes: r.Bytes, Partitions: int(r.Partitions)}
	}
	p.DoneBytes, p.TotalBytes, p.Imported = s.importer.Progress(*tasks)
	p.Partitions = len(*tasks)
	return p
}

// Start checks a request, and returns once the cluster has recorded the restore. If it cannot read the backup, also for
// want of time, the error has CodeCannotReadFile.
func (s *Service) Start(ctx context.Context, req adminapi.RestoreRequest) (started backend.StartedRestore, _ error) {
	if !s.starting.CompareAndSwap(false, true) { // The indexes of a large cluster take much memory.
		return started, galgo.Errorf(metadata.CodeRestoring, "another restore is being started; galgo restore status shows it")
	}
	defer s.starting.Store(false)
	begin, warnings, err := s.prepare(ctx, &req)
	if err == nil {
		s.o.Log.Info("starting a restore", "store", begin.Source.URL, "id", archive.ID{Series: archive.SeriesID(begin.Source.Series), Number: begin.Source.Backup})
		err = s.propose(ctx, begin)
	}
	switch r := s.freshView(ctx).Restore(); {
	case begin.Token != 0 && r.Token == begin.Token: // even if the response was lost
		started.Restore = r
	case err == nil:
		started.Restore = metadata.Restore{Number: begin.Number, Token: begin.Token, RestoreSource: begin.Source, Phase: metadata.RestoreCreating}
	default:
		return started, err
	}
	started.Warnings = warnings
	return started, nil
}

// prepare returns the op that begins a restore, if all of it can be expected to succeed.
func (s *Service) prepare(ctx context.Context, req *adminapi.RestoreRequest) (begin metadata.RestoreOp, warnings []string, err error) {
	source, err := selection(req)
	if err != nil {
		return begin, nil, err
	}
	view := s.freshView(ctx)
	begin = metadata.RestoreOp{Step: metadata.RestoreBegin, Number: view.Restore().Number + 1, Token: max(s.o.Random(), 1), Source: source}
	if err := view.TryBeginRestore(&begin); err != nil {
		return begin, nil, err
	}
	if ctx.Err() != nil { // The store is not to blame.
		return begin, nil, context.Cause(ctx)
	}
	p, warnings, err := s.planRequest(ctx, req, &begin.Source)
	if err != nil {
		if _, coded := galgo.CodeOf(err); !coded {
			if url := begin.Source.URL; !strings.Contains(err.Error(), url) {
				err = fmt.Errorf("%s: %w", url, err)
			}
			err = galgo.Errorf(galgo.CodeCannotReadFile, "cannot restore: %v", err)
		}
		return begin, nil, err
	}
	withoutTier := s.fitTier(p, &begin.Source)
	warnings = append(warnings, withoutTier...)
	warnings = append(warnings, s.warnOfAdoption(p, &begin.Source)...)
	p.measure(&begin.Source)
	view = s.o.Metadata.View()
	if all := uint64(view.Counts().Partitions) + begin.Source.Partitions; s.o.PartitionsMax > 0 && all > uint64(s.o.PartitionsMax) {
		return begin, nil, galgo.Errorf(galgo.CodeTooManyPartitions, "the cluster would have %d partitions, and metadata.partitions_max is %d; raise that setting, or restore less", all, s.o.PartitionsMax)
	}
	moved, err := p.schemas.fitInto(view, &begin.Source)
	if err != nil {
		return begin, nil, err
	}
	warnings = append(warnings, moved...)
	if err := view.TryRestore(append([]metadata.RestoreOp{begin}, p.ops(begin.Number)...)...); err != nil {
		return begin, nil, err
	}
	warnings = append(warnings, pastOf(view, &begin.Source, uint64(s.o.Clock.Now().UnixMicro())).warnOfSkips(&begin.Source)...)
	err = s.checkSpace(p.localBytes())
	if err != nil && len(withoutTier) > 0 {
		err = fmt.Errorf("%w. Or keep the cold data in the store: %s", err, withoutTier[0])
	}
	return begin, warnings, err
}

// checkSpace refuses a restore that would wait for this node's disk. Every read needs room for all that may be read ahead.
func (s *Service) checkSpace(bytes uint64) error {
	if bytes == 0 {
		return nil
	}
	if err := s.o.Local.CheckImportSpace(bytes + readBytesMax); err != nil {
		return fmt.Errorf("the restore has %.1f MB, and does not fit on the node that took the request: %w; make room on every node, or restore less", float64(bytes)/1e6, err)
	}
	return nil
}

// planRequest chooses the backups for a request, enters them into source, and checks that the store has their objects.
func (s *Service) planRequest(ctx context.Context, req *adminapi.RestoreRequest, source *metadata.RestoreSource) (_ *plan, warnings []string, _ error) {
	store, err := s.reach(ctx, req.URL)
	if err != nil {
		return nil, nil, err
	}
	source.URL = store.String()
	list, err := choose(ctx, s.o.Clock, store, req, s.o.Metadata.View().Backups())
	if err != nil {
		return nil, nil, err
	}
	series, err := archive.Open(ctx, store, list.choices[0].from.ID.Series, s.o.Keys)
	if err != nil {
		return nil, nil, err
	}
	if err := series.RequireEncrypted(); err != nil && s.o.Keys != nil && !req.AllowUnencrypted {
		return nil, nil, invalidf("%v", err)
	}
	source.Encrypted = series.Encrypted()
	p, err := s.search(ctx, series, list, req.Stream != "" && req.Backup == "" && req.At.IsZero(), source)
	if err != nil {
		return nil, nil, err
	}
	if err := p.refusePartial(); err != nil && !req.AllowPartial {
		return nil, nil, err
	}
	if err := series.CheckPacks(ctx, p.needed()); err != nil {
		return nil, nil, withAdvice(err)
	}
	if req.AllowPartial {
		if source.LostUploads, err = p.markLost(ctx, s.o.Clock, series); err != nil {
			return nil, nil, err
		}
	}
	if err := series.CheckUploads(ctx, s.o.Clock, p.uploads()); err != nil {
		return nil, nil, withAdvice(err)
	}
	warnings, err = p.review(ctx, list, source)
	return p, warnings, withAdvice(err)
}

// reach opens a store that responds.
func (s *Service) reach(ctx context.Context, url string) (objstore.Store, error) {
	if url == "" {
		if url = s.o.URL; url == "" {
			return nil, invalidf("give the URL of the store that has the backup, because store.url is not set")
		}
	}
	store, err := s.o.OpenStore(url)
	if err != nil {
		return nil, invalidf("%v", err)
	}
	if len(store.String()) > metadata.RestoreURLMax {
		return nil, invalidf("the URL of the store has more than %d bytes", metadata.RestoreURLMax)
	}
	return objstore.Retrying(store, s.o.Clock, s.o.Random), archive.Reach(ctx, store)
}

// Cancel ends the running restore. What it has added is removed afterwards.
func (s *Service) Cancel(ctx context.Context) error {
	r := s.freshView(ctx).Restore()
	if !r.Running() {
		return notFoundf("no restore is running; galgo restore status shows the last one")
	}
	err := s.propose(ctx, metadata.RestoreOp{Step: metadata.RestoreAbort, Number: r.Number})
	if !isOutdated(err) {
		return err
	}
	if now := s.freshView(ctx).Restore(); now.Number != r.Number || now.Phase == metadata.RestoreDone {
		return notFoundf("the restore has ended meanwhile; galgo restore status shows how")
	}
	return nil
}

// ResumeRetention lets retention and compaction run on a restored topic, on those of a stream if topic is empty, or on all
// if both are.
func (s *Service) ResumeRetention(ctx context.Context, stream, topic string) error {
	source, err := selection(&adminapi.RestoreRequest{Stream: stream, Topic: topic})
	if err != nil {
		return err
	}
	view := s.freshView(ctx)
	if _, ok := view.Stream(galgo.NamedID(stream)); stream != "" && !ok {
		return galgo.Errorf(galgo.CodeStreamNameNotFound, "there is no stream %q", stream)
	}
	if _, err := view.Topic(galgo.NamedID(stream), galgo.NamedID(topic)); topic != "" && err != nil {
		return err
	}
	if _, paused := view.CountRestored(); paused == 0 {
		return nil
	}
	r := view.Restore()
	return s.propose(ctx, metadata.RestoreOp{Step: metadata.RestoreResumeRetention, Number: r.Number, Index: r.Ended, Source: source})
}

// freshView returns a view with all that was acknowledged before, unless the node is cut off. Ops then fail.
func (s *Service) freshView(ctx context.Context) *metadata.View {
	clock.Await(ctx, s.o.Clock, time.Time{}, s.o.Metadata.Fresh)
	return s.o.Metadata.View()
}

// propose returns nil once an op has had its effect. The log has only the code of a rejection, so the text is that of
// applying the op to this node's view.
func (s *Service) propose(ctx context.Context, op metadata.RestoreOp) error {
	err := backup.Propose(ctx, s.o.Clock, s.o.Metadata, schema.OperationRestore, op.Encode())
	switch code, _ := galgo.CodeOf(err); {
	case err == nil || errors.Is(err, backup.ErrNoQuorum) || ctx.Err() != nil:
		return err
	case code == galgo.CodeTooManyPartitions:
		return galgo.Errorf(code, "the restore would exceed metadata.partitions_max; raise that setting, or restore less")
	case code == metadata.CodeRestoreOutdated:
		return galgo.Errorf(code, "the restore has changed meanwhile; galgo restore status shows it")
	}
	if explained := s.o.Metadata.View().TryRestore(op); explained != nil && !isOutdated(explained) {
		return explained
	}
	return err
}

func isOutdated(err error) bool {
	code, _ := galgo.CodeOf(err)
	return err != nil && code == metadata.CodeRestoreOutdated
}
