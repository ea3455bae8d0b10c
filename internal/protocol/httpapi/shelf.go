package httpapi

import (
	"container/list"
	"time"
)

// attemptCache keeps attempts for their retries. When it is full, it evicts the oldest attempt of a
// user with at least the average weight, so that a busy user cannot evict the writes of others.
type shelf struct {
	order  list.List // of *attempt, oldest first
	byName map[digest][]shelved
	byUser map[uint32]*userShelf
	weight int
}

type userShelf struct {
	order  list.List // of *attempt, oldest first
	weight int
}

// cacheEntry is an attempt's position in the global order and in its user's order.
type shelved struct{ ofAll, ofUser *list.Element }

func (s *shelf) put(a *attempt, life time.Duration) {
	if s.byName == nil {
		s.byName, s.byUser = map[digest][]shelved{}, map[uint32]*userShelf{}
	}
	own := s.byUser[a.user]
	if own == nil {
		own = new(userShelf)
		s.byUser[a.user] = own
	}
	a.expires = time.Now().Add(life)
	s.byName[a.name] = append(s.byName[a.name], shelved{s.order.PushBack(a), own.order.PushBack(a)})
	s.weight += a.weight()
	own.weight += a.weight()
	s.trim()
	for s.weight > shelfWeightMax {
		s.take(s.aboveAverage().order.Front().Value.(*attempt).name)
	}
}

// aboveAverage returns the entries of a user with at least the average weight. The cache must not
// be empty.
func (s *shelf) aboveAverage() *userShelf {
	for _, u := range s.byUser {
		if u.weight >= s.weight/len(s.byUser) {
			return u
		}
	}
	panic("httpapi: the weights of a shelf do not add up")
}

// expire drops the expired attempts.
func (s *shelf) trim() {
	for s.order.Len() > 0 {
		oldest := s.order.Front().Value.(*attempt)
		if time.Now().Before(oldest.expires) {
			return
		}
		s.take(oldest.name)
	}
}

// take removes the oldest attempt of a name; nil if there is none.
func (s *shelf) take(name digest) *attempt {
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
