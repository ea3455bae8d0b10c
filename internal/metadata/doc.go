// Package metadata is the machine of the metadata group: streams, topics,
// partitions, consumer groups, users, access tokens and the table of client sessions, as a
// function of the group's log and of nothing else.
//
// # Contract with the host
//
//  1. [Machine.Apply] takes the committed operations in log order, each once. Its
//     result depends on the inputs alone: no clock, no randomness, no iteration
//     order of a Go map. Two machines fed the same inputs have equal bytes.
//  2. A business rejection (name taken, stream unknown, no permission) is a result:
//     it changes nothing but the session's watermark, and a retry gets the same
//     answer. A committed body that does not decode is corruption, and Apply
//     panics with the op: [Admit] refuses such a body before it enters the log.
//  3. A request of a client runs only if its session is the one in the client
//     table and its number is above the watermark. Apply checks this itself, so a
//     request that was proposed twice runs once whatever the proposer knew.
//  4. [Machine.View] is O(1) and immutable: any number of goroutines may read it
//     while the machine goes on. Reads of clients, Admit and the encoding of a snapshot
//     all work on a View.
//  5. [View.EncodeState] and [View.EncodeClients] are sorted and hold nothing that differs
//     between nodes. What [Decode] makes of them encodes to the same bytes.
//
// Values inside the maps (*Stream, *Topic, ...) are never changed once they are
// in: an update puts a new value in place of the old one.
//
// # Files
//
// Start with [Machine.Apply] in machine.go; entities.go says what the state holds.
//
//	machine.go                     Apply: input, output, dispatch to the handlers
//	admit.go                       turns a client's request into what enters the log, or refuses it
//	streams.go topics.go           handlers of requests, by what they change
//	partitions.go truncate.go
//	users.go tokens.go
//	groups.go members.go           consumer groups: made and deleted; joined and left;
//	assign.go                      which member has which partition
//	kafka_group*.go                groups of Kafka clients, and their offsets
//	sessions.go clients.go         logins and logouts; the client table, which runs each request once
//	departure.go                   sessions whose node is gone
//	bundle.go                      several changes in one request
//	permissions.go                 who may do what
//	credentials.go newtopic.go     bodies that differ in the log from what the client sent
//	memberbodies.go
//	internalops.go                 operations that galgo proposes itself
//	level.go                       the level and the id of the cluster
//	state.go entities.go           the state: its maps, what is in them, finding things,
//	lookup.go table.go cow.go      the size in a snapshot, maps with an O(1) copy
//	limits.go                      every bound
//	view.go replies.go             reading the state; what clients are told of it
//	byname.go                      reading it in the order of names
//	encode.go decode.go            snapshots
//	memberstate.go reader.go
package metadata
