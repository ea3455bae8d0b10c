package backup

import (
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/backup/archive"
	"galgo/internal/message/batch"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
)

func TestAnUploadWaitsForTheBudgetOfItsNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _ := batch.Append(nil, []galgo.Message{{Payload: []byte("m")}})
		state := partition.NewRemoteExport(partition.Manifest{}, 0, nil, func(_ int, _, _, _ uint64, visit func(batch.Batch) error) error { return visit(b) })
		for name, instant := range map[string]time.Time{"before the cut": {}, "in the cut": time.Now()} {
			var spent uint64
			a := &attempt{series: newSeries(t), base: base{stored: map[archive.Pack]bool{}}, pacer: pacer{clock: clock.System{}}, Options: &Options{
				Clock: clock.System{}, PackSize: defaultPackSize, Random: func() uint64 { return 1 },
				Spend: func(bytes uint64) uint64 { spent += bytes; return 2e6 },
			}}
			p := &plan{index: new(archive.Index), segments: []segmentPlan{{state: state, segment: new(archive.Segment), ranges: []segmentRange{{until: uint64(len(b))}}}}}
			began := time.Now()
			if err := a.upload(t.Context(), &snapshot{time: instant}, p); err != nil || spent != uint64(len(b)) || time.Since(began) != 2*time.Second {
				t.Errorf("%s, %d bytes count as %d and take %v, want 2s: %v", name, len(b), spent, time.Since(began), err)
			}
		}
	})
}
