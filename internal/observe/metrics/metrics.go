package metrics

import (
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"galgo/internal/metadata"
)

// Metrics collects the metrics of one node. The node registers each component with a Watch method
// as soon as the component exists. The zero value is ready to use, and the methods are safe for
// concurrent use.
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
	topic *metadata.Topic // The topic in the labels, if any.
	group string          // The consumer group or single consumer in the labels, if any.
	users userDetail
}

// userDetail marks the series about users. A scrape gets either those with names or their sums.
type userDetail uint8

const (
	namedUsers userDetail = iota + 1
	summedUsers
)

func (d userDetail) isShown(seesUsers bool) bool { return d == 0 || (d == namedUsers) == seesUsers }

type samples []sample

func (s *samples) add(f *family, value float64, labels ...string) { s.addOf(nil, f, value, labels...) }

// addOf adds a series that is shown only to users who may see the topic.
func (s *samples) addOf(topic *metadata.Topic, f *family, value float64, labels ...string) {
	s.addOfGroup(topic, "", f, value, labels...)
}

// addOfGroup is addOf for users who may also see a group.
func (s *samples) addOfGroup(topic *metadata.Topic, group string, f *family, value float64, labels ...string) {
	*s = append(*s, sample{Metric: f.series(value, labels...), topic: topic, group: group})
}

// series returns one series of a counter or a gauge.
func (f *family) series(value float64, labels ...string) prometheus.Metric {
	kind := prometheus.GaugeValue
	if f.kind == counter {
		kind = prometheus.CounterValue
	}
	for i := range labels {
		labels[i] = strings.ToValidUTF8(labels[i], "\uFFFD") // The Prometheus library rejects invalid UTF-8.
	}
	return prometheus.MustNewConstMetric(f.desc, kind, value, labels...)
}

// collect adds the series of a prometheus.Collector.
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
	sources   []*source
	sees      func(sample) bool
	seesUsers bool
}

// Describe sends no descriptions, because the set of families depends on how far the node has
// started.
func (scrape) Describe(chan<- *prometheus.Desc) {}

// Collect reads all sources concurrently.
func (s scrape) Collect(out chan<- prometheus.Metric) {
	readings := make([]*reading, len(s.sources))
	for i, source := range s.sources {
		readings[i] = source.begin()
	}
	for i, r := range readings {
		found, responded := r.wait()
		out <- sourceUp.series(oneIf(responded), s.sources[i].name)
		for _, one := range found {
			if one.users.isShown(s.seesUsers) && (one.topic == nil || s.sees(one)) {
				out <- one.Metric
			}
		}
	}
}
