package vsr

import "fmt"

// ReplicasMax is the largest number of replicas of a group.
const ReplicasMax = 32

// quorumReplicationMax caps the replication quorum: an op on three disks is durable
// enough, and more acknowledgements would cost latency. The view-change quorum grows
// in return.
const quorumReplicationMax = 3

// Quorums are the quorum sizes of a group. For every n from 1 to ReplicasMax, Replication +
// ViewChange > n, so every view change includes a holder of each committed op. And Nack +
// Replication > n, so a nack quorum proves that an op never reached a replication quorum.
type Quorums struct {
	Replicas    int
	Replication int // replicas that hold an op durably before it commits
	ViewChange  int // votes that start a view
	Nack        int // replicas that must never have had an op for a view change to discard it
}

// QuorumsOf returns the quorums of a group of n replicas, 1..ReplicasMax.
//
// With two replicas, both quorums are 2. A replication quorum of 1 would be safe, but an
// acknowledged op would then be on a single disk.
func QuorumsOf(n int) Quorums {
	if n < 1 || n > ReplicasMax {
		panic(fmt.Sprintf("vsr: bug: %d replicas, want 1..%d", n, ReplicasMax))
	}
	q := Quorums{Replicas: n, Replication: min((n+1)/2, quorumReplicationMax)}
	if n == 2 {
		q.Replication = 2
	}
	q.Nack = n - q.Replication + 1
	q.ViewChange = q.Nack
	if n == 2 {
		q.ViewChange = 2
	}
	return q
}
