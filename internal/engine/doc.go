// Package engine joins the shards of one node into a [backend.Backend]. It passes each request and
// each message from a peer to the shard that owns its consensus group, and it creates, purges and
// removes partition groups as the metadata log decides.
//
// A change of the metadata is acknowledged only after the partitions reflect it, and a read includes
// everything that this node has acknowledged. The [Locator] decides whether the local replica serves a
// read, or a [backend.Remote] takes it to another node.
//
// The engine opens no socket and starts no goroutine. The server gives it loops that run on
// goroutines. Tests and the simulator give it loops that run in virtual time.
package engine
