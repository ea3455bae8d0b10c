// Package httpapi is HTTP as a protocol above the broker. It has what all routes share. The packages below it have the routes,
// and add them with [Server.Handle].
//
//	server.go    the listener, its bounds, CORS
//	routes.go    from a request to its route, and from the route's result to the answer
//	request.go   what a route gets; body.go reads bodies, body_growth.go counts what they become, answer.go writes answers
//	feed.go      answers without an end, which cost little while they are idle
//	errors.go    refusals as JSON: the thing, the code, the next step
//	auth.go      who asks; tokens.go signs and checks own tokens, issuers.go checks those of others,
//	             issuer_users.go keeps them from a later user with the same id
//	origins.go   which web pages may use the server, for all listeners that a browser can reach
//	attempts.go  recognises a write that comes again; send.go, change.go, poll.go and remember.go run such writes once
//	health.go    the probes at admin.address, a listener without users
package httpapi
