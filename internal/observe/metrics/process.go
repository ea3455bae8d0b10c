package metrics

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
)

// runtimeCollectors are created at the first scrape, and shared by all nodes of the process.
var runtimeCollectors = sync.OnceValue(func() []prometheus.Collector {
	return []prometheus.Collector{collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{})}
})

// WatchProcess adds the version, the phase of the node, and the usual metrics of a Go process.
func (m *Metrics) WatchProcess(version string, phase func() string) {
	m.watch(&source{name: "process", read: func(s *samples) {
		s.add(buildInfo, 1, version)
		now := phase()
		for _, p := range []string{"starting", "serving", "stopping", "failed"} {
			s.add(phaseNow, oneIf(p == now), p)
		}
		for _, c := range runtimeCollectors() {
			s.collect(c)
		}
	}})
}

// WatchLog adds the number of dropped log records.
func (m *Metrics) WatchLog(dropped func() (stderr, file uint64)) {
	m.watch(&source{name: "log", read: func(s *samples) {
		stderr, file := dropped()
		s.add(logsDropped, float64(stderr), "stderr")
		s.add(logsDropped, float64(file), "file")
	}})
}

// WatchCertificate adds the expiry time of the certificate that a setting names, unless that is the
// zero time.
func (m *Metrics) WatchCertificate(setting string, expiry func() time.Time) {
	if !expiry().IsZero() {
		m.watch(&source{name: setting, read: func(s *samples) { s.add(certificateEnd, float64(expiry().Unix()), setting) }})
	}
}
