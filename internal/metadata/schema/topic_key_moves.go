package schema

import (
	"fmt"
	"strconv"
	"strings"
)

// KeyMove is a kind of change that gives keys other partitions. A greater one includes the lesser. The numbers are stored.
type KeyMove uint8

const (
	NoKeyMove KeyMove = iota
	// MoveByHash is a change of the hash. It harms the jobs that the new hash would put elsewhere.
	MoveByHash
	// MoveByPartitions is a change of the number of partitions. It may harm any job.
	MoveByPartitions
)

// KeyMoves records the changes that have moved the keys of a topic while it had an ordered queue.
type KeyMoves struct {
	Count uint32
	// Open is the latest move, until a node has seen that it harms no unfinished job.
	Open KeyMove
}

// KeyMoves returns the record of a topic.
func (o *TopicOptions) KeyMoves() (m KeyMoves) {
	count, open, noted := strings.Cut(o.Configs.Get(noteKeyMoves), "/")
	if !noted {
		return m
	}
	n, _ := strconv.ParseUint(count, 10, 32) // Only the server writes notes.
	kind, _ := strconv.ParseUint(open, 10, 8)
	return KeyMoves{uint32(n), KeyMove(kind)}
}

// WithKeyMoves returns the options with another record.
func (o TopicOptions) WithKeyMoves(m KeyMoves) TopicOptions {
	o.Configs = o.Configs.with(noteKeyMoves, fmt.Sprintf("%d/%d", m.Count, m.Open)).withRoom()
	return o
}

// WithoutOpenMove returns the options with the latest move ended.
func (o TopicOptions) WithoutOpenMove() TopicOptions {
	m := o.KeyMoves()
	if m.Open == NoKeyMove {
		return o
	}
	return o.WithKeyMoves(KeyMoves{Count: m.Count})
}
