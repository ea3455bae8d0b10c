package cli

import (
	"context"
	"fmt"
	"time"

	"galgo"
	"galgo/client"
)

func pingCommand() *command {
	count := 1
	return &command{
		use: "ping", short: "Ping a server", args: exactly(0), connects: true,
		long:  "Ping a server and print each round-trip time. No login is needed.",
		flags: func(fs *flagSet) { fs.IntVarP(&count, "count", "c", count, "how many times") },
		run: func(ctx context.Context, e *env, _ []string) error {
			if count < 1 {
				return usagef("--count %d: want at least 1", count)
			}
			return ping(ctx, e, count)
		},
	}
}

type pingReport struct {
	Server     string    `json:"server"`
	Millis     []float64 `json:"answers_ms"`
	MinMillis  float64   `json:"min_ms"`
	MeanMillis float64   `json:"mean_ms"`
	MaxMillis  float64   `json:"max_ms"`
}

func ping(ctx context.Context, e *env, count int) error {
	c, err := e.dial(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	r := pingReport{Server: e.serverAddress()}
	t := table{{"Ping", "Answer"}}
	for i := range count {
		took, err := pingOnce(ctx, e, c)
		if err != nil {
			return err
		}
		r.add(took)
		t.add(i+1, took.Round(time.Microsecond))
	}
	if count > 1 {
		r.MeanMillis /= float64(count)
		e.say("min %.3f ms, mean %.3f ms, max %.3f ms", r.MinMillis, r.MeanMillis, r.MaxMillis)
	}
	return e.print(r, t)
}

// add counts one round trip. Until the last one is added, MeanMillis holds the sum of their times.
func (r *pingReport) add(took time.Duration) {
	ms := float64(took.Microseconds()) / 1000
	if len(r.Millis) == 0 {
		r.MinMillis, r.MaxMillis = ms, ms
	}
	r.Millis = append(r.Millis, ms)
	r.MinMillis, r.MaxMillis = min(r.MinMillis, ms), max(r.MaxMillis, ms)
	r.MeanMillis += ms
}

// pingDiagnoseAfter is how long ping waits for a response before it checks for a TLS mismatch.
const pingDiagnoseAfter = 500 * time.Millisecond

func pingOnce(ctx context.Context, e *env, c *client.Client) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, e.globals.timeout)
	defer cancel()
	// Without a login, a plaintext connect to a TLS port succeeds, and the client would retry until
	// the timeout.
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	defer time.AfterFunc(min(pingDiagnoseAfter, e.globals.timeout/2), func() {
		if hint := e.wrongTLS(ctx); hint != "" {
			fail(withHint(client.ErrDisconnected, hint))
		}
	}).Stop()
	start := time.Now()
	err := c.Ping(ctx)
	return time.Since(start), err
}

// connection is a connection to the server as it is printed.
type connection struct {
	ID        uint32       `json:"client_id"`
	UserID    *uint32      `json:"user_id"` // null before the login
	User      string       `json:"user,omitempty"`
	Address   string       `json:"address"`
	Transport string       `json:"transport"`
	Groups    uint32       `json:"consumer_groups"`
	Members   []membership `json:"memberships,omitempty"`
}

type membership struct {
	Stream uint32 `json:"stream_id"`
	Topic  uint32 `json:"topic_id"`
	Group  uint32 `json:"group_id"`
}

func connectionOf(i client.ClientInfo) connection {
	c := connection{ID: i.ClientID, Address: i.Address, Transport: i.Transport.String(), Groups: i.GroupsCount}
	if i.UserID != client.UserIDNone {
		c.UserID = &i.UserID
	}
	return c
}

func (c *connection) user() string {
	if c.UserID == nil {
		return "-"
	}
	return fmt.Sprint(*c.UserID)
}

