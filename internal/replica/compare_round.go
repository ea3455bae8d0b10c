package replica

import (
	"fmt"
	"strings"

	"galgo/internal/vsr"
)

// stateHash is that of a group's state at an op. Zero stands for none.
type stateHash = vsr.Identity

// witness is what a replica has last said of its state at an op.
type witness struct {
	hash     stateHash
	standing Verdict
}

// round collects the hashes of the replicas at one op.
type round struct {
	op        vsr.Op
	witnesses []witness // by replica
	agreed    stateHash // of the first majority: the state at an op cannot change
	hashing   bool      // this replica is at it
}

// count returns how many replicas have told a hash and meet a condition.
func (r *round) count(meets func(witness) bool) (n int) {
	for _, w := range r.witnesses {
		if !w.hash.IsZero() && meets(w) {
			n++
		}
	}
	return n
}

func (r *round) most(n int) bool { return n > len(r.witnesses)/2 }

func (r *round) complete() bool {
	return r.count(func(witness) bool { return true }) == len(r.witnesses)
}

// majority returns the hash of most replicas; zero if there is none. A copy is no second
// witness, unless there is nobody left who could contradict it.
func (r *round) majority() stateHash {
	for i := 0; i < len(r.witnesses) && r.agreed.IsZero(); i++ {
		h := r.witnesses[i].hash
		own := r.count(func(w witness) bool { return w.hash == h && w.standing&Unconfirmed == 0 })
		all := r.count(func(w witness) bool { return w.hash == h })
		if r.most(own) || all == len(r.witnesses) {
			r.agreed = h
		}
	}
	return r.agreed
}

// trusted returns the hash that an operator has chosen; zero if there is none, or several.
func (r *round) trusted() (h stateHash) {
	for _, w := range r.witnesses {
		if w.standing&Trusted == 0 || w.hash.IsZero() {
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
	others := r.count(func(w witness) bool { return w.hash != h })
	outvoted := r.count(func(w witness) bool { return w.hash != h && w.standing.NeedsReplacement() })
	return others > outvoted || r.most(outvoted)
}

// String says who has what, for an operator.
func (r *round) String() string {
	said := make([]string, len(r.witnesses))
	for i, w := range r.witnesses {
		switch {
		case w.hash.IsZero():
			said[i] = fmt.Sprintf("replica %d has not answered", i)
		case w.standing&Unconfirmed != 0:
			said[i] = fmt.Sprintf("replica %d has %x (a copy)", i, w.hash[:4])
		default:
			said[i] = fmt.Sprintf("replica %d has %x", i, w.hash[:4])
		}
	}
	return fmt.Sprintf("at op %d %s", r.op, strings.Join(said, ", "))
}
