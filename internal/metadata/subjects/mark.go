package subjects

import (
	"fmt"
	"hash/fnv"
	"iter"

	"galgo/internal/metadata/cow"
)

// Mark stands for a state of the table, so that a mirror can ask a later one what is new.
type Mark struct {
	Op  uint64
	Sum uint64 // see sumUpTo
}

// Mark returns that of this view.
func (v *View) Mark() Mark { return Mark{v.changedOp, v.sumUpTo(v.changedOp)} }

// HasOnlyGrownSince reports whether all that a marked view had is still the same. New versions, the settings of new subjects,
// reserved ids and the mode Import do not count.
func (v *View) HasOnlyGrownSince(m Mark) bool {
	return m.Op <= v.changedOp && v.sumUpTo(m.Op) == m.Sum
}

// AddedSince yields the versions that a marked view did not have, by subject and number.
func (v *View) AddedSince(m Mark) iter.Seq[*Version] {
	return func(yield func(*Version) bool) {
		for s := range cow.From(v.subjects, "") {
			if s.changedOp <= m.Op {
				continue
			}
			for version := range v.Versions(s.Name, 0, WithDeleted) {
				if version.createdOp > m.Op && !yield(version) {
					return
				}
			}
		}
	}
}

// sumUpTo covers the versions that were created up to an op, and their settings. Counting the versions is enough, because each can
// only be deleted, and then removed. The floor tells apart a restored cluster, whose ops have the same numbers again.
func (v *View) sumUpTo(op uint64) uint64 {
	sum, live, deleted := fnv.New64a(), 0, 0
	for s := range cow.From(v.subjects, "") {
		l, d := v.countUpTo(s, op)
		live, deleted = live+l, deleted+d
	}
	fmt.Fprintln(sum, v.floor, live, deleted)
	for c := range v.AllConfigured() {
		settings := c.Settings
		if settings.Mode == Import { // A mirror sets it for each version that it adds.
			settings.Mode = 0
		}
		if settings != (Settings{}) && (c.Name.Subject == "" || v.hadSubject(c.Name, op)) {
			fmt.Fprintln(sum, c.Name.key(), settings)
		}
	}
	return sum.Sum64()
}

func (v *View) hadSubject(n Name, op uint64) bool {
	s, exists := cow.Get(v.subjects, n.key())
	if !exists {
		return false
	}
	live, deleted := v.countUpTo(s, op)
	return live+deleted > 0
}

func (v *View) countUpTo(s *Subject, op uint64) (live, deleted int) {
	if s.changedOp <= op {
		return s.Live, s.Deleted
	}
	for version := range v.Versions(s.Name, 0, WithDeleted) {
		switch {
		case version.createdOp > op:
		case version.Deleted:
			deleted++
		default:
			live++
		}
	}
	return live, deleted
}
