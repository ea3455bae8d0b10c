package schemas

import (
	"slices"

	"galgo/internal/metadata/subjects"
)

// Delete deletes a version, which may be subjects.Latest, or with the number 0 all of a subject. It returns their numbers.
func (c *Caller) Delete(n subjects.Name, number uint32, permanent bool) (numbers []uint32, _ error) {
	if err := n.CheckSubject(); err != nil {
		return nil, err
	}
	left := subjects.OnlyLive
	if permanent {
		left = subjects.OnlyDeleted
	}
	for more := true; more; {
		deleted, err := c.deleteInOneOp(n, number, permanent)
		numbers = append(deleted, numbers...)
		if more = len(deleted) == subjects.DeletedPerOp; more {
			err = c.Refresh()
			_, none := c.Table().Subject(n, left)
			more = none == nil
		}
		if err != nil && len(numbers) > 0 { // Any other code would say that nothing was done.
			err = subjects.Errorf(subjects.OutcomeUnknown, "the newest %d versions of subject %q are deleted, but for the others: %v", len(numbers), n, err)
		}
		if err != nil {
			return nil, err
		}
	}
	return numbers, nil
}

func (c *Caller) deleteInOneOp(n subjects.Name, number uint32, permanent bool) (numbers []uint32, _ error) {
	var d *subjects.Deletion
	var selected []*subjects.Version
	_, err := c.change(func(inDoubt bool) (_ subjects.Change, err error) {
		if inDoubt { // Only the same deletion is repeated. A new one could take another version, or one that was registered since.
			if !slices.ContainsFunc(selected, func(v *subjects.Version) bool { return c.survives(v, permanent) }) {
				return nil, nil
			}
			return d, c.authorize(d)
		}
		d = &subjects.Deletion{Name: n, Seen: c.view.Op(), Version: number, Permanent: permanent}
		if err := c.authorize(d); err != nil {
			return nil, err
		}
		if live, err := c.Table().Version(n, number, subjects.OnlyLive); err == nil && !permanent {
			d.Version = live.Number
		}
		if selected, err = d.Selected(c.Table()); err == nil && number != 0 {
			d.Version = selected[0].Number // The audit record shall name it.
		} else if len(selected) == subjects.DeletedPerOp {
			err = d.CheckWhole(c.Table())
		}
		return d, err
	})
	if err != nil {
		return nil, err
	}
	for _, v := range selected {
		numbers = append(numbers, v.Number)
	}
	return numbers, nil
}

// survives reports whether a deletion has yet to take a version of an earlier view.
func (c *Caller) survives(v *subjects.Version, permanent bool) bool {
	now, err := c.Table().Version(v.Name, v.Number, subjects.WithDeleted)
	return err == nil && now.CreatedAt == v.CreatedAt && (permanent || !now.Deleted)
}

// Configure changes the own settings of a subject or a context, and returns the former ones. edit may be called several times.
// force allows the mode IMPORT where there are versions.
func (c *Caller) Configure(n subjects.Name, force bool, edit func(*subjects.Settings)) (former subjects.Settings, _ error) {
	if err := n.Check(); err != nil {
		return former, err
	}
	var change *subjects.Configuration
	_, err := c.change(func(inDoubt bool) (subjects.Change, error) {
		now := c.Table().OwnSettings(n)
		if !inDoubt { // Otherwise the same change is repeated, which cannot undo a later one.
			change = &subjects.Configuration{Name: n, From: now, To: now, Force: force}
			edit(&change.To)
		}
		if err := c.authorize(change); err != nil || now == change.To {
			return nil, err
		}
		return change, nil
	})
	if err != nil {
		return former, err
	}
	return change.From, nil
}

// ReserveIDs makes a context give only higher ids than one.
func (c *Caller) ReserveIDs(context subjects.Name, last uint32) error {
	if err := context.Check(); err != nil {
		return err
	}
	change := &subjects.Reservation{Context: context, LastID: last}
	_, err := c.change(func(bool) (subjects.Change, error) { return change, c.authorize(change) })
	return err
}
