// Package client is the Go client of galgo. It sends and polls messages, stores offsets, and
// manages streams, topics, partitions, users and access tokens.
//
//	c, err := client.Dial(ctx, "127.0.0.1:8090", client.WithPassword("iggy", "iggy"))
//	...
//	defer c.Close()
//	w := client.NewWriter(c, client.WriterConfig{Topic: "shop.orders"})
//	err = w.Write(ctx, galgo.Record{Key: []byte("ada"), Value: []byte("2 apples")})
//
// [Writer] sends records with keys and headers, and [Reader] reads them, alone or in a consumer group. They are
// the place to start.
//
// A [Client] is one connection that any number of goroutines can share. Calls are pipelined: none
// waits for the responses to others. [Client.SendMessages] and [Client.Poll] work with messages as they are
// stored, in which a key is a reserved header.
//
// Metadata operations are the exception: only one request is in flight at a time. If the server
// supports it, queued operations that create, update or delete streams and topics, or create
// consumer groups, are batched into the next request. Each still has its own outcome.
//
// # Lost connections
//
// The client reconnects automatically, with the same client id, and handles the calls that have no
// response as follows:
//
//   - Reads are retried.
//   - Sends are retried, and are idempotent: a galgo server deduplicates them by request
//     number and checksum.
//   - Changes to streams, topics, partitions, users and tokens are retried if the server
//     still has the session. Otherwise a retry could apply the change twice, so the call
//     fails with [ErrSessionLost].
//   - A poll with auto-commit is not retried, because that would skip messages.
//
// A call is also retried after a retriable error from the server (codes 57 and 58). Retries stop
// when the call's context is done or the time set by [WithRetryBudget] has passed. A [Reader]
// then starts another call, until its context is done.
//
// # Unresponsive servers
//
// A server that is suspended, or whose machine is gone, does not close its connections. If a client
// with [WithAddresses] has waited 1 s without a byte, it pings the server on a second connection. If
// that gets no response for 1.5 s and another address accepts a login, the client moves there. So it
// stays with a server that is only slow, and when it has nowhere to go, until [WithAnswerTimeout].
//
// A node that is catching up takes writes, but refuses reads of the partitions that it lacks. Once it
// has refused reads for 2 s, in one call or several, the client goes to the next address that accepts
// a login. Descriptions of topics succeed at such a node, with [Topic.CatchingUp] set.
//
// # Routing
//
// In a cluster whose nodes lack partitions, a client that has used a topic for a second opens side connections to the
// primaries of its partitions. They take no session. Sends go there, and so do the polls of single consumers without
// auto-commit, and the fetches of a [Reader] without a group while it is behind. A call that fails there is retried on
// the main connection, and the client still reads its own writes. See [WithoutRouting].
//
// # Errors
//
// A call that fails returns an [*Error], which says whether the call took effect, and wraps the
// server's error, a [*galgo.Error]:
//
//	errors.Is(err, &galgo.Error{Code: galgo.CodeTopicIDNotFound})
//	code, ok := galgo.CodeOf(err)
package client
