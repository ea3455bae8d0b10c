package policy

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestSearchOfACLsAgreesWithAScan(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	name := func() (s string) {
		for range 1 + rng.IntN(5) {
			s += string("ab*"[rng.IntN(3)])
		}
		return s
	}
	for range 2000 {
		var list ACLList
		for range rng.IntN(20) {
			list = append(list, ACL{ACLOnTopic + ACLResource(rng.IntN(2)), rng.IntN(3) > 0, name(), ACLRead + ACLOperation(rng.IntN(9)), false, ""})
		}
		slices.SortFunc(list, CompareACLs)
		for range 20 {
			var want ACLOperations
			resource, asked := ACLOnTopic+ACLResource(rng.IntN(2)), name()
			for _, a := range list {
				if a.Resource == resource && a.Matches(asked) {
					want |= a.Operation.implied()
				}
			}
			var got ACLOperations
			if list.Each(resource, asked, func(a ACL) { got |= a.Operations() }); got != want {
				t.Fatalf("%v %q in %v: %b, want %b", resource, asked, list, got, want)
			}
		}
	}
}
