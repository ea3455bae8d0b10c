// Package metadata is the replicated state machine of the metadata group. It holds the streams,
// topics, partitions, consumer groups, users, access tokens, client sessions, nodes and the members of
// consensus groups, as a pure function of the group's log.
//
// # Contract with the host
//
//  1. [Machine.Apply] takes each committed operation once, in log order. It is deterministic: it uses
//     no clock, no randomness and no iteration order of a Go map. Two state machines with the same
//     inputs encode to the same bytes.
//  2. A rejection (name taken, unknown stream, no permission) is an ordinary result: it changes only
//     the session, and a retry gets the same reply. A committed body that does not decode is
//     corruption, and Apply panics. [Admit] keeps such bodies out of the log.
//  3. A client's request runs only if its session is current and its request number is above the
//     session's watermark. Apply checks this itself, so a request that was proposed twice runs once.
//  4. [Machine.View] returns an immutable copy in O(1), which any number of goroutines may read while
//     the state machine continues. Client reads, Admit and snapshots all use a View.
//  5. [View.EncodeState] and [View.EncodeClients] are sorted and contain nothing node-specific. The
//     result of [Decode] encodes to the same bytes.
//
// # Structure
//
// The state consists of tables, each of which maintains its own indexes. Rules that span several tables belong to the state,
// and each operation has a handler on [Machine]. Stored values (*Stream, *Topic, ...) are immutable: an update replaces the value.
//
// Users, sessions, the catalog of topics and the consumer groups change together, and so share this package. A feature has a
// package of its own, as txn, policy and topology do. That package declares
//
//   - View, with unexported maps and the lookups, which [View] embeds;
//   - Table, which adds New, Clone, the changes, and Size, AppendSection and DecodeSection for snapshots;
//   - the bodies of its ops, encoded with package stored;
//   - an interface for what it needs from other tables, such as [txn.Env].
//
// It is connected here by a field of state (see newState, state.copied and state.size), a row in sections, a field of View, and
// a case in Machine.Apply or, for a request of a session, in Admit and Machine.handler.
//
// Replicas of different releases must compute the same state, so the effect of an operation never
// changes within a level; see [schema.Level].
package metadata
