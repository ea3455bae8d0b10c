// Package node puts one server together: the data directory, the engine with its loops, the
// client edge and the listeners. It decides in which order they start and stop.
//
// Start with [Run] in node.go. The files:
//
//   - node.go, stop.go: start, serving, stop, and its time limit
//   - certificates.go: TLS between nodes, and the periodic check of all certificates
//   - open.go: data directory, recovery, the client edge
//   - cluster.go, roster.go: how the node begins among others, and what clients are told of them
//   - bootstrap.go: the root user and the replicated settings
//   - listen.go, keys.go, files.go: listeners, encryption keys, limits on open files
//   - loop.go, queue.go: the goroutines that own the shards
//   - handover.go, tokens.go, every.go: periodic jobs
//   - health.go, metrics.go, diagnostics.go, host.go, cpu.go: what the node tells of itself
package node
