package metrics

import (
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"galgo/internal/metadata"
)

// Metrics are those of one node, which adds each part by a Watch method as soon as it has the part. The zero value has none.
// Any goroutine may call the methods.
type Metrics struct {
	mu      sync.Mutex
	sources []*source
}

func (m *Metrics) watch(s *source) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sources = append(m.sources, s)
}

func (m *Metrics) watched() []*source {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.sources)
}

// sample is the value of one series.
type sample struct {
	prometheus.Metric
	topic *metadata.Topic // that its labels name, if any
}

type samples []sample

func (s *samples) add(f *family, value float64, labels ...string) { s.addOf(nil, f, value, labels...) }

// addOf adds a series that is shown only to those who may see a topic.
func (s *samples) addOf(topic *metadata.Topic, f *family, value float64, labels ...string) {
	*s = append(*s, sample{f.series(value, labels...), topic})
}

// series is one of a counter or a gauge.
func (f *family) series(value float64, labels ...string) prometheus.Metric {
	kind := prometheus.GaugeValue
	if f.kind == counter {
		kind = prometheus.CounterValue
	}
	for i := range labels {
		labels[i] = strings.ToValidUTF8(labels[i], "\uFFFD") // the library takes nothing else
	}
	return prometheus.MustNewConstMetric(f.desc, kind, value, labels...)
}

// collect adds the series of a collector of the library.
func (s *samples) collect(c prometheus.Collector) {
	found := make(chan prometheus.Metric, 32)
	go func() {
		defer close(found)
		c.Collect(found)
	}()
	for m := range found {
		*s = append(*s, sample{Metric: m})
	}
}

func oneIf(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// scrape is the prometheus.Collector of one request.
type scrape struct {
	sources []*source
	sees    func(*metadata.Topic) bool
}

// Describe describes nothing: which families there are depends on how far the node has started.
func (scrape) Describe(chan<- *prometheus.Desc) {}

// Collect reads all sources at the same time.
func (s scrape) Collect(out chan<- prometheus.Metric) {
	readings := make([]*reading, len(s.sources))
	for i, source := range s.sources {
		readings[i] = source.begin()
	}
	for i, r := range readings {
		found := r.wait()
		out <- sourceUp.series(oneIf(len(found) > 0), s.sources[i].name)
		for _, one := range found {
			if one.topic == nil || s.sees(one.topic) {
				out <- one.Metric
			}
		}
	}
}
