package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"galgo"
	"galgo/client"
)

// statusFilter has the flags of galgo cluster status, which select what is shown.
type statusFilter struct {
	groups    bool
	unhealthy bool
	only      []uint
	node      string
	details   bool
}

func clusterStatusCommand() *command {
	var f statusFilter
	return &command{
		use: "status", short: "Say whether the cluster is healthy, and show its nodes", args: exactly(0), connects: true,
		long: `Say whether the cluster is healthy, and show each node: whether it answers, which node it takes
for the leader of the metadata, and how many of its replicas are leaders, or are behind.
Corruption, nodes that catch up, and a feature level that can be raised follow the table.
A cluster without a majority accepts no logins: then the command shows which addresses of
--tcp-server-address respond.

--details adds the view, log view, commit point and lag of the metadata, the last scrubs, the
level and the cluster id. A pipe always gets these, and JSON has nodes, groups and problems.
--groups shows each consensus group: number 0 is the metadata, and every partition has its own.

The last lines have the problems, each with its node or topics and the next step: unavailable
or under-replicated partitions, nodes that do not respond, full disks, failing backups,
corruption, rejected certificates and more. They make the exit status 1. Lines that begin with
Warning, such as that of a certificate that expires soon, do not.`,
		example: "  galgo cluster status\n  galgo cluster status --unwell\n  galgo cluster status --group 0 --output json",
		flags: func(fs *flagSet) {
			fs.BoolVar(&f.details, "details", false, "also show the state of consensus, the scrubs and the level")
			fs.BoolVar(&f.groups, "groups", false, "show a line for each consensus group and node")
			fs.UintSliceVar(&f.only, "group", nil, "show only these consensus groups (implies --groups)")
			fs.BoolVar(&f.unhealthy, "unwell", false, "show only unhealthy replicas (implies --groups)")
			fs.StringVar(&f.node, "node", "", "show only this node's report")
		},
		run: func(ctx context.Context, e *env, _ []string) error { return clusterStatus(ctx, e, &f) },
	}
}

// nodeStatus is one node's view of its cluster.
type nodeStatus struct {
	Name      string                `json:"name"`
	Address   string                `json:"address"`
	Responds  bool                  `json:"answers"`
	Millis    float64               `json:"answered_in_ms"`
	Leader    string                `json:"sees_as_leader"`
	Reaches   int                   `json:"nodes_it_reaches"`
	Leads     int                   `json:"groups_it_leads"`
	Unhealthy int                   `json:"groups_not_well"`
	Groups    []replicaStatus       `json:"groups"`
	Damage    *client.NodeDamage    `json:"damage,omitempty"`
	Transfers *client.NodeTransfers `json:"transfers,omitempty"`
	Level     *client.ClusterLevel  `json:"level,omitempty"`
	Problems  problemList           `json:"problems,omitempty"` // its own, and those of the whole cluster
	Error     string                `json:"error,omitempty"`

	metadata    replicaStatus // group 0, which stays when Groups is filtered
	unreachable bool          // for the node that has listed the members
	dialAddress string        // replaces Address if it is set; see target.nodeAddress
	undialable  error
}

// replicaStatus is the state of a node in one consensus group.
type replicaStatus struct {
	Group     uint64 `json:"group"`
	Stream    uint32 `json:"stream_id"`
	Topic     uint32 `json:"topic_id"`
	Partition uint32 `json:"partition_id"`
	Role      string `json:"role"`
	Health    string `json:"health"`
	View      uint32 `json:"view"`
	LogView   uint32 `json:"log_view"`
	Head      uint64 `json:"head"`
	Commit    uint64 `json:"commit"`
	Lag       uint64 `json:"lag"` // ops that another node knows to be committed and this one has not applied
	known     uint64
}

func clusterStatus(ctx context.Context, e *env, f *statusFilter) error {
	e.globals.timeout, e.globals.anyNode = min(e.globals.timeout, 2*queryTimeout), true
	err := e.with(ctx, func(ctx context.Context, c *client.Client) error {
		statuses, options, err := e.clusterNodes(ctx, c)
		if err != nil {
			return err
		}
		problems, moves := queryCluster(ctx, c, statuses, options)
		for i := range statuses {
			a := &statuses[i]
			a.Groups, a.Problems = f.choose(a.Groups), problems.where(func(p client.Problem) bool { return p.Node == "" || p.Node == a.Name })
		}
		brief := e.humanized() && !f.details && e.globals.output != outputJSON
		level, tier := levelLines(statuses, brief), queryTier(ctx, c)
		e.say("%s", problems.verdict(len(statuses)))
		shown := slices.DeleteFunc(statuses, func(a nodeStatus) bool { return f.node != "" && a.Name != f.node })
		err = e.print(shown, f.table(shown, e.humanized()))
		e.printCorruption(shown, brief)
		e.printTransfers(shown)
		moves.UnderReplicated = 0 // The problems tell them from the unavailable ones.
		sayMoves(e, moves)
		sayTier(e, tier)
		for _, line := range level {
			e.say("%s", line)
		}
		return errors.Join(err, problems.report(e, "the cluster is unhealthy"))
	})
	if silent, ok := errors.AsType[*loginStalledError](err); ok {
		return e.printReachability(silent.statuses)
	}
	return err
}

