package httpapi

import (
	"container/list"
	"time"
)

// attemptCache keeps the state of writes so that their retries are recognised. When it is full, it evicts the oldest
// attempt of a user with at least the average weight, so that a busy user cannot evict the writes of others.
type attemptCache struct {
	order  list.List // of *attempt, oldest first
	byName map[digest][]cacheEntry
	byUser map[uint32]*userEntries
	weight int
	// weightMax counts writes plus the partitions that they went to.
	weightMax int
}

type userEntries struct {
	order  list.List // of *attempt, oldest first
	weight int
}

// cacheEntry is an attempt's position in the global order and in its user's order.
type cacheEntry struct{ ofAll, ofUser *list.Element }

// put reports whether it has evicted an attempt before its time.
func (s *attemptCache) put(a *attempt, lifetime time.Duration) (evicted bool) {
	if s.byName == nil {
		s.byName, s.byUser = map[digest][]cacheEntry{}, map[uint32]*userEntries{}
	}
	own := s.byUser[a.user]
	if own == nil {
		own = new(userEntries)
		s.byUser[a.user] = own
	}
	a.expires = time.Now().Add(lifetime)
	s.byName[a.name] = append(s.byName[a.name], cacheEntry{s.order.PushBack(a), own.order.PushBack(a)})
	s.weight += a.weight()
	own.weight += a.weight()
	s.expire()
	for ; s.weight > s.weightMax; evicted = true {
		s.take(s.aboveAverage().order.Front().Value.(*attempt).name)
	}
	return evicted
}

// aboveAverage returns the entries of a user with at least the average weight. The cache must not
// be empty.
func (s *attemptCache) aboveAverage() *userEntries {
	for _, u := range s.byUser {
		if u.weight >= s.weight/len(s.byUser) {
			return u
		}
	}
	panic("httpapi: bug: the weights in the attempt cache do not add up")
}

// expire drops the expired attempts.
func (s *attemptCache) expire() {
	for s.order.Len() > 0 {
		oldest := s.order.Front().Value.(*attempt)
		if time.Now().Before(oldest.expires) {
			return
		}
		s.take(oldest.name)
	}
}

// take removes the oldest attempt of a name; nil if there is none.
func (s *attemptCache) take(name digest) *attempt {
	same := s.byName[name]
	if len(same) == 0 {
		return nil
	}
	s.byName[name] = same[1:]
	if len(same) == 1 {
		delete(s.byName, name)
	}
	a := s.order.Remove(same[0].ofAll).(*attempt)
	own := s.byUser[a.user]
	own.order.Remove(same[0].ofUser)
	s.weight -= a.weight()
	own.weight -= a.weight()
	if own.order.Len() == 0 {
		delete(s.byUser, a.user)
	}
	return a
}
