// Package vsr is the consensus core of galgo: Viewstamped Replication of one
// group on one replica as a pure state machine. It does no I/O, reads no clock,
// starts no goroutine and iterates no map, so its state follows from its inputs
// alone. docs/protocol.md explains the protocol and lists its rules.
//
// # The host
//
// A host (the shard in production, a script or the simulator in tests) owns a
// Core, feeds it inputs one at a time and after each batch of inputs takes
// Ready and performs it. Mend comes first: each of its writes must have ended before the
// log gets a later truncation. The rest follows in this order:
//
//  1. Truncate: drop the suffix above the op from the log, unless Fits reports that the log ends below it.
//     It must be durable before a Persist of this or a later Ready is.
//  2. Append: hand the prepares to the log in this order, behind the truncation.
//     When one is on stable storage, call AppendDone with its op and identity:
//     never earlier, and exactly once for each prepare of an Append, even if a
//     later Truncate has cut it.
//  3. Persist: make the state durable, then call StateDurable with the values
//     that were written, not with what the core holds by then. It may overtake
//     appends, which the core does not count before they are done.
//  4. Send: put the messages on the wire, in any order, or lose them. They are
//     allowed to leave: the core holds back what depends on a write that is not
//     durable yet.
//  5. Commit: apply the prepares in this order, each checked by identity against
//     the log, and call Applied after each or after the last. One without a
//     Prepare was in the log at the start, and is read from there.
//  6. Read: answer with Fetched what the log has, for another replica.
//  7. Transfer: do one step of serving or taking a checkpoint (see
//     TransferAction), after the writes that were handed out before. Install
//     replaces state and log in one durable step.
//
// The host calls Step only with messages that name its replica as their receiver.
// It bounds the bytes that it stores for an Offer: the core does not check the size.
//
// After a failed write the host retries or stops the process. It does not call
// AppendDone or StateDurable for that write, and the core goes on waiting. After a
// failed sync of the log it stops at once: a second sync proves nothing about what
// the first one lost.
//
// Recovered must describe exactly what is on the disk: what the host has applied, the headers of what it
// has not, and in State.Doubt what this replica may have acknowledged and lost. The
// host calls CheckpointDone when the log below an op may be freed, and LinkDown when
// the connection to a replica breaks. It calls Tick at a steady pace; a group of one
// needs no ticks. The host may skip as many ticks as Dozes says, and report them with
// Pass before the next input or question.
//
// # Files
//
// Start with core.go (state, inputs, what may leave) and normal.go (an op from its
// request to its application).
//
// What replicas exchange:
//
//	prepare.go     an entry of the log: header, seal, identity
//	message.go     the messages
//	frame.go       their bytes on the wire
//	sane.go        what no sane replica says; the host calls Check before Step
//	quorum.go      the sizes of the quorums
//
// A running view:
//
//	core.go        state, inputs, and the gate before sends
//	log.go         the part of the log that is not applied yet
//	normal.go      propose, append, acknowledge, commit
//	serve.go       whether the primary may answer requests
//	timers.go      heartbeats, repetitions, timeouts
//	doze.go        ticks that an idle group only counts
//
// From one view to the next:
//
//	viewchange.go  suspicion, leaving a view, votes
//	merge.go       the log of a new view, from its votes
//	startview.go   a view begins, at its primary and at its backups
//	stepdown.go    a primary that gives its place up
//	cause.go       why a view ended, for people
//
// A replica that was away:
//
//	probe.go       the question for the present view; restarts and replaced disks
//	rollcall.go    whether the view is still the latest, after a pause
//	repair.go      headers and bodies that are missing
//	holes.go       bodies that are damaged
//	transfer.go    checkpoints of other replicas
//	withhold.go    a state that differs from theirs
package vsr
