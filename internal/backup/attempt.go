package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
)

const (
	// saveInterval is how long an attempt uploads before it saves an index from which another node could continue.
	saveInterval = time.Minute
	// packsAfterCut is the number of packs from which an upload is worth doing before the cut, without pinned files.
	packsAfterCut = 4
	// cutsMax limits the cuts of one attempt. With cutPause they outlast an election. The last one may be partial.
	cutsMax  = 10
	cutPause = 100 * time.Millisecond
)

// attempt is one try to make a backup.
type attempt struct {
	*Options
	log      metadataLog
	cutter   cutter
	records  metadata.Backups // as of its beginning
	series   *archive.Series
	claimed  bool // The series has no other writer.
	signed   bool // The series shows the attempt to any other writer.
	scrubber *scrubber
	pins     *pinMirror
	copies   *copyGuard
	base     base
	pacer    pacer
	losses   *losses                   // nil until it looks for an upload
	marked   map[partition.Upload]bool // as suspect, in the store

	loanFailure string // see Scheduler.LoanFailure

	done, total atomic.Uint64 // bytes
}

// run makes a backup, and records it in the metadata.
func (a *attempt) run(ctx context.Context) (*archive.Manifest, error) {
	if err := a.claimSeries(ctx); err != nil {
		return nil, err
	}
	if err := a.awaitRestore(ctx); err != nil {
		return nil, err
	}
	if err := a.loadBase(ctx); err != nil {
		return nil, err
	}
	a.scrubber.scrub(ctx, a.series, a.base, a.Log)
	if err := a.uploadAhead(ctx); err != nil {
		return nil, err
	}
	for n := 0; ; n++ {
		s, retry, err := a.uploadCut(ctx, min(holdMin<<n, holdMax), n+1 == cutsMax)
		if err == nil {
			return a.finish(ctx, s)
		}
		retry = retry || errors.Is(err, errDiskShort) && a.mayEvict()
		if !retry || n+1 == cutsMax || !clock.Sleep(ctx, a.Clock, min(cutPause<<n, holdMax)) {
			return nil, err
		}
	}
}

func (a *attempt) newObject() archive.Object {
	return archive.Object{Number: a.records.Last, Random: a.Random()}
}

// claimSeries opens the series of the cluster, or creates it, and records that this attempt writes to it.
func (a *attempt) claimSeries(ctx context.Context) (err error) {
	id := archive.SeriesID(a.records.Series)
	if !a.records.Created {
		if err := a.createSeries(ctx, id); err != nil {
			return err
		}
	}
	if a.series, err = a.openSeries(ctx, id); err != nil {
		return err
	}
	if err := a.copies.enter(ctx, a.series); err != nil {
		return err
	}
	if _, err := checkOwners(ctx, a.series, a.records, a.freshView); err != nil {
		return err
	}
	if err := a.pins.sync(ctx, a.series); err != nil {
		return err
	}
	if err := a.log.propose(ctx, metadata.BackupOp{Step: metadata.BackupClaim, Number: a.records.Last}); err != nil {
		return err
	}
	a.claimed = true
	if err := a.series.WriteOwner(ctx, archive.Object{Number: a.records.Last, Random: a.records.Token}); err != nil {
		return err
	}
	a.signed = true
	a.copies.record(ctx, a.series)
	return a.series.AddKey(ctx, a.Keys)
}

func (a *attempt) fillRandom(b []byte) {
	for i := range b {
		b[i] = byte(a.Random())
	}
}

// errBaseLacksPack makes loadBase list the packs again, before the attempt does without one.
var errBaseLacksPack = fmt.Errorf("a pack of the previous backup: %w", objstore.ErrNotFound)

// loadBase lists the packs, and reads the index from which extents are taken over, unless this process has written it.
func (a *attempt) loadBase(ctx context.Context) error {
	if a.base.Index == nil && a.records.Base == (metadata.BackupObject{}) {
		a.base.Index = &archive.Index{}
	}
	var marked []archive.Object
	err := a.series.ConfirmAbsence(ctx, func() error {
		listed, err := a.series.ListPacks(ctx)
		stored := listed.Stored()
		maps.Copy(stored, a.base.stored) // The mount may have been gone during either list.
		if a.base.stored, marked = stored, append(marked, listed.Marked...); err == nil && a.base.Index == nil {
			a.base.Index, err = a.series.ReadIndex(ctx, archive.Object(a.records.Base))
		}
		if err != nil {
			return err
		}
		for e := range a.base.Extents() {
			if !a.base.stored[e.Pack] {
				return errBaseLacksPack
			}
		}
		return nil
	})
	switch {
	case errors.Is(err, errBaseLacksPack):
		a.Log.Warn("objects of the previous backup are missing or archived; uploading their messages again. " +
			"Remove any lifecycle rule of the store; galgo backup verify --all shows the backups that need them")
	case a.base.Index == nil && archive.IsPermanent(err):
		a.Log.Warn("cannot read the index of the previous backup; uploading everything again", "err", err)
		a.base.Index = &archive.Index{}
	case err != nil:
		return err
	}
	return a.dropCorruptPacks(ctx, marked)
}

