//go:build linux

// Clients runs published Apache Iggy clients against galgo and prints what works: make clients. kafka.go has what
// differs for those of Apache Kafka.
//
// Each language has a folder here with one program and its manifest. The runner installs every
// version of the client from its registry, and runs one scenario with each, on one node and on
// three, over each transport that the client has.
//
// # Programs
//
//	PROGRAM ADDRESS[,ADDRESS]... TRANSPORT STEP...
//
// The addresses are those of the nodes, the first one first; the transport is tcp, tls, ws, wss, quic
// or http. CLIENT_CA in the environment is the certificate file of the CA. The
// user is iggy with password iggy.
//
// A program makes no assertions. For each step it prints one line of JSON with its observations, which
// the runner checks. "error" holds the error that ended a step, and "without" the features that the client
// lacks. A message is a number in decimal digits; those of a batch follow each other.
//
//	login      signs in
//	create     makes a stream and a topic, and reads both
//	send       sends 10,000 messages with keys and user headers, and reads them
//	poll       polls by offset and time, the first, the last and the next
//	offsets    stores an offset, resumes after it, and deletes it
//	recreate   deletes topic and stream and makes them again
//	errors     requests objects that do not exist
//	feed       appends 100 messages to each of four partitions
//
// Only over HTTP (http.go):
//
//	manage     makes and reads a user, an access token and a group, and reads lists and statistics
//	kinds      adds a message without headers to one with headers of all kinds, and reads both
//
// These run until they are killed, and print lines as they go, such as {"read": [7, 8]}:
//
//	member     reads the messages of feed, as a member of a consumer group
//	write      sends batches of ten; "acked" is how many messages were acknowledged so far
//	read       reads the messages of write
//
// If a call fails, write and read reconnect and retry it, as an application would. They print
// "failed" then.
//
// # Clients of protocol 0.12
//
// They have further steps (scenario_012.go):
//
//	wait       polls with a wait, in vain and until enough messages have arrived
//	drop       gives up a waiting poll with auto commit
//	consume    reads eight partitions with the high-level consumer, and commits one
//	positions  polls and commits at a position of a topic that was deleted and created again
//	external   stores, reads and deletes an offset of an external group
//	update     renames a stream, a topic and a user, and sets and resets options
//	options    asks for fixed partitions, a replication factor and a key for a stream
//	changes    follows the changes of the metadata
//	repeat     sends the same batch of an idempotent producer in every run
//
// write-once and read-once are like write and read, with an idempotent producer whose calls must not fail.
//
// # Apache Kafka's programs
//
// With -programs, the runner instead installs Kafka's broker, tools, Streams, Connect and MirrorMaker, and Debezium, and
// runs the scenarios of kafka_programs.go with them: make kafka-programs.
package main
