package replica

import (
	"fmt"
	"strings"

	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// stateHash is the hash of a group's state at one op. Zero means no hash.
type stateHash = vsr.Identity

// vote is the latest hash that a replica has reported in a round, and its verdict at that time.
type vote struct {
	hash    stateHash
	verdict Verdict
	// readyUntil is the tick at which flagReady of the vote expires, or 0 if it had none.
	readyUntil uint64
}

// round collects the hashes of the replicas at one op.
type round struct {
	op    vsr.Op
	votes []vote // of the members, by replica index
	own   *vote  // points into votes, unless this replica is a learner
	// learners have taken part, and get this member's hash. Their votes do not count, so that copies cannot outvote their
	// source (G12).
	learners map[membership.NodeID]vote
	agreed   stateHash // hash of the first majority; it is final, because the state at an op cannot change
	hashing  bool      // this replica is computing its hash
}

// count returns the number of votes that meet a condition.
func (r *round) count(meets func(vote) bool) (n int) {
	for _, w := range r.votes {
		if !w.hash.IsZero() && meets(w) {
			n++
		}
	}
	return n
}

func (r *round) isMajority(n int) bool { return n > len(r.votes)/2 }

func (r *round) complete() bool {
	return r.count(func(vote) bool { return true }) == len(r.votes)
}

// majority returns the hash that a majority of the replicas has, or zero. An Unconfirmed replica
// has only copied its state from a peer, so its vote counts only if all replicas agree.
func (r *round) majority() stateHash {
	for i := 0; i < len(r.votes) && r.agreed.IsZero(); i++ {
		h := r.votes[i].hash
		own := r.count(func(w vote) bool { return w.hash == h && w.verdict&Unconfirmed == 0 })
		all := r.count(func(w vote) bool { return w.hash == h })
		if r.isMajority(own) || all == len(r.votes) {
			r.agreed = h
		}
	}
	return r.agreed
}

// trusted returns the hash of the replica that an operator has marked as Trusted. It returns zero
// if there is no such replica, or if several disagree.
func (r *round) trusted() (h stateHash) {
	for _, w := range r.votes {
		if w.verdict&Trusted == 0 || w.hash.IsZero() {
			continue
		}
		if !h.IsZero() && h != w.hash {
			return stateHash{}
		}
		h = w.hash
	}
	return h
}

// contradicts reports whether any replica has voted for a hash other than h. It ignores a minority
// of replicas that already know that their state must be replaced.
func (r *round) contradicts(h stateHash) bool {
	others := r.count(func(w vote) bool { return w.hash != h })
	outvoted := r.count(func(w vote) bool { return w.hash != h && w.verdict.NeedsReplacement() })
	return others > outvoted || r.isMajority(outvoted)
}

// ready returns the nodes that have this replica's state, and flagReady.
func (r *round) ready(members *ownMembers, now uint64) (nodes membership.NodeSet) {
	add := func(node membership.NodeID, w vote) {
		if now < w.readyUntil && w.hash == r.own.hash {
			nodes = nodes.With(node)
		}
	}
	for node, w := range r.learners { // order-free: it fills a set
		add(node, w)
	}
	for i, w := range r.votes {
		add(members.Node(uint8(i)), w)
	}
	return nodes
}

// describe lists the votes for the operator, who knows a replica by the id of its node.
func (r *round) describe(members *ownMembers) string {
	parts := make([]string, len(r.votes))
	for i, w := range r.votes {
		switch node := members.Node(uint8(i)); {
		case w.hash.IsZero():
			parts[i] = fmt.Sprintf("replica %d has not responded", node)
		case w.verdict&Unconfirmed != 0:
			parts[i] = fmt.Sprintf("replica %d has %x (unconfirmed copy)", node, w.hash[:4])
		default:
			parts[i] = fmt.Sprintf("replica %d has %x", node, w.hash[:4])
		}
	}
	return fmt.Sprintf("at op %d %s", r.op, strings.Join(parts, ", "))
}
