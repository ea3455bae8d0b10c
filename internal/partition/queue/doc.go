// Package queue is the part of a partition's state machine that follows its queues: which messages each has yet to finish,
// who has leased them, and how often.
//
// The package knows offsets, and no contents. A node reads new messages, and proposes a [Scan] that says which offsets exist and
// when they are due. From then on a message is in exactly one [State] until it is finished, and a finished one takes no room.
//
// Every change is an [Op] in the partition's log. The package reads no clock: the primary writes the [Time] into each op.
// docs/internals/decisions/0050-queues.md has the rules and the reasons.
package queue
