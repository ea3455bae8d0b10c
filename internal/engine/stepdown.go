package engine

import (
	"errors"
	"slices"

	"galgo/internal/backend"
	"galgo/internal/shard/data"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// StepDown implements backend.Backend.
func (e *Engine) StepDown(req backend.StepDown, done func([]backend.SteppedDown)) {
	found := make([][]backend.SteppedDown, 1+len(e.data))
	finish := countdown(len(found), func() { done(slices.Concat(found...)) })
	e.onEachLoop(func(i int) {
		found[i] = e.stepDown(i, req)
		finish()
	}, finish)
}

// stepDown gives up the primary role in the requested groups of one shard.
func (e *Engine) stepDown(loop int, req backend.StepDown) (found []backend.SteppedDown) {
	if loop == 0 {
		if req.All && e.meta.Status().Primary || !req.All && vsr.GroupID(req.Group) == vsr.MetadataGroup {
			to, err := e.meta.StepDown()
			found = append(found, steppedDown(vsr.MetadataGroup, to, err))
		}
		return found
	}
	d := e.data[loop-1]
	ids := []vsr.GroupID{vsr.GroupID(req.Group)}
	switch {
	case req.All:
		ids = d.Led()
	case ids[0] == vsr.MetadataGroup || e.shardOf(req.Group) != loop-1:
		return nil
	}
	for _, id := range ids {
		to, err := d.StepDown(id)
		found = append(found, steppedDown(id, to, err))
	}
	return found
}

func steppedDown(id vsr.GroupID, to membership.NodeID, err error) backend.SteppedDown {
	s := backend.SteppedDown{Group: uint64(id), Successor: to}
	switch {
	case err == nil:
	case errors.Is(err, vsr.ErrNoSuccessor):
		s.Outcome = backend.StepDownNoSuccessor
	case errors.Is(err, data.ErrNoGroup):
		s.Outcome = backend.StepDownUnknown
	default:
		s.Outcome = backend.StepDownNotPrimary
	}
	return s
}
