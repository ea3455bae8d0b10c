package cli

import (
	"context"
	"strings"

	"galgo/client"
)

func clientCommand() *command {
	allNodes := false
	return &command{
		use: "client", short: "Connections of the server", connects: true,
		subs: []*command{
			{
				use: "list", short: "List the connections", args: exactly(0), connects: true,
				long: "List the connections of the node in every protocol, with their users, names and groups.\nA Kafka client has several, and shows its group on the one to its coordinator.",
				flags: func(fs *flagSet) {
					fs.BoolVar(&allNodes, "all-nodes", false, "those of all nodes, and also those of HTTP clients, which have no id")
				},
				run: func(ctx context.Context, e *env, _ []string) error {
					return e.with(ctx, func(ctx context.Context, c *client.Client) error { return clientList(ctx, e, c, allNodes) })
				},
			},
			{
				use: "get CLIENT_ID", short: "Show a connection", args: exactly(1), connects: true,
				run: clientGet,
			},
		},
	}
}

// listedConnection is a connection with what only its list shows.
type listedConnection struct {
	connection
	Protocol   string   `json:"protocol"`
	Name       string   `json:"name"`
	User       string   `json:"user"`
	Node       string   `json:"node"`
	GroupNames []string `json:"groups"`
}

func clientList(ctx context.Context, e *env, c *client.Client, allNodes bool) error {
	conns, nodes, err := c.Admin().Connections(ctx, allNodes)
	if err != nil {
		return err
	}
	all, t := []listedConnection{}, table{{"Client ID", "User ID", "Address", "Transport", "Consumer Groups", "Protocol", "User", "Node", "Groups", "Name"}}
	for _, i := range conns {
		if i.ID == 0 && !allNodes { // Scripts pass each id of this list to galgo client get.
			continue
		}
		v := listedConnection{connection{ID: i.ID, UserID: i.UserID, Address: i.Address, Transport: i.Transport, Groups: uint32(max(i.Memberships, len(i.Groups)))}, i.Protocol, i.Name, i.User, i.Node, i.Groups}
		all = append(all, v)
		t.add(v.ID, v.user(), v.Address, v.Transport, v.Groups, v.Protocol, orElse(v.User, "-"), v.Node, orElse(strings.Join(v.GroupNames, ","), "-"), orElse(v.Name, "-"))
	}
	sayMissingNodes(e, nodes)
	return e.print(all, t)
}

func sayMissingNodes(e *env, nodes []client.ReportingNode) {
	for _, n := range nodes {
		if !n.Answered {
			e.say("Node %s is missing from this list: it did not respond.", n.Name)
		} else if n.Disabled {
			e.say("Node %s keeps no audit records: its system.logging.audit is false.", n.Name)
		}
	}
}

func clientGet(ctx context.Context, e *env, args []string) error {
	id, err := parseUint32("CLIENT_ID", args[0])
	if err != nil {
		return err
	}
	return e.with(ctx, func(ctx context.Context, c *client.Client) error {
		d, err := c.ClientByID(ctx, id)
		if err != nil {
			return err
		}
		return printConnection(ctx, e, c, d)
	})
}