// queryCluster fills in the statuses, and returns what concerns all nodes.
func queryCluster(ctx context.Context, c *client.Client, statuses []nodeStatus, options []client.Option) (problemList, client.MoveList) {
	problems := queryProblems(ctx, c)
	queryNodes(ctx, statuses, options, queryStatus)
	compareGroups(statuses)
	moves, err := queryMoves(ctx, c)
	if len(problems.unhealthy()) == 0 {
		problems.addFromTable(statuses, moves)
	}
	if err != nil {
		problems.add(unanswered, "", "the moves of replicas are unknown: %s", oneLine(err))
	}
	problems.addUnanswered(statuses)
	return problems, moves
}

func queryMoves(ctx context.Context, c *client.Client) (client.MoveList, error) {
	moves, err := c.Admin().Moves(ctx)
	if code, _ := galgo.CodeOf(err); code == galgo.CodeFeatureUnavailable { // A single node moves nothing.
		return client.MoveList{}, nil
	}
	return moves, err
}

// clusterNodes returns the name and address of each node, and the options for connecting to them.
func (e *env) clusterNodes(ctx context.Context, c *client.Client) ([]nodeStatus, []client.Option, error) {
	m, err := c.ClusterMetadata(ctx)
	if err != nil {
		return nil, nil, err
	}
	options, err := e.nodeOptions()
	statuses := make([]nodeStatus, len(m.Nodes))
	for i, n := range m.Nodes {
		statuses[i].Name, statuses[i].Address = n.Name, advertisedAddress(n, client.TCP)
		statuses[i].dialAddress, statuses[i].undialable = e.server().nodeAddress(ctx, m, n, client.TCP)
		statuses[i].unreachable = n.Status == client.NodeUnreachable
	}
	return statuses, options, err
}

func (f *statusFilter) choose(groups []replicaStatus) []replicaStatus {
	return slices.DeleteFunc(groups, func(g replicaStatus) bool {
		return f.unhealthy && g.Health == healthWell || len(f.only) > 0 && !slices.Contains(f.only, uint(g.Group))
	})
}

func (f *statusFilter) table(statuses []nodeStatus, humanized bool) table {
	switch {
	case f.groups || f.unhealthy || len(f.only) > 0:
		return replicaTable(statuses)
	case humanized:
		return nodeTableForPeople(statuses, f.details)
	}
	return nodeTable(statuses)
}

func replicaTable(statuses []nodeStatus) table {
	t := table{{consensusGroupColumn, "Stream", "Topic", "Partition", "Node", "Role", "Health", "View", "Log view", "Commit", "Lag", "Head"}}
	for _, a := range statuses {
		for _, g := range a.Groups {
			t.add(g.Group, g.Stream, g.Topic, g.Partition, a.Name, inLeaderWords(g.Role), inLeaderWords(g.Health), g.View, g.LogView, g.Commit, numberCell(g.Lag), g.Head)
		}
	}
	return t
}

func nodeTableForPeople(statuses []nodeStatus, details bool) table {
	t := table{{"Name", "Address", "Answers", "Sees as leader", "Nodes it reaches", "Leads", "Replicas behind"}}
	if details {
		t[0] = append(t[0], "View", "Log view", "Commit", "Lag")
	}
	hasErrors := slices.ContainsFunc(statuses, func(a nodeStatus) bool { return a.Error != "" })
	if hasErrors {
		t[0] = append(t[0], "Error")
	}
	for i := range statuses {
		a := &statuses[i]
		row := []any{a.Name, a.Address, a.took(), a.Leader, a.Reaches, a.Leads, a.Unhealthy}
		if details {
			row = append(row, a.metadata.View, a.metadata.LogView, a.metadata.Commit, numberCell(a.metadata.Lag))
		}
		if hasErrors {
			row = append(row, a.Error)
		}
		t.add(row...)
	}
	return t
}

// nodeTable has the columns on which scripts rely.
func nodeTable(statuses []nodeStatus) table {
	t := table{{"Name", "Address", "Answers", "Sees as leader", "Nodes it reaches", "View", "Log view", "Commit", "Lag", "Leads", "Not well", "Error"}}
	for i := range statuses {
		a := &statuses[i]
		meta := a.metadata
		t.add(a.Name, a.Address, a.took(), a.Leader, a.Reaches, meta.View, meta.LogView, meta.Commit, numberCell(meta.Lag), a.Leads, a.Unhealthy, a.Error)
	}
	return t
}

// took returns the node's response time, or "no".
func (a *nodeStatus) took() string {
	if !a.Responds {
		return "no"
	}
	return strconv.FormatFloat(a.Millis, 'f', 1, 64) + " ms"
}

// queryTimeout limits the login and the queries at one node.
const queryTimeout = 5 * time.Second

