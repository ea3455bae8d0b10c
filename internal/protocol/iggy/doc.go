// Package iggy serves Apache Iggy's binary protocol. It reads frames from connections and
// translates between them and package broker, which implements the requests. It knows nothing about
// consensus, logs or files.
//
// The protocol has two dialects, which a connection's first four bytes tell apart. Protocol 0.11 (codec: package wire)
// has sessions and request numbers, and pipelines produce requests and offset writes. The classic dialect (codec:
// package classic) has no sessions or request numbers, so its connections serve one request at a time and retry on the
// client's behalf.
//
// All memory that a client can make the server hold is bounded: requests and polled messages by the
// broker's memory budget, and responses by the connection's reply queue.
package iggy
