package coordinator

import (
	"bytes"
	"encoding/json"
	"slices"
	"time"
)

// Encode returns what a successor needs to go on without a new round: two values of JSON, the Summary
// and the list of members. Fields may be added; none changes its meaning.
func (g *Group) Encode() []byte {
	g.changed = false
	summary, _ := json.Marshal(g.Summary) // these types cannot fail
	members, _ := json.Marshal(g.Members)
	return append(summary, members...)
}

// SummaryOf reads only the beginning of a memo.
func SummaryOf(state []byte) Summary {
	var s Summary
	if json.NewDecoder(bytes.NewReader(state)).Decode(&s) != nil {
		return Summary{State: Empty}
	}
	return s
}

// Restore returns the group of a memo, in which all times begin anew. If the memo cannot be read
// the group is empty: its members join again, and lose nothing that they have committed.
func Restore(env Env, generation int32, state []byte) *Group {
	g := &Group{Generation: generation, env: env, pendingIDs: map[string]time.Time{}}
	d := json.NewDecoder(bytes.NewReader(state))
	if d.Decode(&g.Summary) != nil || d.Decode(&g.Members) != nil || slices.Contains(g.Members, nil) {
		g.Summary, g.Members, g.changed = Summary{State: Empty}, nil, len(state) > 0
	}
	now := env.Now()
	for _, m := range g.Members {
		m.lastHeartbeat, m.revokedAt = now, now
	}
	g.setDeadline()
	return g
}
