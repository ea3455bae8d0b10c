package vsr

import (
	"errors"
	"fmt"
	"slices"
)

// Epoch numbers the memberships of a group, from 0.
type Epoch uint32

// Member identifies a replica. One that is created again on the same node has another ID.
type Member struct {
	Node uint8
	ID   uint64
}

// ErrMembership means that a list of members, or the body of a reconfiguration, is invalid.
var ErrMembership = errors.New("vsr: invalid membership")

// CheckMembers allows only the sizes whose quorums are all majorities.
func CheckMembers(members []Member) error {
	if n := len(members); n != 1 && n != 3 && n != 5 {
		return fmt.Errorf("%w: %d members, want 1, 3 or 5", ErrMembership, n)
	}
	for i, m := range members {
		if indexOfNode(members, m.Node) != i {
			return fmt.Errorf("%w: node %d has two members", ErrMembership, m.Node)
		}
	}
	return nil
}

// indexOfNode returns the replica index of the member on a node, or -1.
func indexOfNode(members []Member, node uint8) int {
	return slices.IndexFunc(members, func(m Member) bool { return m.Node == node })
}
