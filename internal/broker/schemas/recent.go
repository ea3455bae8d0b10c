package schemas

import (
	"sync"
	"time"

	"galgo/internal/message/payload"
	"galgo/internal/metadata/subjects"
)

// RecentOfTopic returns the newest of the versions that LatestOfTopic may have returned within a period before now, with nil
// for none. It checks no permission.
func (c *Caller) RecentOfTopic(topic string, isKey bool, now time.Time, period time.Duration) (recent []*subjects.Version) {
	const most = 16
	table, since := c.Table(), now.Add(-period)
	name := table.DefaultOrRestored(payload.SubjectOf(topic, isKey))
	for v := range table.NewestFirst(name, subjects.WithDeleted) {
		if v.Deleted && c.service.sightings.unchangedSince(table, name, now).Before(since) {
			return []*subjects.Version{LatestOfTopic(table, topic, isKey)}
		}
		if recent = append(recent, v); !v.Deleted && int64(v.CreatedAt) < since.UnixMicro() || len(recent) == most {
			return recent
		}
	}
	return append(recent, nil)
}

// sightings has when this node first saw the last change of a subject, because the table has no times of deletions.
type sightings struct {
	mu     sync.Mutex
	byName map[subjects.Name]sighting
}

type sighting struct {
	op uint64
	at time.Time
}

func (s *sightings) unchangedSince(table *subjects.View, n subjects.Name, now time.Time) time.Time {
	subject, err := table.Subject(n, subjects.WithDeleted)
	s.mu.Lock()
	defer s.mu.Unlock()
	if seen, ok := s.byName[n]; ok && err == nil && subject.ChangedOp() <= seen.op {
		return seen.at
	}
	if count, _ := table.Counts(); s.byName == nil || len(s.byName) > 2*count { // Most are gone, and to forget the others is safe.
		s.byName = map[subjects.Name]sighting{}
	}
	s.byName[n] = sighting{table.ChangedOp(), now}
	return now
}
