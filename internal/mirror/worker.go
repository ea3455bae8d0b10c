package mirror

import (
	"context"
	"sync/atomic"
	"time"

	"galgo/internal/metadata/mirrors"
	"galgo/internal/mirror/importer"
	"galgo/internal/sys/clock"
)

// worker runs this node's tasks for one mirror, and starts them again when its settings change.
type worker struct {
	*Options
	service  *Service
	id       uint64
	findings *findings
	importer atomic.Pointer[importer.Importer] // the last one, which knows the lag also during a pause
}

func newWorker(s *Service, m *mirrors.Mirror) *worker {
	return &worker{Options: &s.o, service: s, id: m.ID, findings: &findings{clock: s.o.Clock, log: s.o.Log.With("mirror", m.Name)}}
}

func (w *worker) mirror() (*mirrors.Mirror, bool) { return w.Backend.View().Mirrors().Get(w.id) }

// run returns when the mirror is deleted.
func (w *worker) run(ctx context.Context) {
	exists := func() bool { _, exists := w.mirror(); return exists }
	w.while(ctx, exists, w.closeTopics, w.repeatLostCloses, func(ctx context.Context) {
		for m, exists := w.mirror(); exists && ctx.Err() == nil; m, exists = w.mirror() {
			w.follow(ctx, m)
			clock.Sleep(ctx, w.Clock, lookInterval)
		}
	})
}

// while runs tasks, and ends them when a condition no longer holds.
func (w *worker) while(ctx context.Context, holds func() bool, tasks ...func(context.Context)) {
	ctx, cancel := context.WithCancel(ctx)
	var running clock.Tasks
	for _, task := range tasks {
		running.Go(w.Clock, func() { task(ctx) })
	}
	for clock.Sleep(ctx, w.Clock, lookInterval) && holds() {
	}
	cancel()
	running.Wait(w.Clock)
}

// follow returns when the settings have changed, or if it cannot begin.
func (w *worker) follow(ctx context.Context, m *mirrors.Mirror) {
	l, err := w.connect(m, toRead)
	if w.findings.post(jobConnect, nil, err); err != nil {
		return
	}
	defer l.source.Close()
	unchanged := func() bool {
		now, exists := w.mirror()
		return exists && now.Settings == m.Settings && now.Sealed == m.Sealed
	}
	tasks := []func(context.Context){l.reseal}
	if !l.settings.Paused {
		needed := newPrerequisites(l)
		im := importer.New(importer.Options{
			Mirror: m, Source: l.source, Rate: l.settings.Rate, BatchMax: w.BatchMax, Memory: w.Memory, Local: w.Local, View: w.Backend.View,
			AwaitPrerequisites: needed.await, Stop: w.recordStops, Count: w.findings.count, Compress: w.Compress, Clock: w.Clock, Random: w.Random,
		})
		w.importer.Store(im)
		tasks = append(tasks, im.Run, func(ctx context.Context) { w.coordinate(ctx, l, needed) })
	}
	w.while(ctx, unchanged, tasks...)
}

func (w *worker) recordStops(ctx context.Context, stops []mirrors.Stop) error {
	err := w.propose(ctx, w.id, mirrors.PutStops{Stops: stops})
	for _, s := range stops {
		if err == nil && s.AcceptedAt == 0 {
			w.findings.log.Error("a mirrored partition has stopped; galgo mirror status says what to do", "group", s.Group, "reason", s.Reason.String(), "offset", s.Offset)
			break
		}
	}
	return err
}

// coordinate does the work of the metadata primary whenever this node is that.
func (w *worker) coordinate(ctx context.Context, l *link, needed *prerequisites) {
	for again := true; again; again = clock.Sleep(ctx, w.Clock, lookInterval) {
		if w.leadsMetadata() {
			c := &coordinator{topicCopier: topicCopier{link: l}, service: w.service, findings: w.findings, prerequisites: needed}
			w.while(ctx, w.leadsMetadata, c.run, func(ctx context.Context) { w.verifyCopies(ctx, l) }, func(ctx context.Context) { w.watchSlowly(ctx, l, needed) })
			w.findings.clear()
		}
	}
}

func (w *worker) watchSlowly(ctx context.Context, l *link, needed *prerequisites) {
	for again := true; again; again = clock.Sleep(ctx, w.Clock, slowInterval) {
		if m, exists := w.mirror(); exists && !m.Promoted {
			omissions, err := needed.follow(ctx)
			w.findings.post(jobPrerequisites, omissions, err)
		} else {
			w.findings.post(jobPrerequisites, nil, nil)
		}
		if stray, err := l.findStray(ctx, topicsIn(w.Backend.View(), w.id, nil, mirrors.Open)); err == nil { // The source may be shut down.
			w.findings.postStray(stray)
		}
	}
}

// resealAfter is how long other nodes leave it to the metadata primary, which may be unable to open the credentials. In the middle
// of a rotation they disagree about the keys.
const resealAfter = time.Minute

// reseal encrypts the credentials again when the cluster's secret changes.
func (l *link) reseal(ctx context.Context) {
	for m, fitted := l.mirror, l.Clock.Now(); m.Sealed != "" && clock.Sleep(ctx, l.Clock, roundInterval); {
		if _, outdated, _ := l.credentialsOf(m); !outdated {
			fitted = l.Clock.Now()
			continue
		}
		if !l.leadsMetadata() && l.Clock.Now().Sub(fitted) < resealAfter {
			continue
		}
		if sealed, err := l.seal(l.credentials); err == nil {
			_ = l.change(ctx, mirrors.Update{FromSettings: m.Settings, FromSealed: m.Sealed, Settings: m.Settings, Sealed: sealed}) // It is tried again.
		}
	}
}
