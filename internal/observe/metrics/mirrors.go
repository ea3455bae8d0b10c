package metrics

import "galgo/internal/api/adminapi"

// WatchMirrors adds the metrics of mirrors. local returns this node's part of them.
func (m *Metrics) WatchMirrors(local func() []adminapi.Mirror) {
	m.watch(&source{name: "mirrors", read: func(s *samples) {
		for _, mirror := range local() {
			sum, name := mirror.Totals(), mirror.Name
			s.add(mirrorFetched, float64(mirror.FetchedBytes), name)
			s.add(mirrorLag, float64(sum.Lag), name)
			s.add(mirrorLagTime, float64(sum.LagMillis)/1e3, name)
			s.add(mirrorStopped, float64(sum.Stopped), name)
			s.add(mirrorStray, float64(sum.Stray), name)
			if sum.Following > 0 && !mirror.CompleteAt.IsZero() { // An alert on its age must end with the promotion.
				s.add(mirrorComplete, float64(mirror.CompleteAt.UnixMilli())/1e3, name)
			}
		}
	}})
}
