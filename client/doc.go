// Package client is the Go client of galgo. It sends and polls messages, stores
// offsets, and manages streams, topics, partitions, users and access tokens.
//
//	c, err := client.Dial(ctx, "127.0.0.1:8090", client.WithPassword("iggy", "iggy"))
//	...
//	defer c.Close()
//	placed, err := c.SendMessages(ctx, stream, topic, galgo.Balanced(), messages)
//
// A [Client] is one connection that any number of goroutines can use at the same time:
// a call does not wait for the answers to others. [Producer] gathers messages into
// batches, [Consumer] reads one partition, [GroupConsumer] shares a topic with others.
//
// Changes of the metadata go out one request at a time. Creations, updates and deletions of
// streams and topics, and creations of consumer groups, share the next request if they have to
// wait and the server is a galgo that takes that. Each still has its own outcome.
//
// # Lost connections
//
// The client connects again by itself, under the same client id, and sends the calls
// that have no answer again:
//
//   - Reads are repeated.
//   - Sends are repeated. Each has a number and a checksum, by which a galgo server
//     recognises it and stores it only once.
//   - Changes of streams, topics, partitions, users and tokens are repeated if the
//     server still has the session. If not, the call ends with [ErrSessionLost], as it
//     might be done twice.
//   - A poll that commits is not repeated, as that would skip messages.
//
// A call is also repeated if the server asks for that (codes 57 and 58). It ends with
// the context of the call, or when the time of [WithRetryBudget] is over. A [Consumer] and a
// [GroupConsumer] then try again, until their context ends.
//
// # Errors
//
// A call that fails returns an [*Error]. It tells whether the call took effect, and
// wraps the server's refusal, a [*galgo.Error]:
//
//	errors.Is(err, &galgo.Error{Code: galgo.CodeTopicIDNotFound})
//	code, ok := galgo.CodeOf(err)
//
// # Files
//
// Start reading at Client.do in do.go, which runs a call. A Producer calls its two halves, begin and
// finish.
//
//   - the life of a call: client.go makes it, do.go runs it to its end, call.go has the
//     rules for repeating it, pending.go the calls without an answer, errors.go what it
//     can end with; bundle.go joins changes of the metadata that wait;
//   - the connection: options.go, link.go (one connection), run.go (the next one);
//   - messages: send.go, partitions.go (which partition), window.go (numbers of sends),
//     producer.go; poll.go, consumer.go, group_consumer.go, commit.go (when offsets are
//     stored), offsets.go;
//   - everything else that a server can be asked: query.go, streams.go, topics.go,
//     groups.go, users.go, tokens.go, system.go, cluster.go; convert.go converts
//     the types of internal/protocol/iggy/wire to those of this package.
package client
