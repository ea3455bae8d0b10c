package main

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Directories, from the root of the repository.
const (
	ownDir       = "internal/sim/mutate"
	coreDir      = "internal/vsr"
	schedulesDir = "internal/vsr/vsrtest"
)

// choose returns the mutants whose names match a regular expression.
func choose(all []mutation, sources *tree, only string) ([]mutant, error) {
	wanted, err := regexp.Compile(only)
	if err != nil {
		return nil, fmt.Errorf("-only: %w", err)
	}
	list := slices.DeleteFunc(slices.Clone(all), func(m mutation) bool { return !wanted.MatchString(m.name) })
	if len(list) == 0 {
		return nil, fmt.Errorf("-only %q matches no mutation", only)
	}
	return sources.mutants(list)
}

// shareOf returns the Kth of N equal shares, for the text "K/N". It keeps together the mutants with the same test binary
// or the same faults, so that few binaries and controls are needed in two shares.
func shareOf(list []mutant, share string) ([]mutant, error) {
	var k, n int
	_, err := fmt.Sscanf(share+"\n", "%d/%d\n", &k, &n)
	if err != nil || k < 1 || k > n || n > len(list) {
		return nil, fmt.Errorf("-share %q: want K/N, with K from 1 to N, and N at most %d", share, len(list))
	}
	sorted := slices.SortedStableFunc(slices.Values(list), func(a, b mutant) int {
		return cmp.Or(strings.Compare(a.test, b.test), strings.Compare(a.faults, b.faults))
	})
	return sorted[(k-1)*len(list)/n : k*len(list)/n], nil
}
