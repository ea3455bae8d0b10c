// Package shard holds what the two kinds of shard have in common.
//
// A shard is a set of consensus groups with one write-ahead log and one event loop. Package meta drives the shard of
// the metadata group, which has a log of its own so that it never waits behind bulk data. Package data drives the
// shards of the partition groups. Both build on package replica, and package datadir prepares their directory.
//
// A shard has no goroutine. Its owner calls its methods one at a time, and they neither block nor do I/O: disk work
// goes to a sched.Executor. The node supplies goroutines for that, while tests and the simulator run the same code
// inline and deterministically.
package shard
