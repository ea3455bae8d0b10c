package schema

import (
	"fmt"
	"strconv"
	"strings"
)

// MoveStep says how far a change is that will give keys other partitions, or the topic its first ordered queue. The numbers are stored.
type MoveStep uint8

const (
	// NotMoving is the only step at which nodes pass on batches.
	NotMoving MoveStep = iota
	// MoveHolding lets the batches that are on their way arrive.
	MoveHolding
	// MoveFenced has the primaries refuse those that still come, so the jobs of the partitions are now all that there are.
	MoveFenced
)

// KeyMoves is the state of such changes in a topic.
type KeyMoves struct {
	Fences uint32 // how often it has reached MoveFenced
	Step   MoveStep
}

// At returns the state after a step.
func (m KeyMoves) At(step MoveStep) KeyMoves {
	if step == MoveFenced {
		m.Fences++
	}
	return KeyMoves{m.Fences, step}
}

// Placement returns the partition.SendRequest.Placement of a batch that is checked in this state.
func (m KeyMoves) Placement() uint32 { return m.Fences + 1 }

// KeyMoves returns the state of a topic.
func (o *TopicOptions) KeyMoves() (m KeyMoves) {
	fences, step, noted := strings.Cut(o.Configs.Get(noteKeyMoves), "/")
	if !noted {
		return m
	}
	n, _ := strconv.ParseUint(fences, 10, 32) // Only the server writes notes.
	at, _ := strconv.ParseUint(step, 10, 8)
	return KeyMoves{uint32(n), MoveStep(at)}
}

// WithKeyMoves returns the options with another state.
func (o TopicOptions) WithKeyMoves(m KeyMoves) TopicOptions {
	if m != o.KeyMoves() {
		o.Configs = o.Configs.with(noteKeyMoves, fmt.Sprintf("%d/%d", m.Fences, m.Step)).withRoom()
	}
	return o
}
