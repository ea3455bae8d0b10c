package coordinator

import (
	"bytes"
	"encoding/json"
	"slices"
	"time"
)

// Encode returns the state from which another coordinator continues without a rebalance: two JSON
// values, the Summary and the list of members. Fields may be added, but none may change its
// meaning.
func (g *Group) Encode() []byte {
	g.changed = false
	summary, _ := json.Marshal(g.Summary) // these types cannot fail
	members, _ := json.Marshal(g.Members)
	return append(summary, members...)
}

// SummaryOf decodes only the Summary of an encoded state.
func SummaryOf(state []byte) Summary {
	var s Summary
	if len(state) == 0 || json.NewDecoder(bytes.NewReader(state)).Decode(&s) != nil {
		return Summary{State: Empty}
	}
	return s
}

// Restore returns the group of an encoded state, with all timeouts restarted. If the state cannot
// be decoded the group is empty: its members join again, and lose no commits.
func Restore(env Env, generation int32, state []byte) *Group {
	g := &Group{Generation: generation, env: env, pendingIDs: map[string]time.Time{}}
	if len(state) == 0 || !g.decode(state) {
		g.Summary, g.Members, g.changed = Summary{State: Empty}, nil, len(state) > 0
	}
	now := env.Now()
	for _, m := range g.Members {
		m.lastHeartbeat, m.revokedAt = now, now
	}
	g.setDeadline()
	return g
}

func (g *Group) decode(state []byte) bool {
	d := json.NewDecoder(bytes.NewReader(state))
	return d.Decode(&g.Summary) == nil && d.Decode(&g.Members) == nil && !slices.Contains(g.Members, nil)
}
