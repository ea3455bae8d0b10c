// Package share has the rules of Kafka's share groups that need no I/O: who is a member, which partitions it gets, and what its
// acknowledgements mean to a queue.
//
// Members are only in the memory of the coordinator. No message depends on them, because a lease belongs to a session.
package share
