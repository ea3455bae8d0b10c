package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"galgo/client"
)

// statusFilter has the flags of galgo cluster status: what is shown.
type statusFilter struct {
	groups bool
	unwell bool
	only   []uint
	node   string
}

func clusterStatusCommand() *command {
	var f statusFilter
	return &command{
		use: "status", aliases: []string{"s"}, short: "Show each node's view of the cluster and of its consensus groups", args: exactly(0), connects: true,
		long: `Query every node for its view of the cluster and its state in each consensus group: role,
view, log view, commit point and replication lag. Group 0 is the metadata; every partition
has its own group. The exit status is 1 unless all nodes respond, agree on the leader, and are
healthy in all groups. JSON output has both nodes and groups. A cluster without a majority
accepts no logins: then the command shows which addresses of --tcp-server-address respond.

Below the table, each node reports its last complete scrub and the corruption that it has and
has not repaired; unrepaired corruption also makes the exit status 1. The last lines show the
feature level of the cluster and the nodes that block an upgrade of the level.`,
		example: "  galgo cluster status\n  galgo cluster status --groups --unwell\n  galgo cluster status --group 0 --output json",
		flags: func(fs *flagSet) {
			fs.BoolVar(&f.groups, "groups", false, "show a line for each group and node")
			fs.UintSliceVar(&f.only, "group", nil, "show only these groups (with --groups)")
			fs.BoolVar(&f.unwell, "unwell", false, "show only unhealthy replicas (with --groups)")
			fs.StringVar(&f.node, "node", "", "show only this node's report")
		},
		run: func(ctx context.Context, e *env, _ []string) error { return clusterStatus(ctx, e, &f) },
	}
}

// nodeAnswer is how a node sees its cluster.
type nodeAnswer struct {
	Name    string               `json:"name"`
	Address string               `json:"address"`
	Answers bool                 `json:"answers"`
	Millis  float64              `json:"answered_in_ms"`
	Leader  string               `json:"sees_as_leader"`
	Reaches int                  `json:"nodes_it_reaches"`
	Leads   int                  `json:"groups_it_leads"`
	Unwell  int                  `json:"groups_not_well"`
	Groups  []groupAnswer        `json:"groups"`
	Damage  *client.NodeDamage   `json:"damage,omitempty"`
	Level   *client.ClusterLevel `json:"level,omitempty"`
	Error   string               `json:"error,omitempty"`
}

