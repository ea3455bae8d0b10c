package metrics

import (
	"galgo/internal/storage/objstore"
	"galgo/internal/tier"
	"galgo/internal/tier/cache"
)

// WatchTier adds the metrics of the cold tier, for a node that has a store.
func (m *Metrics) WatchTier(status func() tier.Status, reads func() cache.Stats, requests *objstore.Counters) {
	m.watch(&source{name: "tier", read: func(s *samples) {
		t, c := status(), reads()
		s.add(tierBacklog, float64(t.Backlog), "upload")
		s.add(tierBacklog, float64(t.Borrowed), "copy")
		s.add(tierBacklog, float64(t.Recalling), "recall")
		s.add(tierMoved, float64(t.Uploaded), "upload")
		s.add(tierMoved, float64(t.Evicted), "evict")
		s.add(tierMoved, float64(t.Recalled), "recall")
		s.add(tierLost, float64(len(t.Lost)))
		s.add(coldCacheBytes, float64(c.Bytes))
		s.add(coldCacheHits, float64(c.Hits))
		s.add(coldCacheMisses, float64(c.Misses))
		for kind, counter := range requests.All() {
			s.add(storeRequests, float64(counter.Requests.Load()), kind)
			s.add(storeErrors, float64(counter.Errors.Load()), kind)
			s.add(storeBytes, float64(counter.Bytes.Load()), kind)
		}
	}})
}
