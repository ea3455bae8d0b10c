// Package verify checks the data directories of stopped nodes for corruption and for differences
// between replicas. It takes the directory of one node, or those of a whole cluster.
//
// Run opens each directory with the recovery code of the server, so it finds every problem that
// would stop the node from starting. Writes go to a copy-on-write overlay, so the directory does
// not change. Run then compares the replicas: the identities of the committed ops, the states at
// the same op, and all messages, batch by batch.
//
// Repair also writes: it repairs each directory from the others, by the rules that running nodes
// use.
package verify
