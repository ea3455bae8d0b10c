package client

import (
	"errors"
	"slices"
	"testing"
)

func TestSearchesThatRunOutOfTimeTogetherGoOnAlone(t *testing.T) {
	var partitions []uint32
	for id := range uint32(searchesMax + 3) {
		partitions = append(partitions, id)
	}
	for name, c := range map[string]struct {
		fails func(some []uint32) error
		sizes []int
		err   error
	}{
		"quick": {func([]uint32) error { return nil }, []int{searchesMax, 3}, nil},
		"the last are slow": {func(some []uint32) error {
			return map[bool]error{true: ErrRetryBudget}[len(some) == 3]
		}, []int{searchesMax, 3, 1, 1, 1}, nil},
		"away":    {func([]uint32) error { return ErrRetryBudget }, []int{searchesMax, 1}, ErrRetryBudget},
		"refused": {func([]uint32) error { return ErrProtocol }, []int{searchesMax}, ErrProtocol},
	} {
		var sizes []int
		found, err := searchTogether(partitions, func(some []uint32) ([]uint32, error) {
			sizes = append(sizes, len(some))
			return some, c.fails(some)
		})
		if !errors.Is(err, c.err) || !slices.Equal(sizes, c.sizes) || err == nil && !slices.Equal(found, partitions) {
			t.Errorf("%s: requests of %v partitions find %v, %v", name, sizes, found, err)
		}
	}
}
