// Package httpapi is the HTTP server above the broker. It provides what all routes share:
// authentication, origin checks, memory limits, JSON errors and streaming responses. Its
// subpackages define the routes, and add them with [Server.Handle].
//
// A write that goes through [Request.Change], [Request.Send], [Request.Poll] or [Request.RunOnce]
// is deduplicated when the client retries it. An error response never says that nothing was done if
// a try may have taken effect.
//
// [Serve] is a separate, unauthenticated server for the health probes and metrics at admin.address.
package httpapi