// groupAnswer is the state of a node in a consensus group.
type groupAnswer struct {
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

var errUnwell = errors.New("the cluster is unhealthy: a node does not respond, the nodes disagree on the leader, or a replica is unhealthy")

func clusterStatus(ctx context.Context, e *env, f *statusFilter) error {
	e.globals.timeout = min(e.globals.timeout, 2*askTimeout)
	err := e.with(ctx, func(ctx context.Context, c *client.Client) error {
		m, err := c.ClusterMetadata(ctx)
		if err != nil {
			return err
		}
		login, err := e.login()
		if err != nil {
			return err
		}
		carried, err := e.transportOptions()
		if err != nil {
			return err
		}
		answers := make([]nodeAnswer, len(m.Nodes))
		for i, n := range m.Nodes {
			answers[i].Name, answers[i].Address = n.Name, net.JoinHostPort(n.Address, strconv.Itoa(int(n.TCP)))
		}
		askNodes(ctx, answers, append(carried, client.WithTransport(client.TCP), login), askStanding)
		compareGroups(answers)
		well := true
		for i := range answers {
			a := &answers[i]
			well = well && a.Answers && a.Leader != "" && a.Leader == answers[0].Leader && a.Reaches == len(answers) && a.Unwell == 0
		}
		for i := range answers {
			answers[i].Groups = f.choose(answers[i].Groups)
		}
		level := levelLines(answers)
		shown := slices.DeleteFunc(answers, func(a nodeAnswer) bool { return f.node != "" && a.Name != f.node })
		err = errors.Join(e.print(shown, f.table(shown)), e.tellDamage(shown))
		for _, line := range level {
			e.say("%s", line)
		}
		if !well {
			err = errors.Join(err, errUnwell)
		}
		return err
	})
	if silent, ok := errors.AsType[*noSignIn](err); ok {
		return e.showWhoAnswers(silent.answers)
	}
	return err
}

func (f *statusFilter) choose(groups []groupAnswer) []groupAnswer {
	return slices.DeleteFunc(groups, func(g groupAnswer) bool {
		return f.unwell && g.Health == healthWell || len(f.only) > 0 && !slices.Contains(f.only, uint(g.Group))
	})
}

func (f *statusFilter) table(answers []nodeAnswer) table {
	if !f.groups {
		return nodeTable(answers)
	}
	t := table{{"Group", "Stream", "Topic", "Partition", "Node", "Role", "Health", "View", "Log view", "Commit", "Lag", "Head"}}
	for _, a := range answers {
		for _, g := range a.Groups {
			t.add(g.Group, g.Stream, g.Topic, g.Partition, a.Name, g.Role, g.Health, g.View, g.LogView, g.Commit, numberCell(g.Lag), g.Head)
		}
	}
	return t
}

func nodeTable(answers []nodeAnswer) table {
	t := table{{"Name", "Address", "Answers", "Sees as leader", "Nodes it reaches", "View", "Log view", "Commit", "Lag", "Leads", "Not well", "Error"}}
	for i := range answers {
		a := &answers[i]
		var meta groupAnswer
		if len(a.Groups) > 0 && a.Groups[0].Group == 0 {
			meta = a.Groups[0]
		}
		t.add(a.Name, a.Address, a.took(), a.Leader, a.Reaches, meta.View, meta.LogView, meta.Commit, numberCell(meta.Lag), a.Leads, a.Unwell, a.Error)
	}
	return t
}

// took is how long the node took to answer, or "no".
func (a *nodeAnswer) took() string {
	if !a.Answers {
		return "no"
	}
	return strconv.FormatFloat(a.Millis, 'f', 1, 64) + " ms"
}

// askTimeout is how long a node may take to sign a client in and answer.
const askTimeout = 5 * time.Second

// askNodes connects to each node and asks it, all at the same time.
func askNodes(ctx context.Context, answers []nodeAnswer, options []client.Option, ask func(context.Context, *client.Client, *nodeAnswer) error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	options = append(options, client.WithRetryBudget(askTimeout))
	var all sync.WaitGroup
	for i := range answers {
		a := &answers[i]
		a.Groups = []groupAnswer{}
		all.Go(func() {
			c, err := client.Dial(ctx, a.Address, options...)
			if err == nil {
				err = ask(ctx, c, a)
				c.Close()
			}
			if err != nil {
				a.Error = err.Error()
			}
		})
	}
	all.Wait()
}

// answered notes that the node has answered a request that began then.
func (a *nodeAnswer) answered(begun time.Time) {
	a.Answers, a.Millis = true, float64(time.Since(begun).Microseconds())/1000
}

// Health of a node in a group.
const (
	healthWell         = "well"
	healthTransferring = "takes a checkpoint"
	healthLeaderless   = "hears no primary"
	healthBehind       = "behind"
)

// compareGroups sets the lag of each node: what any node knows to be committed, less what this one has
// applied.
func compareGroups(answers []nodeAnswer) {
	known := map[uint64]uint64{}
	for i := range answers {
		for _, g := range answers[i].Groups {
			known[g.Group] = max(known[g.Group], g.known)
		}
	}
	for i := range answers {
		a := &answers[i]
		for j := range a.Groups {
			g := &a.Groups[j]
			g.Lag = known[g.Group] - g.Commit
			if g.Health != healthWell {
				a.Unwell++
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

func groupAnswerOf(s client.GroupStatus) groupAnswer {
	g := groupAnswer{
		Group: s.Group, Stream: s.Stream, Topic: s.Topic, Partition: s.Partition, Role: roleBackup, Health: healthWell,
		View: s.View, LogView: s.LogView, Head: s.Head, Commit: s.CommitMin, known: s.CommitMax,
	}
	if s.Flags&client.GroupPrimary != 0 {
		g.Role = rolePrimary
	} else if s.State != 0 {
		g.Role = s.State.String()
	}
	switch {
	case s.Flags&client.GroupTransferring != 0:
		g.Health = healthTransferring
	case s.Flags&client.GroupLed == 0:
		g.Health = healthLeaderless
	case s.Flags&client.GroupReadable == 0:
		g.Health = healthBehind
	}
	return g
}

// askStanding asks a node how it sees the cluster, and how it stands in its groups.
func askStanding(ctx context.Context, c *client.Client, a *nodeAnswer) error {
	start := time.Now()
	m, err := c.ClusterMetadata(ctx)
	if err != nil {
		return err
	}
	a.answered(start)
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
		a.Groups = append(a.Groups, groupAnswerOf(g))
	}
	if err := askLevel(ctx, c, a); err != nil {
		return err
	}
	return askDamage(ctx, c, a)
}
