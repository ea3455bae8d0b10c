package iggy

import (
	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker"
)

func listNodes(a *reader, body []byte) galgo.Code {
	return serveExplained(a, body, func(noFields) (any, error) { return broker.NodesOf(a.Query).List() })
}

func listMoves(a *reader, body []byte) galgo.Code {
	return serveExplained(a, body, func(noFields) (any, error) { return broker.NodesOf(a.Query).Moves() })
}

func upgradeCluster(a *reader, body []byte) galgo.Code {
	return serveExplained(a, body, func(noFields) (any, error) { return nil, broker.NodesOf(a.Query).Upgrade() })
}

func removeNode(a *reader, body []byte) galgo.Code {
	return serveExplained(a, body, func(r backend.NodeRemoval) (any, error) { return nil, broker.NodesOf(a.Query).Remove(r) })
}

func keepNode(a *reader, body []byte) galgo.Code {
	type request struct {
		Name string `json:"name"`
	}
	return serveExplained(a, body, func(r request) (any, error) { return nil, broker.NodesOf(a.Query).Keep(r.Name) })
}
