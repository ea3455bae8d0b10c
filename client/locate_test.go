package client

import (
	"slices"
	"testing"

	"galgo"
	"galgo/client/clienttest"
	"galgo/internal/protocol/iggy/wire"
)

// scriptedSearch is a request for n partitions from first on, and its refusal if it has one.
type scriptedSearch struct {
	first, n uint32
	refusal  *clienttest.Answer
}

// answer has the number of each partition as its offset.
func (s scriptedSearch) answer() clienttest.Answer {
	if s.refusal != nil {
		return *s.refusal
	}
	var found []wire.Location
	for i := range s.n {
		found = append(found, wire.Location{Offset: uint64(s.first + i), End: 100})
	}
	return clienttest.OK(wire.AppendLocations(nil, found))
}

func searchesAlone(first, n uint32) (all []scriptedSearch) {
	for i := range n {
		all = append(all, scriptedSearch{first + i, 1, nil})
	}
	return all
}

func TestSearchesThatAreRefusedTogetherGoOnAlone(t *testing.T) {
	const most = searchesMax
	var starts []PollStart
	var want []OffsetRange
	for id := range uint32(most + 3) {
		starts, want = append(starts, PollStart{id, galgo.FromFirst()}), append(want, OffsetRange{id, uint64(id), 100})
	}
	late, first, rest := new(clienttest.Deny(galgo.CodeTransientNotAccepted)), scriptedSearch{0, most, nil}, scriptedSearch{most, 3, nil}
	for name, c := range map[string]struct {
		script []scriptedSearch
		fails  bool
	}{
		"quick":              {script: []scriptedSearch{first, rest}},
		"the first are slow": {script: slices.Concat([]scriptedSearch{{0, most, late}}, searchesAlone(0, most), []scriptedSearch{rest})},
		"one is slow":        {script: append([]scriptedSearch{first, {most, 3, late}, {most, 1, late}}, searchesAlone(most, 3)...)},
		"no response":        {script: append([]scriptedSearch{first, {most, 3, new(clienttest.Silence())}}, searchesAlone(most, 3)...)},
		"not allowed":        {[]scriptedSearch{{0, most, new(clienttest.Deny(galgo.CodeUnauthorized))}}, true},
		"too few results":    {[]scriptedSearch{{0, most, new(rest.answer())}}, true},
	} {
		bubble(t, func(t *testing.T, s *clienttest.Server, client *Client) {
			var answers []clienttest.Answer
			for _, search := range c.script {
				answers = append(answers, search.answer())
			}
			s.Script(wire.CommandLocate, answers...)
			got, err := client.Admin().LocateAll(t.Context(), orders, events, starts...)
			if (err != nil) != c.fails || err == nil && !slices.Equal(got, want) {
				t.Errorf("%s: got %v, %v", name, got, err)
			}
			if !slices.EqualFunc(s.Requests(wire.CommandLocate), c.script, func(r clienttest.Request, search scriptedSearch) bool {
				asked, err := wire.DecodeLocateRequest(r.Body)
				return err == nil && len(asked.Targets) == int(search.n) && asked.Targets[0].Partition == search.first
			}) {
				t.Errorf("%s: the requests are not %+v", name, c.script)
			}
		})
	}
}
