// Package broker implements what clients can request from a node, independently of their protocol: sessions,
// permissions, changes of the metadata, producing and queries. The protocols only translate between their wire formats
// and this package, and the package reaches the node only through a backend.Backend.
//
// A protocol creates a [Conn] for each connection, and calls [Conn.Begin] before each request and [Conn.Done] after it.
// Authentication, reads and consumer groups are packages of their own, reached through [Conn.Auth], [Conn.Fetcher] and
// [Conn.Consumer].
//
// Two codes are retriable. CodeTransientNotAccepted promises that the request had no effect; a node whose metadata may be
// out of date returns it, too, instead of "not found". CodeTransientNotCommitted means that the outcome is unknown.
//
// Time, waiting and concurrency come from Options.Clock, so the simulator can run the broker.
package broker
