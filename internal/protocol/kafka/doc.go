// Package kafka serves Apache Kafka's protocol from the broker, on the same topics as all other protocols. Package kmsg
// encodes and decodes the requests and responses.
//
// A connection responds in request order. Produce requests are pipelined; every other request runs
// exclusively on its connection. Clients authenticate with SASL or act as
// kafka.anonymous_user, and have no session in the replicated state.
//
// A Kafka topic name maps to a stream and a topic by the name alone (see
// docs/internals/decisions/0030-kafka-names-and-logins.md). Every node forwards writes, so a client may use any node. The memory
// of requests, both encoded and decoded, is bounded for the node and for each connection.
package kafka
