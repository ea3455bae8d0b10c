// Package metrics shows a node to Prometheus. It reads at each scrape what the parts of the node count anyway; only syncs are
// timed for it.
//
//   - families.go: all names, which never change; docs/monitoring.md lists them
//   - metrics.go, source.go: a scrape, which leaves out the parts that do not answer
//   - requests.go, topics.go, shards.go, disk.go, process.go: the parts
//   - http.go: the two listeners, and who sees the names of topics
package metrics
