package data

import (
	"slices"

	"galgo/internal/vsr"
)

// tickSchedule says at which tick each group of a shard is looked at next. Most of
// thousands of groups have nothing to do most of the time: a tick reads this table alone,
// and no memory of a group that sleeps, which is in no cache by then.
type tickSchedule struct {
	ids []vsr.GroupID // ascending
	due []uint64      // the tick at which the group at the same index is looked at; 0: each
}

// index is where a group is in the order of their numbers, or would be.
func (s *tickSchedule) index(id vsr.GroupID) int {
	at, _ := slices.BinarySearch(s.ids, id)
	return at
}

// insert adds a group that is looked at with each tick, and returns its index.
func (s *tickSchedule) insert(id vsr.GroupID) int {
	at := s.index(id)
	s.ids, s.due = slices.Insert(s.ids, at, id), slices.Insert(s.due, at, 0)
	return at
}

// delete removes a group, and returns the index that it had.
func (s *tickSchedule) delete(id vsr.GroupID) int {
	at := s.index(id)
	s.ids, s.due = slices.Delete(s.ids, at, at+1), slices.Delete(s.due, at, at+1)
	return at
}

// sleep leaves a group alone for as many ticks as its core needs none, unless something
// wakes it before. A group with input or with readers that wait stays awake.
func (d *Shard) sleep(g *dataGroup) {
	until := g.group.SleepUntil()
	if until == 0 || g.gone || g.active || len(g.readers) > 0 {
		return
	}
	g.sleeps = true
	d.schedule.due[d.schedule.index(g.spec.ID)] = until
}

// wake has a group looked at with each tick.
func (d *Shard) wake(g *dataGroup) {
	if g.sleeps {
		g.sleeps = false
		d.schedule.due[d.schedule.index(g.spec.ID)] = 0
	}
}
