package upgrade

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/sys/clock"
)

func threeNodes() []Node {
	return []Node{
		{NodeInfo: topology.NodeInfo{ID: 0, Name: "a", Disk: topology.DiskID{1}}, Voter: true, Responded: true, Allowed: schema.LevelKnown},
		{NodeInfo: topology.NodeInfo{ID: 1, Name: "b", Disk: topology.DiskID{2}}, Voter: true, Responded: true, Allowed: schema.LevelKnown},
		{NodeInfo: topology.NodeInfo{ID: 2, Name: "c", Disk: topology.DiskID{3}}, Voter: true, Responded: true, Allowed: schema.LevelKnown},
	}
}

// serviceAt returns the service of a primary whose ops commit at once. Level 0 stands for a new cluster.
func serviceAt(t *testing.T, level schema.Level, nodes []Node) *Service {
	m := metadata.New()
	submit := func(_ context.Context, req metadata.Request) error {
		op := m.View().Op() + 1
		m.Apply(metadata.Input{Op: op, Timestamp: op, Operation: req.Operation, Body: req.Body})
		return nil
	}
	s := New(Options{
		View: m.View, Leads: func() bool { return true }, Survey: func(context.Context) []Node { return nodes }, Submit: submit,
		Single: len(nodes) == 1, Random: rand.Uint64, Clock: clock.System{}, Log: slog.New(slog.DiscardHandler),
	})
	var err error
	if level > schema.Level2 {
		err = s.raise(t.Context(), m.View(), level, threeNodes()[:len(nodes)])
	}
	if err == nil && level > 0 {
		var root []byte
		root, err = metadata.Bootstrap{Username: "root", PasswordHash: "x", Settings: metadata.Settings{ClientsMax: 64}}.Encode()
		_ = submit(t.Context(), metadata.Request{Operation: schema.OperationBootstrap, Body: root})
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func withLast(change func(*Node)) []Node {
	nodes := threeNodes()
	change(&nodes[2])
	return nodes
}

var (
	oneDown       = withLast(func(n *Node) { *n = Node{NodeInfo: topology.NodeInfo{Name: "c"}, Voter: true} })
	oneRecovering = withLast(func(n *Node) { n.Recovering = true })
	oneEarlier    = withLast(func(n *Node) { n.Earlier, n.Allowed = true, schema.Level6 })
	twoEarlier    = []Node{oneEarlier[0], {NodeInfo: topology.NodeInfo{Name: "b"}, Voter: true}, oneEarlier[2]}
	oneHeld       = withLast(func(n *Node) { n.Allowed = schema.LevelServed })
)

func TestWhatTheGateProposes(t *testing.T) {
	for name, c := range map[string]struct {
		from, to schema.Level
		nodes    []Node
		waits    string
	}{
		"a new cluster":                         {0, schema.LevelKnown, threeNodes(), ""},
		"a new cluster that is held":            {0, schema.LevelServed, oneHeld, ""},
		"a new cluster without a node":          {0, schema.Level2, oneDown, "earlier release: c"},
		"fixed members":                         {schema.Level2, schema.LevelServed, threeNodes(), ""},
		"fixed members without a node":          {schema.Level3, schema.Level3, oneDown, "earlier release: c"},
		"fixed members with a new disk":         {schema.Level3, schema.Level3, oneRecovering, "catching up: c"},
		"stored members":                        {schema.Level5, schema.LevelServed, threeNodes(), ""},
		"stored members without a node":         {schema.Level4, schema.LevelServed, oneDown, ""},
		"fixed members with an earlier release": {schema.Level3, schema.Level3, oneEarlier, "earlier release: c"},
		"a minority on an earlier release":      {schema.Level5, schema.LevelServed, oneEarlier, ""},
		"a majority with an earlier release":    {schema.Level5, schema.Level5, twoEarlier, "earlier release: b, c"},
		"a single node":                         {schema.Level2, schema.LevelKnown, threeNodes()[:1], ""},
		"a single node that already serves":     {schema.LevelServed, schema.LevelServed, threeNodes()[:1], ""},
	} {
		s := serviceAt(t, c.from, slices.Clone(c.nodes))
		waits := s.attempt(t.Context())
		if level := s.o.View().Level(); level != c.to || !strings.Contains(waits, c.waits) {
			t.Errorf("%s: level %d, and it waits for %q; want level %d and %q", name, level, waits, c.to, c.waits)
		}
	}
}

func TestUpgradeNeedsEveryNode(t *testing.T) {
	for refusal, nodes := range map[string][]Node{"c does not respond": oneDown, "c runs an earlier release": oneHeld} {
		s := serviceAt(t, schema.LevelServed, nodes)
		err := s.Upgrade(t.Context(), schema.LevelKnown)
		if err == nil || !strings.Contains(err.Error(), refusal) || s.o.View().Level() != schema.LevelServed {
			t.Errorf("level %d, %v; want %q", s.o.View().Level(), err, refusal)
		}
	}
}
