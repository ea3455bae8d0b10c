// Package iggy serves Apache Iggy's binary protocol. It reads frames from connections and
// translates between them and package broker, which implements the requests. It knows nothing about
// consensus, logs or files.
//
// The protocol has three dialects. The classic one (codec: package classic), which a connection's first four bytes
// identify, has no sessions or request numbers, so its connections serve one request at a time and retry on the client's
// behalf. Protocol 0.11 (codec: package wire) has both, and pipelines produce requests and offset writes. Protocol 0.12
// has the same frames, and the first login of a connection selects it. Its sessions are shared by connections, its polls
// can wait, and all its requests run concurrently.
//
// All memory that a client can make the server hold is bounded: requests and polled messages by the
// broker's memory budget, and responses by the connection's reply queue.
package iggy
