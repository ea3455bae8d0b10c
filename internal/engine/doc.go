// Package engine is the storage and consensus half of a node: its shards, with the
// consensus groups that they drive, and the answers to the client edge. It opens no socket
// and starts no goroutine. A server gives it loops that run on goroutines; tests and the
// simulator give it loops that run everything inline, in virtual time.
//
// Start with [Engine] in engine.go, then [Open]. The files:
//
//   - engine.go: requests of clients, messages of other replicas, and the partition groups
//     that are made and removed as the metadata says
//   - open.go: options, formatting, recovery, closing
//   - forward.go: who leads a group, and whether the state here is current
//   - members.go: polls and offsets of members, and partitions that move between them
//   - retention.go: removing old segments, by age, by size or on request
//   - status.go, stepdown.go: the state of the groups, and giving up leadership
//
// In the tests world_test.go runs one node in virtual time, cluster_test.go runs several,
// and script_test.go holds the script that the tests of crashes and faults repeat.
package engine
