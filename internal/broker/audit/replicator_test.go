package audit

import (
	"io"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/sys/clock"
)

const commitTime = time.Millisecond

type replicatedLog struct {
	*Log
	down                   atomic.Bool
	ops, records, warnings atomic.Int32
}

func startReplicated(t *testing.T) *replicatedLog {
	l, view := &replicatedLog{}, metadata.New().View()
	l.Log = New(Config{
		Logger: slog.New(slog.NewTextHandler(io.Discard, nil)), Clock: clock.System{}, Propose: l.propose,
		View: func() *metadata.View { return view }, Node: func() string { return "n" }, Warn: func(string, ...slog.Attr) { l.warnings.Add(1) },
	})
	go l.Run(t.Context())
	return l
}

func (l *replicatedLog) propose(r metadata.Request, done func(metadata.Response)) {
	if l.down.Load() {
		return
	}
	time.AfterFunc(commitTime, func() {
		o, _ := metadata.DecodeAuditOp(r.Body)
		l.ops.Add(1)
		l.records.Add(int32(len(o.Records)))
		done(metadata.Response{Body: schema.AppendResultOK(nil)})
	})
}

func (l *replicatedLog) write(code galgo.Code) {
	l.Begin(l.cfg.View(), schema.Actor{}, "", "seek").Write(code)
}

func TestSyncWaitsForTheRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := startReplicated(t)
		act := func(wait time.Duration, records, warnings int32) {
			t.Helper()
			began := time.Now()
			l.write(galgo.CodeOK)
			if l.Sync(); time.Since(began) != wait || l.records.Load() != records || l.warnings.Load() != warnings {
				t.Fatalf("after %v: %d records and %d warnings, want %v, %d and %d", time.Since(began), l.records.Load(), l.warnings.Load(), wait, records, warnings)
			}
		}
		act(commitTime, 1, 0)
		l.down.Store(true)
		act(syncTimeout, 1, 1)
		act(0, 1, 1)
		l.down.Store(false)
		time.Sleep(time.Minute)
		act(commitTime, 4, 1)
	})
}

func TestRefusalsCostFewOps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := startReplicated(t)
		for range 3 * refusalsMax {
			l.write(galgo.CodeUnauthorized)
			time.Sleep(time.Millisecond)
		}
		time.Sleep(time.Hour)
		if ops, records := l.ops.Load(), l.records.Load(); ops > 5 || records != refusalsMax {
			t.Errorf("%d ops with %d records, want at most 5 with %d", ops, records, refusalsMax)
		}
	})
}
