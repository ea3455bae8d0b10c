package metrics

import (
	"path"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
)

// WatchDisk adds the metrics of a disk. The caller must use the returned wrapper, which times the
// syncs.
func (m *Metrics) WatchDisk(d disk.Disk) disk.Disk {
	if sized, ok := d.(interface {
		Free() (free, total uint64, err error)
	}); ok {
		m.watch(&source{name: "disk", read: func(s *samples) {
			if free, total, err := sized.Free(); err == nil {
				s.add(diskFree, float64(free))
				s.add(diskSize, float64(total))
			}
		}})
	}
	t := newSyncTimer()
	m.watch(&source{name: "syncs", read: func(s *samples) {
		s.collect(t.times)
		s.add(syncsRunning, float64(t.running.Load()))
	}})
	return disk.Observed(d, t)
}

// syncTimer is a disk.SyncObserver.
type syncTimer struct {
	times                          *prometheus.HistogramVec
	wal, segment, directory, other prometheus.Observer
	running                        atomic.Int64
}

func newSyncTimer() *syncTimer {
	o := prometheus.HistogramOpts{Name: syncTime.name, Help: syncTime.help}
	for i := firstBucket; i <= lastBucket; i++ {
		o.Buckets = append(o.Buckets, bucketEnd(i))
	}
	times := prometheus.NewHistogramVec(o, syncTime.labels)
	of := times.WithLabelValues
	return &syncTimer{times: times, wal: of("wal"), segment: of("segment"), directory: of("directory"), other: of("other")}
}

func (t *syncTimer) SyncBegins() { t.running.Add(1) }

func (t *syncTimer) SyncEnded(name string, dir bool, took time.Duration) {
	to := t.other
	switch {
	case dir:
		to = t.directory
	case strings.HasPrefix(name, layout.Groups):
		to = t.segment
	case path.Base(path.Dir(name)) == path.Base(layout.MetadataLog): // The WAL directories of shards have the same base name.
		to = t.wal
	}
	to.Observe(took.Seconds())
	t.running.Add(-1)
}
