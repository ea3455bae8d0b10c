package data

import (
	"testing"

	"galgo"
	"galgo/internal/replica"
	"galgo/internal/replica/sched"
	"galgo/internal/storage/disk/memdisk"
)

func TestBacklogIsWhatTheDiskTakesInASecond(t *testing.T) {
	var b backlog
	for _, perSecond := range []int64{2000 << 20, 125 << 20, 500 << 20} { // one disk that changes its pace
		for range 20 * replica.SyncAfterTicks {
			b.syncs, b.bytes = 1, perSecond/replica.SyncAfterTicks
			b.tick()
			b.synced(b.bytes)
		}
		b.bytes = perSecond * 9 / 10
		below := b.full()
		if b.bytes = perSecond * 11 / 10; below || !b.full() {
			t.Errorf("at %d MiB/s: full with 0.9 s of it: %v, with 1.1 s: %v", perSecond>>20, below, b.full())
		}
	}
}

// hungSyncs holds back the background syncs that hung selects.
type hungSyncs struct {
	manual
	held manual
	hung func(sched.Queue) bool
}

func (h *hungSyncs) Go(l sched.Queue, job func() error, done func(error)) {
	if h.hung != nil && h.hung(l) {
		h.held.Go(l, job, done)
		return
	}
	h.manual.Go(l, job, done)
}

func TestMemoryTopicWaitsForADiskThatIsFarBehind(t *testing.T) {
	direct := func(l sched.Queue) bool { return l >= sched.QueueDirectSync }
	for name, c := range map[string]struct {
		size, ticks, sends int
		hung               func(sched.Queue) bool
	}{
		"log":             {10, 60, 2, func(l sched.Queue) bool { return l == sched.QueueSync }},
		"placed, by time": {2000, 60, 3, direct},
		"placed, by size": {backlogMin / 8, 0, 8, direct},
	} {
		t.Run(name, func(t *testing.T) {
			exec := &hungSyncs{}
			data, _ := newData(t, memdisk.New(memdisk.Options{}), func(c *Config) { smallBulk(c); c.Executor = exec })
			s := spec(1)
			s.Sync, s.MessagesToSave, s.SegmentSize = false, 1, 1<<30
			data.Create(s)
			stored(t, data, &exec.manual, 1, 2000)
			exec.hung = c.hung
			for range c.sends {
				stored(t, data, &exec.manual, 1, c.size)
				for range c.ticks {
					data.Tick()
					drive(data, &exec.manual)
				}
			}
			response := data.store(1, c.size)
			if drive(data, &exec.manual); *response == galgo.CodeOK {
				t.Fatal("answered while the disk is far behind")
			}
			exec.hung = nil
			exec.held.runAll()
			if drive(data, &exec.manual); *response != galgo.CodeOK {
				t.Errorf("answer %v after the disk has caught up", *response)
			}
		})
	}
}
