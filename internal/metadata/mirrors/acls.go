package mirrors

import (
	"bytes"
	"slices"

	"galgo/internal/metadata/stored"
)

// ACLsMax limits the ACLs that one mirror claims, because a change copies them all.
const ACLsMax = 1 << 17

// LimitACLs is its name in errors.
const LimitACLs = "acls_per_mirror"

// ACLSum identifies an ACL with its principal. policy.Binding.Sum computes it.
type ACLSum = [16]byte

// ClaimACLs records that a mirror is about to add ACLs, and so may remove them later. Release ends that.
type ClaimACLs struct {
	Sums    []ACLSum // at most BatchMax
	Release bool
}

func (ClaimACLs) kind() uint8 { return 13 }

func (c ClaimACLs) append(b []byte) []byte {
	return stored.AppendBool(appendSums(b, c.Sums), c.Release)
}

// Apply returns false, and changes nothing, if the mirror would exceed ACLsMax.
func (c ClaimACLs) Apply(m *Mirror) bool {
	rest, all := m.ACLs, make([]ACLSum, 0, len(m.ACLs)+len(c.Sums))
	for _, sum := range slices.Compact(slices.SortedFunc(slices.Values(c.Sums), compareSums)) {
		i, found := slices.BinarySearchFunc(rest, sum, compareSums)
		if all, rest = append(all, rest[:i]...), rest[i:]; found {
			rest = rest[1:]
		}
		if !c.Release {
			all = append(all, sum)
		}
	}
	if len(all)+len(rest) > ACLsMax {
		return false
	}
	m.ACLs = append(all, rest...)
	return true
}

// MoveClaims replaces each claim that is a key of moved by its value.
func (t *Table) MoveClaims(moved map[ACLSum]ACLSum) {
	for _, old := range slices.Collect(t.All()) {
		m := *old
		m.ACLs = slices.Clone(m.ACLs)
		for i, sum := range m.ACLs {
			if to, ok := moved[sum]; ok {
				m.ACLs[i] = to
			}
		}
		slices.SortFunc(m.ACLs, compareSums)
		m.ACLs = slices.Compact(m.ACLs)
		t.Put(m)
	}
}

// ACLClaims reports whether a mirror claims an ACL, and whether any other does.
func (v *View) ACLClaims(id uint64, sum ACLSum) (own, others bool) {
	for m := range v.All() {
		if _, found := slices.BinarySearchFunc(m.ACLs, sum, compareSums); found {
			own, others = own || m.ID == id, others || m.ID != id
		}
	}
	return own, others
}

// ClaimedACLs returns a copy of Mirror.ACLs, or nil if there is no such mirror.
func (v *View) ClaimedACLs(id uint64) []ACLSum {
	if m, ok := v.Get(id); ok {
		return slices.Clone(m.ACLs)
	}
	return nil
}

func compareSums(a, b ACLSum) int { return bytes.Compare(a[:], b[:]) }

func appendSums(b []byte, sums []ACLSum) []byte {
	return stored.AppendList(b, sums, func(b []byte, sum ACLSum) []byte { return append(b, sum[:]...) })
}

func readClaims(r *stored.Reader) []ACLSum {
	sums := stored.ReadList(r, ACLsMax, 16, r.Array16)
	for i := 1; i < len(sums) && r.Err() == nil; i++ {
		if compareSums(sums[i-1], sums[i]) >= 0 {
			r.Fail(stored.ErrCorrupt, "the claimed ACL %x is out of order", sums[i])
		}
	}
	return sums
}
