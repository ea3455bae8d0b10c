package backup

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/clock"
)

func TestReadsLeaveTheDiskIdle(t *testing.T) {
	for _, read := range []time.Duration{30 * time.Microsecond, 3 * time.Millisecond, 300 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			const reads = 1000
			p, start := &pacer{clock: clock.System{}}, time.Now()
			for range reads {
				p.beginRead()
				time.Sleep(read)
				p.rest(t.Context())
			}
			if share := 100 * reads * read / time.Since(start); share < 59 || share > 61 {
				t.Errorf("reads of %v take %d %% of the time", read, share)
			}
		})
	}
}

func TestUploadsAreConcurrentOnlyIfThatIsFaster(t *testing.T) {
	for name, c := range map[string]struct {
		read, upload time.Duration
		lanes, want  int // lanes is the number of uploads that the store serves at full speed.
	}{
		"a connection is the limit": {10 * time.Millisecond, 200 * time.Millisecond, 100, uploadsMax},
		"the link is the limit":     {10 * time.Millisecond, 200 * time.Millisecond, 1, 1},
		"the reads are the limit":   {100 * time.Millisecond, 110 * time.Millisecond, 100, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, lanes := &pacer{clock: clock.System{}}, make(chan struct{}, c.lanes)
			uploads, _ := clock.NewGroup(t.Context(), clock.System{}, 1)
			var limits []int
			for range 40 {
				time.Sleep(c.read)
				limits = append(limits, p.uploads())
				uploads.SetLimit(p.uploads())
				uploads.Go(func() error {
					lanes <- struct{}{}
					time.Sleep(c.upload)
					<-lanes
					return nil
				})
				p.started()
			}
			if err := uploads.Wait(); err != nil || slices.ContainsFunc(limits[20:], func(n int) bool { return n != c.want }) {
				t.Errorf("%s: the limits are %v, want %d in the end: %v", name, limits, c.want, err)
			}
		})
	}
}
