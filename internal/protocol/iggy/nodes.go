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

func listProblems(a *reader, body []byte) galgo.Code {
	return serveJSON(a, body, func(noFields) (explained, galgo.Code) {
		problems, code := broker.NodesOf(a.Query).Problems()
		return explained{Result: problems}, code
	})
}

type targetLevel struct {
	Level int `json:"level"`
}

func upgradeCluster(a *reader, body []byte) galgo.Code {
	return serveExplained(a, body, func(r targetLevel) (any, error) { return nil, broker.NodesOf(a.Query).Upgrade(r.Level) })
}

func removeNode(a *reader, body []byte) galgo.Code {
	return serveExplained(a, body, func(r backend.NodeRemoval) (any, error) { return nil, broker.NodesOf(a.Query).Remove(r) })
}

type namedNode struct {
	Name string `json:"name"`
}

func keepNode(a *reader, body []byte) galgo.Code {
	return serveExplained(a, body, func(r namedNode) (any, error) { return nil, broker.NodesOf(a.Query).Keep(r.Name) })
}

func checkStop(a *reader, body []byte) galgo.Code {
	return serveExplained(a, body, func(r namedNode) (any, error) { return broker.NodesOf(a.Query).CheckStop(r.Name) })
}

func setBalance(a *reader, body []byte) galgo.Code {
	return serveExplained(a, body, func(c backend.BalanceChange) (any, error) { return broker.NodesOf(a.Query).SetBalance(c) })
}