// printConnection asks for the name of the user, which Iggy's protocol does not send. The caller may lack the right to that.
func printConnection(ctx context.Context, e *env, from *client.Client, d client.ClientDetails) error {
	c := connectionOf(d.ClientInfo)
	if c.UserID != nil {
		c.User, _ = userNameOf(ctx, from, galgo.NumericID(*c.UserID))
	}
	t := table{{"Property", "Value"}}
	t.add("Client ID", c.ID)
	t.add("User", orElse(c.User, "-"))
	t.add("User ID", c.user())
	t.add("Address", c.Address)
	t.add("Transport", c.Transport)
	t.add("Consumer groups", c.Groups)
	for _, g := range d.Groups {
		c.Members = append(c.Members, membership{g.StreamID, g.TopicID, g.GroupID})
		t.add("Member of", fmt.Sprintf("stream %d, topic %d, group %d", g.StreamID, g.TopicID, g.GroupID))
	}
	return e.print(c, t)
}

func meCommand() *command {
	return &command{
		use: "me", short: "Show how the server sees this connection", args: exactly(0), connects: true,
		run: func(ctx context.Context, e *env, _ []string) error {
			return e.with(ctx, func(ctx context.Context, c *client.Client) error {
				d, err := c.Me(ctx)
				if err != nil {
					return err
				}
				return printConnection(ctx, e, c, d)
			})
		},
	}
}

func clusterCommand() *command {
	return &command{
		use: "cluster", short: "The cluster", connects: true,
		subs: []*command{{
			use: "metadata", short: "Show the nodes and their roles", args: exactly(0), connects: true,
			run: clusterMetadata,
		}, clusterStatusCommand(), stepDownCommand(), transferRateCommand(), upgradeClusterCommand(), movesCommand(), balanceCommand(), scaleCommand(), recoverCommand()},
	}
}

type nodeView struct {
	Name      string `json:"name"`
	Address   string `json:"address"`
	TCP       uint16 `json:"tcp_port"`
	QUIC      uint16 `json:"quic_port"`
	HTTP      uint16 `json:"http_port"`
	WebSocket uint16 `json:"websocket_port"`
	Role      string `json:"role"`
	Status    string `json:"status"`
}

func clusterMetadata(ctx context.Context, e *env, _ []string) error {
	return e.with(ctx, func(ctx context.Context, c *client.Client) error {
		m, err := c.ClusterMetadata(ctx)
		if err != nil {
			return err
		}
		v := struct {
			Name  string     `json:"name"`
			Nodes []nodeView `json:"nodes"`
		}{m.Name, []nodeView{}}
		t := table{{"Name", "IP", "TCP", "QUIC", "HTTP", "WebSocket", "Role", "Status"}}
		for _, n := range m.Nodes {
			v.Nodes = append(v.Nodes, nodeView{n.Name, n.Address, n.TCP, n.QUIC, n.HTTP, n.WebSocket, n.Role.String(), n.Status.String()})
			t.add(n.Name, n.Address, n.TCP, n.QUIC, n.HTTP, n.WebSocket, n.Role, n.Status)
		}
		e.say("Cluster %s:", m.Name)
		return e.print(v, t)
	})
}

func optionsCommand() *command {
	return &command{
		use: "options SCOPE", short: "Describe the options of topics, streams or users", args: exactly(1), connects: true,
		long: "Describe the options of a scope: topic, stream or user.",
		run:  describeOptions,
	}
}

type optionDescription struct {
	Key         string `json:"key"`
	Kind        string `json:"kind"`
	Default     string `json:"default"`
	Description string `json:"description"`
}

func describeOptions(ctx context.Context, e *env, args []string) error {
	scopes := map[string]galgo.OptionScope{"topic": galgo.ScopeTopic, "stream": galgo.ScopeStream, "user": galgo.ScopeUser}
	scope, ok := scopes[args[0]]
	if !ok {
		return usagef("scope %q: want topic, stream or user", args[0])
	}
	return e.with(ctx, func(ctx context.Context, c *client.Client) error {
		options, err := c.DescribeOptions(ctx, scope)
		if err != nil {
			return err
		}
		all, t := []optionDescription{}, table{{"Key", "Kind", "Default", "Description"}}
		for _, o := range options {
			all = append(all, optionDescription{o.Key, o.Default.Kind.String(), o.Default.String(), o.Description})
			t.add(o.Key, o.Default.Kind, dualCell{plainOption(o.Key, o.Default), shownOption(client.TopicOption(o.Key, o.Default))}, o.Description)
		}
		return e.print(all, t)
	})
}
