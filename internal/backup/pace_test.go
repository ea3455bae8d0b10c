package backup

import (
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/sys/clock"
)

// throttledDisk is fast, but stalls for 100 ms whenever it has used up its allowance, as the disks of virtual machines do.
type throttledDisk struct {
	rate, allowance float64 // bytes per second; bytes, at most those of one second
	last            time.Time
	stalled         time.Duration
}

func (d *throttledDisk) read(n int) {
	for {
		d.allowance, d.last = min(d.allowance+d.rate*time.Since(d.last).Seconds(), d.rate), time.Now()
		if d.allowance >= float64(n) {
			break
		}
		d.stalled += 100 * time.Millisecond
		time.Sleep(100 * time.Millisecond)
	}
	d.allowance -= float64(n)
	time.Sleep(time.Duration(n)) // 1 GB/s
}

func TestPacerFollowsTheSpeedOfADiskWithoutSaturatingIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const block, period = 1 << 20, 10 * time.Minute
		p, disk := &pacer{clock: clock.System{}, inFlight: uploadsMax * defaultPackSize}, &throttledDisk{}
		upload := func(d time.Duration) (bytes float64) {
			for end := time.Now().Add(d); time.Now().Before(end); bytes += block {
				disk.read(block)
				if err := p.Wait(t.Context(), block); err != nil {
					t.Fatal(err)
				}
			}
			return bytes
		}
		for _, disk.rate = range []float64{250e6, 50e6, 300e6} {
			upload(phaseMin[phaseLimit] + 10*time.Second)
			disk.stalled = 0
			if share := upload(period) / period.Seconds() / disk.rate; share < 0.6 || share > 0.75 || disk.stalled > period/40 {
				t.Errorf("the upload takes %.2f of %.0f MB/s, and the disk stalls for %v in %v", share, disk.rate/1e6, disk.stalled, period)
			}
		}
	})
}