// dropCorruptPacks keeps the attempt from building on those of the marked packs that still cannot be read.
func (a *attempt) dropCorruptPacks(ctx context.Context, marked []archive.Object) error {
	a.base.flawed = make(map[archive.Pack]bool)
	if len(marked) == 0 {
		return nil
	}
	packs := slices.DeleteFunc(a.base.Packs(), func(p archive.Pack) bool { return !a.base.stored[p] || !slices.Contains(marked, p.Object) })
	bad, err := a.series.RecheckPacks(ctx, a.base.Index, packs)
	if err != nil {
		return err
	}
	for _, b := range bad {
		a.Log.Error(unreadablePack, "err", b.Problem)
		if b.HasExtents {
			a.base.flawed[b.Pack] = true
		} else {
			delete(a.base.stored, b.Pack)
		}
	}
	return nil
}

// uploadAhead uploads from the current states until little is left, or until producers write as fast as it uploads.
func (a *attempt) uploadAhead(ctx context.Context) error {
	a.pacer = pacer{clock: a.Clock, inFlight: a.packsInFlight() * a.PackSize}
	for before := uint64(math.MaxUint64); ; {
		s, p, err := a.planCurrent(ctx)
		if err != nil {
			return err
		}
		if p.bytes <= packsAfterCut*uint64(a.PackSize) || p.bytes >= before {
			return nil
		}
		before = p.bytes
		if err := a.upload(ctx, s, p); err != nil {
			return err
		}
		index := a.newObject()
		if err := a.series.WriteIndex(ctx, index, p.index); err != nil {
			return err
		}
		if err := a.log.propose(ctx, metadata.BackupOp{Step: metadata.BackupSave, Number: index.Number, Index: index.Random}); err != nil {
			return err
		}
	}
}

// uploadCut takes a cut and uploads it, which makes it the base. retry says that another cut may succeed. Unless
// partial is set, a partition that it cannot have is an error.
func (a *attempt) uploadCut(ctx context.Context, timeout time.Duration, partial bool) (s *snapshot, retry bool, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	token := max(a.Random(), 1)
	defer a.cutter.unmark(token)
	a.Holder.guardDisk(func() bool { return ctx.Err() == nil }, func() {
		cancel(errDiskShort)
		a.cutter.unmark(token)
	})
	if s, err = a.cutter.cut(ctx, token, timeout, partial); err != nil {
		return nil, ctx.Err() == nil, cmp.Or(context.Cause(ctx), err)
	}
	p, err := a.planFor(ctx, s)
	if err == nil {
		err = a.upload(ctx, s, p)
	}
	if err = cmp.Or(context.Cause(ctx), err); err != nil {
		return nil, false, err
	}
	if !partial && s.reason != nil {
		return nil, true, s.reason
	}
	return s, false, nil
}

// upload carries out a plan, whose index then becomes the base. It skips the segments that it cannot read or that another
// replica contradicts, and notes that in the snapshot. Before the cut it stops after saveInterval.
func (a *attempt) upload(ctx context.Context, s *snapshot, p *plan) error {
	a.total.Store(a.done.Load() + p.bytes)
	uploads, ctx := clock.NewGroup(ctx, a.Clock, a.packsInFlight())
	packer := &packer{
		series: a.series, stored: a.base.stored, flawed: a.base.flawed, size: a.PackSize, name: a.newObject, limiter: clock.NewLimiter(a.Clock, a.Rate), comparer: newComparer(ctx, s, a.Cluster, a.Clock),
		progress: func(n uint64) { a.done.Add(n) }, uploads: uploads, packs: make(map[archive.Object]archive.Pack),
	}
	isCut, end := !s.time.IsZero(), a.Clock.Now().Add(saveInterval)
	if !isCut && a.Rate == 0 { // A cut is small, or else the paced uploads have not kept up with the producers.
		packer.limiter = &a.pacer
	}
	if a.Spend != nil {
		packer.limiter = budgeted{packer.limiter, a.Clock, a.Spend}
	}
	for i := 0; i < len(p.segments) && ctx.Err() == nil && (isCut || a.Clock.Now().Before(end)); i++ {
		segment := &p.segments[i]
		err := packer.add(ctx, segment)
		if corrupt, ok := errors.AsType[*partition.CorruptionError](err); ok {
			at := segment.state.Segments[segment.i].Start(segment.state.Generation)
			at.Pos, at.Offset = corrupt.Pos, 0
			a.cutter.replicas.Repair(segment.group, at)
		}
		if err != nil && segment.segment.Lost {
			err = fmt.Errorf("%w. %s", a.base.uploads[segment.segment.Uploaded.Upload], archive.UploadAdvice)
		}
		if err != nil {
			s.lack(segment.group, fmt.Errorf("cannot read %s: %w", s.describe(segment.group), err))
		}
	}
	for _, b := range packer.comparer.finish(ctx) {
		a.cutter.contest(s, b.blockRange)
		b.segment.segment.Extents = nil
		s.lack(b.group, fmt.Errorf("another replica of %s has other messages from offset %d on, and they are being compared", s.describe(b.group), b.from.Offset))
	}
	if err := packer.finish(ctx, p.index); err != nil {
		return err
	}
	for _, pack := range packer.packs { // order-free: it fills a set
		a.base.stored[pack] = true
	}
	for i := range p.index.Partitions {
		part := &p.index.Partitions[i]
		part.Partial = part.Partial || isCut && s.lacking[part.Group]
		part.Current = part.Partial && isCut && s.states[i] != nil
	}
	a.base.Index, a.base.local = p.index, true
	return nil
}

