// Package sim runs whole clusters of galgo in one goroutine, in virtual time, from
// one seed: the same seed gives the same run, and the same trace hash, on every
// machine. docs/simulator.md says how to use it.
//
// The simulator replaces what production code gets from outside: the loops and lanes of
// engine.Loop, the disk (memdisk), the network between replicas (shard.Network) and the
// clock. Everything below backend.Backend is production code: engine, shards, cores, logs,
// superblock, snapshots, segments, machines. The broker and the real client have goroutines
// and are left out; a client of the simulator calls backend.Backend as the broker does, and waits,
// retries and gives up as the real client does.
//
// Start with run.go (a run from beginning to end) and plan.go (what a seed draws).
//
// The cluster:
//
//	world.go       virtual time and the queue of events
//	node.go        a node over all its lives: start, crash, stop
//	loop.go        loops and lanes without threads
//	tap.go         the disk as a node sees it, which may die at any call
//	network.go     frames between replicas
//	random.go      random numbers, one stream for each part of a run
//
// Faults:
//
//	nemesis.go     decides what fails, and when
//	dance.go       series of faults around one group that are known to be dangerous
//	ambush.go      crashes between two steps of one operation
//	echo.go        old answers that arrive again
//	spoil.go       states and batches that change in memory; check_spoil.go has their checks
//	rot.go         bits that flip in the files of a stopped node, or in a checkpoint from a peer
//	astray.go      writes that the disk lost or misplaced, bits that flip in segments in use
//	doubt.go       names of log files that are not durable
//
// Clients:
//
//	client.go      attempts, timeouts, retries, and which request comes next
//	work_*.go      the requests
//
// Checks:
//
//	checks.go      at each step: what replicas say against what they said before
//	check_*.go     reads, the disk, and the state at the end
//	model.go       what each group must hold, from what replicas apply
//	memory.go      what a topic with durability memory may lose
//	history.go     linearizability of the metadata
//
// Output:
//
//	trace.go       the hash and the list of events
//	text.go        messages and states in words
//	coverage.go    what a run has reached
package sim
