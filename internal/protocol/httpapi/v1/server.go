package v1

import (
	"net/http"
	"slices"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/config"
	"galgo/internal/metadata"
	"galgo/internal/protocol/httpapi"
	"galgo/internal/vsr/membership"
)

func getMe(r *request) error {
	q := r.Conn.QueryNode(r.Context(), r.Session)
	defer q.Done()
	u, code := q.User(galgo.NumericID(r.Who.Actor.User))
	if code != galgo.CodeOK {
		return r.Refusal(code)
	}
	view, who := r.Conn.View().Unreported(), r.Who.Actor
	may := func(rule metadata.Rule) bool { return q.May(rule, broker.Entry{}) }
	return r.JSON(http.StatusOK, map[string]any{"id": u.ID, "name": u.Username, "can": rights{
		"read_server": may(metadata.RuleServerInfo), "manage_server": may(metadata.RuleManageServer),
		"read_users": may(metadata.RuleReadUsers), "manage_users": may(metadata.RuleManageUsers), "create_stream": may(metadata.RuleCreateStream),
		"read_audit": view.MayReadAudit(who), "create_topic": view.MayCreateSomeTopic(who), "register_schema": view.MayRegisterSomeSchema(who),
	}})
}

type cluster struct {
	Name       string                 `json:"name"`
	Version    string                 `json:"version"`
	Level      int                    `json:"level"`
	Quorum     bool                   `json:"quorum"`
	Nodes      []node                 `json:"nodes"`
	Leaderless int                    `json:"partitions_leaderless"`
	Behind     int                    `json:"partitions_behind"`
	Lag        uint64                 `json:"replication_lag"`
	Damage     adminapi.NodeDamage    `json:"damage"`
	Transfers  backend.TransferStatus `json:"transfers"`
}

type node struct {
	Name       string `json:"name"`
	Address    string `json:"address"`
	TCP        uint16 `json:"tcp_port"`
	HTTP       uint16 `json:"http_port"`
	Answering  bool   `json:"answering"`
	Leader     bool   `json:"leader"`
	Status     string `json:"status"`
	Leads      int    `json:"partitions_led"`
	CatchingUp bool   `json:"catching_up,omitempty"`
	Load       *load  `json:"load,omitempty"` // only in the overview
}

var statusNames = [...]string{backend.NodeHealthy: "healthy", backend.NodeStarting: "starting", backend.NodeStopping: "stopping", backend.NodeUnreachable: "unreachable"}

// nodeIndex returns the index of a replica among the nodes.
func nodeIndex(nodes []backend.Node, replica membership.NodeID) int {
	return max(0, slices.IndexFunc(nodes, func(n backend.Node) bool { return n.Replica == replica }))
}

func (r *request) cluster() (cluster, error) {
	q := r.Conn.QueryNode(r.Context(), r.Session)
	_, groups, code := q.ConsensusGroups()
	membership, reached := r.Conn.Cluster(), 0
	voters := membership.ReplicaMap(r.Conn.View()).Of(0)
	c := cluster{Level: int(r.Conn.View().Level()), Name: membership.Name, Version: r.Server.Broker.Version()}
	for i, n := range membership.Nodes {
		c.Nodes = append(c.Nodes, node{n.Name, n.Address, n.TCP, n.HTTP, i == membership.Self, n.Role == backend.RoleLeader, statusNames[n.Status], 0, n.CatchingUp, nil})
		if n.Status != backend.NodeUnreachable && voters.Has(n.Replica) && !voters.Adding.Has(n.Replica) {
			reached++
		}
	}
	for _, g := range groups {
		c.Lag += g.CommitMax - min(g.CommitMin, g.CommitMax)
		switch {
		case g.Group == 0:
			c.Quorum = g.Led && reached > (len(voters.Nodes)-voters.Adding.Len())/2 // a primary takes a while to notice that it is alone
		case g.Moving:
		case !g.Led:
			c.Leaderless++
		default:
			c.Nodes[nodeIndex(membership.Nodes, g.Leader)].Leads++
			if g.Transferring || !g.Readable {
				c.Behind++
			}
		}
	}
	if code == galgo.CodeOK {
		c.Damage, code = q.Corruption()
	}
	if code == galgo.CodeOK {
		c.Transfers, code = q.Transfers()
	}
	return c, r.Refusal(code)
}

func getCluster(r *request) error {
	c, err := r.cluster()
	if err != nil {
		return err
	}
	return r.JSON(http.StatusOK, c)
}

func stepDown(r *request) error {
	var in struct {
		Node string `json:"node"`
	}
	if !r.Conn.View().Allows(r.Session.Actor, metadata.RuleManageServer, 0, 0) {
		return r.Refusal(galgo.CodeUnauthorized)
	}
	if err := r.decode(&in); err != nil {
		return err
	}
	if err := checkIsSelf(r.Conn.Cluster(), in.Node); err != nil {
		return err
	}
	groups, code := r.Conn.QueryNode(r.Context(), r.Session).StepDown(backend.StepDown{All: true})
	if code != galgo.CodeOK {
		return r.Refusal(code)
	}
	outcomes := map[backend.StepDownOutcome]int{}
	for _, g := range groups {
		outcomes[g.Outcome]++
	}
	return r.JSON(http.StatusOK, map[string]any{"node": in.Node, "handed_over": outcomes[backend.StepDownBegun], "kept": outcomes[backend.StepDownNoSuccessor]})
}

func checkIsSelf(membership backend.Membership, name string) error {
	self := membership.Nodes[membership.Self].Name
	switch at := slices.IndexFunc(membership.Nodes, func(n backend.Node) bool { return n.Name == name }); {
	case at < 0:
		return httpapi.Invalid("node", "the cluster has no node %q; this one is %q", name, self).Advise("GET /v1/cluster lists the nodes")
	case at != membership.Self:
		n := membership.Nodes[at]
		e := httpapi.Refuse(http.StatusConflict, "this is node %q; %q is at %s, port %d", self, name, n.Address, n.HTTP)
		e.CodeName, e.Field = "other_node", "node"
		return e.Advise("send the request there, or use galgo cluster step-down")
	}
	return nil
}

func getConfig(r *request) error {
	if !r.Conn.View().Allows(r.Session.Actor, metadata.RuleServerInfo, 0, 0) {
		return r.Refusal(galgo.CodeUnauthorized)
	}
	var settings []map[string]string
	for _, row := range config.Rows(*r.Server.Config, config.Sources{}) {
		settings = append(settings, map[string]string{"key": row.Key, "value": row.Value})
	}
	return r.JSON(http.StatusOK, map[string]any{"settings": settings})
}
