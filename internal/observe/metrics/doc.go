// Package metrics exports the metrics of a node to Prometheus. Each scrape reads statistics that
// the node keeps anyway; only disk syncs are timed for this package.
//
// A component that does not respond in time is omitted from the scrape, so metrics stay available
// while a disk or a shard hangs. The names, types and labels of metrics never change.
// docs/reference/metrics.md lists them.
package metrics
