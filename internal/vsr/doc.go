// Package vsr implements Viewstamped Replication for one group on one replica, as a pure state
// machine. It does no I/O, reads no clock, starts no goroutine and iterates over no map, so its state
// is a function of its inputs. docs/internals/consensus.md explains the protocol, numbers its rules and maps
// its terms to those of Raft.
//
// # Terms
//
// A view is Raft's term, the primary is the leader, an op is a log index, and a prepare is a log entry.
// A prepare is named by its identity: the hash of its header, which covers the body and the identity of
// the previous op. An identity therefore authenticates the whole log below it, and a replica can
// accept a prepare from any peer. log_view is the latest view whose initial log this replica has
// stored completely. A vote is a do_view_change message. The boot number counts the starts of a
// replica's process.
//
// # Epochs
//
// The members of a group are fixed within an epoch, and views are compared only there; a Term orders
// those of all epochs. An op, the reconfiguration, ends an epoch and names the members of the next, so
// no replica ever counts two quorums. A replica that is no member, or has missed the end of its epoch,
// is a learner: it copies committed ops, and neither votes nor acknowledges. The messages that the host
// sees are addressed to nodes, and the core translates those to replica indexes.
//
// # The host
//
// The host (a shard in production, a script or the simulator in tests) owns a Core. It feeds the Core
// one input at a time, and after each batch of inputs it takes a Ready and performs it. Ready.Repair
// comes first: each of those writes must finish before the log gets a later truncation. The rest
// follows in this order:
//
//  1. Truncate: drop the log above the op, unless Fits reports that the log already ends below it.
//     The truncation must be durable before the Persist of this or any later Ready is.
//  2. Append: write the prepares to the log in order, after the truncation. Call AppendDone when
//     a prepare is durable: never earlier, and exactly once for each, even if a later Truncate
//     has dropped it.
//  3. Persist: make the state durable, together with Membership. Then call StateDurable with the
//     values that were written, which may be older than the core's current ones. Persist may
//     overtake appends, because the core does not count an append before AppendDone.
//  4. Send: send the messages. They may be reordered or lost, and need not wait for the writes
//     above: the core holds back every message that depends on a write that is not durable yet.
//  5. Commit: apply the prepares in order, and call Applied after each or after the last. An entry
//     without a Prepare was already in the log at startup: read it from there and check its identity.
//     After a reconfiguration, call Reconfigured before Applied.
//  6. Read: read from the log for another replica, and pass the result to Fetched. Load: read an
//     oversize op that is to be applied next, and pass it to Loaded.
//  7. Transfer: do one step of sending or receiving a checkpoint (see TransferAction), after the
//     writes of earlier Readys. TransferInstall replaces state and log in one durable step. Call
//     Reconfigured with the membership of the checkpoint before TransferDone.
//
// The host calls Check on every message before it uses it, and calls Step only with messages
// addressed to this replica. It must limit the bytes that it stores for an Offer, because the core
// does not check the size.
//
// After a failed write the host retries or stops the process. It does not call AppendDone or
// StateDurable for that write, so the core keeps waiting. After a failed fsync of the log it must
// stop at once: a second fsync can succeed although the data of the first was lost.
//
// Recovered must describe the disk exactly: what the host has applied, the headers of the ops that it
// has not applied, and in State.Doubt the ops that this replica may have acknowledged and lost. The
// host calls CheckpointDone when the log up to an op may be freed, and LinkDown when the connection
// to a replica breaks. It calls Tick at a steady rate; a single member needs ticks only if it has
// learners. It may defer up to IdleTicks ticks, and must then pass them to Advance before the next
// input or query. It may replace the heartbeats of an idle group by its own; see SetQuiesced. It tells
// the core with NoteMetadata which other nodes may have a replica.
//
// To read the code, start with Core and follow an op from Propose to Applied. For a change of
// members, follow Reconfigure to enterEpoch in epoch.go. learner.go has the learners, sources.go the
// nodes that a replica fetches from, and membership.go the encodings.
package vsr
