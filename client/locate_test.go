package client

import (
	"slices"
	"testing"

	"galgo"
	"galgo/client/clienttest"
	"galgo/internal/protocol/iggy/wire"
)

func TestSearchesThatAreRefusedTogetherGoOnAlone(t *testing.T) {
	var starts []PollStart
	for id := range uint32(searchesMax + 3) {
		starts = append(starts, PollStart{id, galgo.FromFirst()})
	}
	found := func(n int) clienttest.Answer {
		return clienttest.OK(wire.AppendLocations(nil, make([]wire.Location, n)))
	}
	late, one := clienttest.Deny(galgo.CodeTransientNotAccepted), found(1)
	for name, c := range map[string]struct {
		script []clienttest.Answer
		sizes  []int
		fails  bool
	}{
		"quick":              {[]clienttest.Answer{found(searchesMax), found(3)}, []int{searchesMax, 3}, false},
		"the last are slow":  {[]clienttest.Answer{found(searchesMax), late, one, late, one, one}, []int{searchesMax, 3, 1, 1, 1, 1}, false},
		"the first are slow": {slices.Concat([]clienttest.Answer{late}, slices.Repeat([]clienttest.Answer{one}, searchesMax), []clienttest.Answer{found(3)}), slices.Concat([]int{searchesMax}, slices.Repeat([]int{1}, searchesMax), []int{3}), false},
		"no response":        {[]clienttest.Answer{found(searchesMax), clienttest.Silence(), one, one, one}, []int{searchesMax, 3, 1, 1, 1}, false},
		"not allowed":        {[]clienttest.Answer{clienttest.Deny(galgo.CodeUnauthorized)}, []int{searchesMax}, true},
		"too few results":    {[]clienttest.Answer{one}, []int{searchesMax}, true},
	} {
		bubble(t, func(t *testing.T, s *clienttest.Server, client *Client) {
			s.Script(wire.CommandLocate, c.script...)
			ranges, err := client.Admin().LocateAll(t.Context(), orders, events, starts...)
			var sizes []int
			for _, r := range s.Requests(wire.CommandLocate) {
				asked, _ := wire.DecodeLocateRequest(r.Body)
				sizes = append(sizes, len(asked.Targets))
			}
			if (err != nil) != c.fails || !slices.Equal(sizes, c.sizes) || err == nil && len(ranges) != len(starts) {
				t.Errorf("%s: requests of %v partitions find %d, %v", name, sizes, len(ranges), err)
			}
		})
	}
}
