package v1

import (
	"net/http"

	"galgo/internal/backend"
	"galgo/internal/broker"
)

const seeNodes = "GET /v1/nodes shows the nodes and what they wait for"

func getNodes(r *request) error {
	return r.administer(http.StatusOK, seeNodes, func(q *broker.Query) (any, error) { return broker.NodesOf(q).List() })
}

func getMoves(r *request) error {
	return r.administer(http.StatusOK, seeNodes, func(q *broker.Query) (any, error) { return broker.NodesOf(q).Moves() })
}

func upgradeCluster(r *request) error {
	return r.administer(http.StatusNoContent, seeNodes, func(q *broker.Query) (any, error) { return nil, broker.NodesOf(q).Upgrade(0) })
}

func removeNode(r *request) error {
	var in struct {
		Dead          bool `json:"dead"`
		FewerReplicas bool `json:"fewer_replicas"`
	}
	if err := r.decode(&in); err != nil {
		return err
	}
	removal := backend.NodeRemoval{Name: r.name("node"), Dead: in.Dead, FewerReplicas: in.FewerReplicas}
	if r.paramErr != nil {
		return r.paramErr
	}
	return r.administer(http.StatusNoContent, seeNodes, func(q *broker.Query) (any, error) { return nil, broker.NodesOf(q).Remove(removal) })
}

func keepNode(r *request) error {
	name := r.name("node")
	if r.paramErr != nil {
		return r.paramErr
	}
	return r.administer(http.StatusNoContent, seeNodes, func(q *broker.Query) (any, error) { return nil, broker.NodesOf(q).Keep(name) })
}

func checkStop(r *request) error {
	name := r.name("node")
	if r.paramErr != nil {
		return r.paramErr
	}
	return r.administer(http.StatusOK, seeNodes, func(q *broker.Query) (any, error) { return broker.NodesOf(q).CheckStop(name) })
}

func setBalance(r *request) error {
	var in backend.BalanceChange
	if err := r.decode(&in); err != nil {
		return err
	}
	return r.administer(http.StatusOK, "GET /v1/cluster/moves shows what applies", func(q *broker.Query) (any, error) { return broker.NodesOf(q).SetBalance(in) })
}
