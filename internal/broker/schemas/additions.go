package schemas

import (
	"fmt"
	"iter"

	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/subjects"
)

const markFormat = "%d.%x"

// Mark returns the subjects.Mark of the table that the last call has read, as text.
func (c *Caller) Mark() string {
	m := c.Table().Mark()
	return fmt.Sprintf(markFormat, m.Op, m.Sum)
}

// AddedSince yields the versions that are newer than a Mark. It returns false if anything else has changed, or if that is no
// mark. It checks no permission.
func (c *Caller) AddedSince(mark string) (_ iter.Seq[*subjects.Version], ok bool) {
	var m subjects.Mark
	_, err := fmt.Sscanf(mark, markFormat, &m.Op, &m.Sum)
	return c.Table().AddedSince(m), err == nil && c.Table().HasOnlyGrownSince(m)
}

// MayReadAll reports whether the user may read every subject of the table that the last call has read, and any future one.
func (c *Caller) MayReadAll() bool {
	for s := range c.Table().SubjectsFrom(subjects.Name{}, subjects.WithDeleted) {
		if !c.mayRead(s.Name) {
			return false
		}
	}
	return c.MayReadSubject(policy.Wildcard)
}
