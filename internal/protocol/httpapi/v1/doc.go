// Package v1 is galgo's own HTTP API, below /v1: streams, topics and consumer groups, sending,
// reading and searching messages, server-sent events, and the state of the cluster.
//
// openapi.json is its contract: routes, parameters and members may be added, but never renamed or
// removed. The server also reads that document to decide which query parameters a route accepts.
package v1
