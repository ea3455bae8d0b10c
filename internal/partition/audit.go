package partition

import (
	"fmt"
	"reflect"
	"slices"

	"galgo"
)

// This file serves package verify, which compares the partitions of stopped nodes.

// Difference describes the first difference between two states. It returns "" if they are equal.
func (c *Checkpoint) Difference(o *Checkpoint) string {
	switch {
	case c.Generation != o.Generation:
		return fmt.Sprintf("purges: generation %d and %d", c.Generation, o.Generation)
	case c.Low != o.Low || c.Next != o.Next:
		return fmt.Sprintf("messages: offsets %d to %d and %d to %d", c.Low, c.Next, o.Low, o.Next)
	case c.deleted != o.deleted:
		return fmt.Sprintf("deleted records: %d and %d", c.deleted, o.deleted)
	case !slices.Equal(c.Segments, o.Segments) || c.Replacement != o.Replacement || c.ReplacedLast != o.ReplacedLast:
		return "the bounds of segments"
	case !reflect.DeepEqual(c.cleaned, o.cleaned):
		return "the progress of compaction"
	case c.imports != o.imports:
		return "the progress of the restore"
	case c.history != o.history:
		return "gaps, or the source of the mirror"
	case !reflect.DeepEqual(c.transactions, o.transactions):
		return "open or aborted transactions"
	case !slices.Equal(c.queues, o.queues):
		return "queues"
	case !slices.Equal(c.consumers, o.consumers):
		return "stored offsets"
	case !slices.Equal(c.ownerEpochs, o.ownerEpochs):
		return "owner epochs of consumer groups"
	case string(c.Append(nil)) != string(o.Append(nil)):
		return "producers"
	}
	return ""
}

// DuplicateChecker checks that a partition has stored no idempotent batch twice. It keeps the same
// producer table as the machine.
type DuplicateChecker struct{ table producers }

// DuplicateChecker returns a checker that starts with the producers of a checkpoint, or with none
// if c is nil.
func (m *Machine) DuplicateChecker(c *Checkpoint) *DuplicateChecker {
	s := &DuplicateChecker{newProducers(m.producers.limit, m.producers.ring)}
	if c != nil {
		s.table.load(c.producers)
	}
	return s
}

// Sent adds the next idempotent batch of the partition. It returns an error if the primary should
// have refused the batch, as a duplicate or as too old to be checked.
func (s *DuplicateChecker) Sent(op uint64, client galgo.ClientID, number, base uint64) error {
	verdict, first := s.table.check(s.table.find(client), client, number)
	s.table.record(op, client, number, base)
	switch verdict {
	case Duplicate:
		return fmt.Errorf("op %d stores request %d of client %v at offset %d, but it is at offset %d already; deduplication has failed, which is a bug in galgo", op, number, client, base, first)
	case TooOld:
		return fmt.Errorf("op %d stores request %d of client %v at offset %d, but the primary should have refused it as too old to be checked for a duplicate; the batch may be stored twice, which is a bug in galgo", op, number, client, base)
	}
	return nil
}

// Purged forgets all batches, as a purge does.
func (s *DuplicateChecker) Purged() { s.table.clear() }
