// Package v1 is galgo's own HTTP API, below /v1. openapi.json is its contract: routes, parameters and members may be added,
// and never renamed or removed. The document also decides which parameters a route takes.
//
//	routes.go     the routes; request.go reads parameters and bodies
//	catalog.go    streams and topics; groups.go has consumer groups, pages.go what their lists share
//	send.go       sends; decode.go reads messages from JSON
//	read.go       reads and searches; filter.go selects, cursor.go resumes, encode.go writes messages as JSON
//	portable.go   JSON that is valid, and that parsers refuse or change
//	values.go     typed values of headers as text, both ways
//	events.go     messages as server-sent events; changes.go tells that something changed; pulse.go wakes both
//	server.go     the caller, the cluster, the settings; overview.go says whether all is well
package v1
