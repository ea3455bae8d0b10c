package replica

import (
	"fmt"
	"strings"

	"galgo/internal/vsr"
)

// stateHash is that of a group's state at an op. Zero stands for none.
type stateHash = vsr.Identity

// vote is what a replica has last said of its state at an op.
type vote struct {
	hash    stateHash
	verdict Verdict
}

// round collects the hashes of the replicas at one op.
type round struct {
	op      vsr.Op
	votes   []vote    // by replica
	agreed  stateHash // of the first majority: the state at an op cannot change
	hashing bool      // this replica is at it
}

// count returns how many replicas have told a hash and meet a condition.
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

// majority returns the hash of most replicas; zero if there is none. A copy is no second
// witness, unless there is nobody left who could contradict it.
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

// trusted returns the hash that an operator has chosen; zero if there is none, or several.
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

// contradicts reports whether others have another hash. A minority that knows itself to be
// wrong does not count.
func (r *round) contradicts(h stateHash) bool {
	others := r.count(func(w vote) bool { return w.hash != h })
	outvoted := r.count(func(w vote) bool { return w.hash != h && w.verdict.NeedsReplacement() })
	return others > outvoted || r.isMajority(outvoted)
}

// String says who has what, for an operator.
func (r *round) String() string {
	parts := make([]string, len(r.votes))
	for i, w := range r.votes {
		switch {
		case w.hash.IsZero():
			parts[i] = fmt.Sprintf("replica %d has not answered", i)
		case w.verdict&Unconfirmed != 0:
			parts[i] = fmt.Sprintf("replica %d has %x (a copy)", i, w.hash[:4])
		default:
			parts[i] = fmt.Sprintf("replica %d has %x", i, w.hash[:4])
		}
	}
	return fmt.Sprintf("at op %d %s", r.op, strings.Join(parts, ", "))
}
