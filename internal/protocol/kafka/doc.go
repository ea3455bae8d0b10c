// Package kafka serves clients of Apache Kafka's protocol from the broker, on the same topics as all other protocols.
// Package kmsg reads and writes the bodies.
//
//	server.go       what all connections share
//	conn.go         a connection: the order of its requests and answers; frames.go reads and writes them
//	apis.go         the table of APIs and ApiVersions; request.go is what a handler is given
//	sasl.go         who a client is; strangers.go refuses the others
//	bounds.go       what a request may grow to when it is decoded
//	names.go        streams and topics as flat names, and their ids; topics.go finds them
//	metadata.go     topics and their leaders; cluster.go has the nodes
//	admin_*.go      requests of administrators; changes.go runs them, configs.go has the configs of topics
//	errors.go       the broker's codes as Kafka's
//
// Records:
//
//	data.go            the table of their APIs, and what these share
//	produce.go         Produce; producers.go for idempotence, frame_pool.go for the memory of requests
//	fetch.go           Fetch; fetch_session.go
//	list_offsets.go    ListOffsets; list_times.go searches by time
//	delete_records.go  DeleteRecords
package kafka