// loginWait limits how long the queries wait for the login at the slowest node.
const loginWait = time.Second

// queryNodes connects to all nodes concurrently, and calls query for each. A login and a logout are operations of the
// metadata. So the queries follow all logins and precede all logouts, or a node that responds early would seem to lag.
func queryNodes(ctx context.Context, statuses []nodeStatus, options []client.Option, query func(context.Context, *client.Client, *nodeStatus) error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	options = append(options, client.WithRetryBudget(queryTimeout))
	loggingIn, loggedIn := context.WithTimeout(ctx, loginWait)
	var logins, queries, all sync.WaitGroup
	logins.Add(len(statuses))
	queries.Add(len(statuses))
	for i := range statuses {
		a := &statuses[i]
		a.Groups = []replicaStatus{}
		all.Go(func() {
			c, err := a.dial(ctx, options)
			logins.Done()
			if err != nil {
				a.Error = a.whyNoLogin(err)
				queries.Done()
				return
			}
			defer c.Close()
			<-loggingIn.Done()
			if err := query(ctx, c, a); err != nil {
				a.Error = oneLine(err)
			}
			queries.Done()
			queries.Wait()
		})
	}
	logins.Wait()
	loggedIn()
	all.Wait()
}

func (a *nodeStatus) dial(ctx context.Context, options []client.Option) (*client.Client, error) {
	if a.undialable != nil {
		return nil, a.undialable
	}
	return client.Dial(ctx, orElse(a.dialAddress, a.Address), options...)
}

// whyNoLogin describes the error of connecting to the node.
func (a *nodeStatus) whyNoLogin(err error) string {
	switch {
	case !isTransient(err):
		return oneLine(err)
	case a.unreachable:
		return "it runs, but is cut off from the other nodes and refuses logins: check the network between them"
	}
	return "it runs, but refuses logins: it may be cut off, far behind or overloaded; galgo health there says which"
}

func oneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }

// responded sets the node's response time, for a request that was sent at begun.
func (a *nodeStatus) responded(begun time.Time) {
	a.Responds, a.Millis = true, float64(time.Since(begun).Microseconds())/1000
}

// Health of a node in a group.
const (
	healthWell         = "well"
	healthTransferring = "takes a checkpoint"
	healthLeaderless   = "hears no primary"
	healthBehind       = "behind"
)

// compareGroups sets the lag of each replica: the highest commit point that any node knows, minus
// the op that the replica has applied. It also counts each node's primaries and unhealthy replicas.
func compareGroups(statuses []nodeStatus) {
	known := map[uint64]uint64{}
	for i := range statuses {
		for _, g := range statuses[i].Groups {
			known[g.Group] = max(known[g.Group], g.known)
		}
	}
	for i := range statuses {
		a := &statuses[i]
		for j := range a.Groups {
			g := &a.Groups[j]
			g.Lag = known[g.Group] - g.Commit
			if g.Group == 0 {
				a.metadata = *g
			}
			if g.Health != healthWell {
				a.Unhealthy++
			}
			if g.Role == rolePrimary {
				a.Leads++
			}
		}
	}
}

const (
	rolePrimary = "primary"
	roleBackup  = "backup"
)

func replicaStatusOf(s client.GroupStatus) replicaStatus {
	g := replicaStatus{
		Group: s.Group, Stream: s.Stream, Topic: s.Topic, Partition: s.Partition, Role: roleBackup, Health: healthWell,
		View: s.View, LogView: s.LogView, Head: s.Head, Commit: s.CommitMin, known: s.CommitMax,
	}
	if s.Flags&client.GroupPrimary != 0 {
		g.Role = rolePrimary
	} else if s.State != 0 {
		g.Role = s.State.String()
	}
	switch {
	case s.State == client.GroupLearner && s.Group != 0: // It is behind by design. If its group needs it, that is under-replicated.
	case s.Flags&client.GroupTransferring != 0:
		g.Health = healthTransferring
	case s.Flags&client.GroupLed == 0:
		g.Health = healthLeaderless
	case s.Flags&client.GroupReadable == 0:
		g.Health = healthBehind
	}
	return g
}

// queryStatus fetches a node's view of the cluster and its state in each consensus group.
func queryStatus(ctx context.Context, c *client.Client, a *nodeStatus) error {
	start := time.Now()
	m, err := c.ClusterMetadata(ctx)
	if err != nil {
		return err
	}
	a.responded(start)
	for _, n := range m.Nodes {
		if n.Role == client.RoleLeader {
			a.Leader = n.Name
		}
		if n.Status == client.NodeHealthy {
			a.Reaches++
		}
	}
	groups, err := c.Groups(ctx)
	if err != nil {
		return fmt.Errorf("get consensus groups: %w", err)
	}
	for _, g := range groups.Groups {
		a.Groups = append(a.Groups, replicaStatusOf(g))
	}
	if err := queryLevel(ctx, c, a); err != nil {
		return err
	}
	return errors.Join(queryTransfers(ctx, c, a), queryCorruption(ctx, c, a))
}
