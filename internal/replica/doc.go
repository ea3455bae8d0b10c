// Package replica runs this node's replica of a consensus group.
//
// A [Group] connects a vsr.Core to the write-ahead log, the network and a [StateMachine]. It also transfers checkpoints
// to and from peers, fills holes in its log, and compares its state with that of the other replicas. The groups of one
// event loop share a [Host] and a [LogWriter], which commits their records together. The package knows nothing about
// what the ops mean. An idle group quiesces: the heartbeats of its host then stand for its own.
//
// A group is the only place where node ids become replica indexes; see package membership. Its methods, its frames and
// its log lines have node ids. Its core, and the parts that work on the messages of the core, have replica indexes.
//
// A group guarantees the following:
//
//   - An op counts towards the quorum only after the log has completed its append.
//   - A view is durable before any message reveals it.
//   - The state machine gets committed ops only, in order, each exactly once.
//   - A state that other replicas contradict is neither served nor offered as a checkpoint.
//
// The shard that drives a group recovers it with [ReplayLog], [NewGroup] and [Group.Start]. It then passes in
// proposals, frames and ticks, calls [Group.Turn] whenever the group has asked for it, and flushes the log writer.
package replica
