package backup

import (
	"errors"
	"testing"
	"time"

	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
)

func guardAt(n uint32) *copyGuard {
	return &copyGuard{place: &Fingerprint{Disk: 1, Files: n, Location: n}}
}

func TestAClosedSeriesIsShared(t *testing.T) {
	records := metadata.Backups{Attempts: []metadata.BackupAttempt{{Number: 1}}}
	if _, err := checkOwners(t.Context(), newSeries(t, closingOwner.Number, 1), records, nil); !errors.Is(err, errShared) {
		t.Errorf("got %v", err)
	}
}

func TestACopyTakesNoPlaceByEntering(t *testing.T) {
	ctx, series := t.Context(), newSeries(t)
	if err := errors.Join(guardAt(2).enter(ctx, series), guardAt(1).enter(ctx, series)); err != nil {
		t.Error(err)
	}
	if places, _ := series.List(ctx, archive.Places); len(places) > 0 {
		t.Errorf("the series has the places %v", places)
	}
}

func TestAMovedNodeIsRecordedAfterANewAttempt(t *testing.T) {
	for name, c := range map[string]struct {
		last, accepted, started uint64
		want                    error
	}{
		"no attempt, and a slow clock": {3, 3, 110, errCopied},
		"catching up":                  {4, 4, 90, errCopied},
		"a refused attempt":            {4, 3, 110, errCopied},
		"an accepted attempt":          {4, 4, 110, nil},
	} {
		ctx, series, moved := t.Context(), newSeries(t), guardAt(2)
		guardAt(1).record(ctx, series)
		moved.started, moved.inherited = 100, 3
		records := metadata.Backups{Series: 1, Last: c.last, Started: c.started, Attempts: []metadata.BackupAttempt{{Number: c.accepted}}}
		if moved.startRecording(records, time.UnixMicro(120)) {
			moved.record(ctx, series)
		}
		if err := moved.enter(ctx, series); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}
