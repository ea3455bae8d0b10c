package node

import (
	"io"
	"testing"

	"galgo/internal/engine"
)

// busyDriver has a checkpoint of op 1 under way, and has applied op 2 since.
type busyDriver struct {
	engine.Driver
	covered int
	err     error
}

func (d *busyDriver) Checkpoint(done func(error)) {
	d.covered++
	done(d.err)
}

func TestLastCheckpointFollowsOneUnderWay(t *testing.T) {
	for _, c := range []struct {
		err     error
		covered int
	}{{nil, 2}, {io.ErrShortWrite, 1}} {
		d := &busyDriver{err: c.err}
		var told []error
		lastCheckpoint(d, func(err error) { told = append(told, err) })
		if len(told) != 1 || (told[0] == nil) != (c.err == nil) || d.covered != c.covered {
			t.Errorf("told %v with op %d covered; want %v and %d", told, d.covered, c.err, c.covered)
		}
	}
}
