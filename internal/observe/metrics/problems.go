package metrics

import (
	"strconv"

	"galgo/internal/observe/problem"
)

// WatchProblems adds the number of problems of each kind.
func (m *Metrics) WatchProblems(find func() problem.List) {
	m.watch(&source{name: "problems", read: func(s *samples) {
		counts := map[problem.Class]float64{}
		for _, p := range find() {
			counts[p.Class]++
		}
		for _, k := range problem.Kinds {
			s.add(problems, counts[k.Class], k.Code, k.Severity, strconv.FormatBool(k.Unhealthy))
		}
	}})
}
