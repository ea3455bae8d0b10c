// Package sim is a deterministic simulator. It runs whole clusters of galgo in virtual time,
// injects faults, and checks invariants after each event. The same seed gives the same run, and the
// same trace hash, on every machine. [Run] is the entry point, and docs/internals/simulator.md explains how
// to use it.
//
// # What runs
//
// Everything below the protocols is production code: the broker with its sessions, fetches and
// consumer groups, the router, the engine, the shards, consensus and storage. The simulator
// replaces their environment: event loops and I/O queues (engine.Loop), the disk (memdisk), the
// network (replica.Network and router.Peers), and time (clock.Clock). The goroutines of the broker
// and the router run as coroutines, one at a time, in an order that follows from the seed.
//
// A node starts the jobs of services.Parts, as a server does. The simulator also runs Kafka's handlers for
// the members of groups. It does not run the rest of the protocols, package peer, the Go client, password hashing or the
// periodic jobs of package node. A protocol for groups of one member stands in for Kafka's
// rebalance protocol.
//
// # A run
//
// The seed determines a plan: the size and level of the cluster, its settings, its features, the
// workload and a subset of the faults. Three kinds of clients produce the workload:
//
//   - Clients that call the engine directly, so that the checks know the exact op behind each
//     response. They use the broker only for consumer groups.
//   - Idempotent producers that follow Kafka's rules for sequence numbers.
//   - Applications that use only the broker, on any node, as a protocol does.
//
// Meanwhile the nemesis crashes and pauses nodes, fails and corrupts disks, and drops, delays and
// duplicates messages. Some faults are targeted: scenarios chain faults around one group, and crash
// points stop a node between two steps of one operation.
//
// A model learns each op from the first replica that applies it, and all other replicas and all
// responses must agree with it. After a number of steps all faults end. The cluster must then
// converge: all requests complete, all replicas have equal logs and segments, and the history of
// metadata operations is linearizable.
//
// # Determinism
//
// All randomness comes from streams derived from the seed, one for each part of the simulation.
// Code that runs here must not read the real clock, start its own goroutines, or depend on the
// iteration order of a map. A loop over a map has a comment that starts with "order-free" and says
// why the order does not matter.
package sim