// finish writes the index and the manifest of the cut that has been uploaded. It records the backup once the store has
// shown that it has all of it, because older backups then expire. It reads the marker between each write and the read
// that confirms it, because a directory that has lost its mount also returns what was written to it.
func (a *attempt) finish(ctx context.Context, s *snapshot) (*archive.Manifest, error) {
	if err := refuseEmpty(s.view); err != nil {
		return nil, err
	}
	x, index := *a.base.Index, a.newObject()
	x.Time, x.State, x.Clients = uint64(max(s.time.UnixMicro(), 1)), s.view.EncodeBackup(), s.view.EncodeClients()
	if err := a.series.WriteIndex(ctx, index, &x); err != nil {
		return nil, err
	}
	if err := a.confirmIndex(ctx, index); err != nil {
		return nil, fmt.Errorf("the store does not return what was written to it: %w", err)
	}
	m := a.manifest(s, index)
	if err := a.series.WriteManifest(ctx, m); err != nil {
		return nil, err
	}
	if err := a.confirmManifest(ctx, m.ID); err != nil {
		return nil, fmt.Errorf("the store does not return what was written to it: %w", err)
	}
	op := metadata.BackupOp{Step: metadata.BackupFinish, Number: index.Number, Index: index.Random, Time: x.Time, Done: m.Uploaded, Total: m.Bytes, Expiry: a.Expiry}
	if m.Partial > 0 {
		op.Reason = fmt.Sprintf("it is partial, and lacks messages in %d of %d partitions: %v", m.Partial, m.Partitions, s.reason)
	}
	s.warnOfQueues(a.Log.With("id", m.ID), queueBytesMax)
	err := a.log.propose(ctx, op)
	if _, recorded := a.Metadata.View().Backups().Find(index.Number); recorded { // even if the response was lost
		err = nil
	}
	return m, err
}

func (a *attempt) confirmIndex(ctx context.Context, index archive.Object) error {
	if err := a.series.CheckMarker(ctx); err != nil {
		return err
	}
	stored, err := a.series.ReadIndex(ctx, index)
	if err != nil {
		return err
	}
	return a.series.CheckPacks(ctx, stored)
}

func (a *attempt) confirmManifest(ctx context.Context, id archive.ID) error {
	if err := a.series.CheckMarker(ctx); err != nil {
		return err
	}
	_, err := archive.ReadManifest(ctx, a.Store, id)
	return err
}

func (a *attempt) manifest(s *snapshot, index archive.Object) *archive.Manifest {
	counts := s.view.Counts()
	m := &archive.Manifest{
		ID: archive.ID{Series: a.series.ID(), Number: index.Number}, Time: time.UnixMicro(s.time.UnixMicro()).UTC(), Cluster: a.ClusterName(), Release: a.Release,
		Encrypted: a.series.Encrypted(), Index: index.Random, Streams: counts.Streams, Topics: counts.Topics, Partitions: counts.Partitions,
		Partial: uint32(len(s.lacking)), Uploaded: a.done.Load(), Host: a.Host,
	}
	if r := s.view.Restore(); r.Whole() && r.Phase == metadata.RestoreDone {
		m.RestoredFrom = archive.ID{Series: archive.SeriesID(r.Series), Number: r.Backup}
	}
	for i, state := range s.states {
		if s.lacking[s.groups[i]] {
			part, _ := a.base.Partition(s.groups[i])
			m.Messages += part.Prefix().Messages()
			m.Bytes += part.Bytes()
			continue
		}
		for _, segment := range state.Segments {
			m.Messages += min(segment.Messages(), segment.Last+1-min(state.First, segment.Last+1))
			m.Bytes += segment.Size
		}
	}
	return m
}
