package client

import (
	"context"
	"slices"
	"testing"
	"time"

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

func refusalAfter(delay time.Duration) clienttest.Answer {
	late := make(chan struct{})
	time.AfterFunc(delay, func() { close(late) })
	return clienttest.Deny(galgo.CodeTransientNotAccepted).After(late)
}

// A node refuses a search only after seconds, so a client that needed one refusal more would miss the deadline of a command.
func TestASearchLeavesOnlyANodeThatRefusesItAloneToo(t *testing.T) {
	const refusalTime = 10 * time.Second
	var starts []PollStart
	for id := range uint32(2 * searchesMax) {
		starts = append(starts, PollStart{id, galgo.FromFirst()})
	}
	refusing := func(atLeast int) clienttest.Handler {
		return func(r *clienttest.Request) clienttest.Answer {
			asked, _ := wire.DecodeLocateRequest(r.Body)
			if n := len(asked.Targets); n < atLeast || n == 1 && asked.Targets[0].Partition == 0 { // A node that catches up serves some.
				return scriptedSearch{asked.Targets[0].Partition, uint32(len(asked.Targets)), nil}.answer()
			}
			return refusalAfter(refusalTime)
		}
	}
	for atLeast, logins := range map[int][]string{1: {"a", "b"}, 2: {"a"}} {
		withThreeServers(t, func(t *testing.T, servers threeServers) {
			servers["a"].Handle(wire.CommandLocate, refusing(atLeast))
			servers["b"].Handle(wire.CommandLocate, refusing(searchesMax+1))
			c := servers.dial(t, WithAddresses("b", "c"))
			defer c.Close()
			if atLeast > 1 { // A refusal of another read must not add up with that of many searches.
				servers["a"].Script(wire.CommandGetStreams, clienttest.Deny(galgo.CodeTransientNotAccepted))
				ctx, cancel := context.WithTimeout(t.Context(), moveAfter/4)
				_, _ = c.Streams(ctx)
				cancel()
			}
			began := time.Now()
			got, err := c.Admin().LocateAll(t.Context(), orders, events, starts...)
			if took := time.Since(began); err != nil || len(got) != len(starts) || took >= 3*refusalTime || !slices.Equal(servers.loggedIn(c), logins) {
				t.Errorf("if %d searches are refused: %d results and %v after %v, with logins at %v", atLeast, len(got), err, took, servers.loggedIn(c))
			}
			time.Sleep(refusalTime) // for the last refusal
		})
	}
}

func TestARefusalOfManySearchesCausesOneMoveAtMost(t *testing.T) {
	withThreeServers(t, func(t *testing.T, servers threeServers) {
		refusal := clienttest.Deny(galgo.CodeTransientNotAccepted)
		servers["a"].Script(wire.CommandLocate, refusal, refusalAfter(5*moveAfter), refusal)
		servers["b"].Script(wire.CommandLocate, scriptedSearch{0, 1, nil}.answer(), refusalAfter(10*moveAfter), scriptedSearch{1, 1, nil}.answer())
		c := servers.dial(t, WithAddresses("b", "c"))
		defer c.Close()
		_, err := c.Admin().LocateAll(t.Context(), orders, events, PollStart{0, galgo.FromFirst()}, PollStart{1, galgo.FromFirst()})
		if time.Sleep(moveAfter); err != nil || !slices.Equal(servers.loggedIn(c), []string{"a", "b"}) {
			t.Errorf("got %v after logins at %v", err, servers.loggedIn(c))
		}
	})
}
