// Package apitest sends HTTP requests to nodes that it starts with package inprocess.
package apitest

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"

	"galgo/client"
	"galgo/internal/broker/auth"
	"galgo/internal/config"
	"galgo/internal/node"
	"galgo/internal/node/extras"
	"galgo/internal/storage/disk"
	"galgo/internal/testutil/inprocess"
)

// Node is a running node, as one user sees it.
type Node struct {
	URL   string // as http://127.0.0.1:41000
	Token string // sent with each request; initially root's
	// Node is a *node.Node. With that type, each importer would compile the generic types of the whole server.
	Node interface {
		Addr() net.Addr
		Bound() config.Bound
		CheckCertificates()
	}
	// Stop stops the node before the test ends.
	Stop func()

	t testing.TB
}

// Start runs a single node until the test ends. Root has the well-known name and password.
func Start(t testing.TB, change ...func(*config.Config)) *Node {
	t.Helper()
	return StartOn(t, nil, change...)
}

// StartOn is Start with a disk of the caller, or with a temporary directory if that is nil.
func StartOn(t testing.TB, d disk.Disk, change ...func(*config.Config)) *Node {
	t.Helper()
	return wrap(t, inprocess.Start(t, options(t, d, change))).SignIn(auth.WellKnown, auth.WellKnown)
}

// Launch is Start without a login, for a node that plain HTTP cannot reach.
func Launch(t testing.TB, change ...func(*config.Config)) *Node {
	t.Helper()
	return wrap(t, inprocess.Start(t, options(t, nil, change)))
}

// StartCluster is StartMembers for three nodes without ports for Kafka's protocol.
func StartCluster(t testing.TB, change ...func(*config.Config)) []*Node {
	t.Helper()
	members := inprocess.Members(t, "node-0", "node-1", "node-2")
	for i := range members {
		members[i].Ports.Kafka = 0
	}
	return StartMembers(t, members, change...)
}

// StartMembers runs a cluster until the test ends. All nodes carry the token of one login.
func StartMembers(t testing.TB, members []config.Node, change ...func(*config.Config)) []*Node {
	t.Helper()
	nodes := LaunchMembers(t, members, change...)
	token := nodes[0].SignIn(auth.WellKnown, auth.WellKnown).Token
	for _, n := range nodes {
		n.Token = token
	}
	return nodes
}

// LaunchMembers is StartMembers without a login.
func LaunchMembers(t testing.TB, members []config.Node, change ...func(*config.Config)) (nodes []*Node) {
	t.Helper()
	var all []node.Options
	for i := range members {
		member := func(c *config.Config) {
			c.Cluster.Enabled, c.Cluster.Nodes, c.Cluster.ReplicaID = true, slices.Clone(members), i
		}
		all = append(all, options(t, nil, append([]func(*config.Config){member}, change...)))
	}
	for _, n := range inprocess.StartCluster(t, all...) {
		nodes = append(nodes, wrap(t, n))
	}
	return nodes
}

func options(t testing.TB, d disk.Disk, changes []func(*config.Config)) node.Options {
	o := inprocess.Options(t)
	o.Disk, o.Extras, o.Version = d, extras.All(), "0.0.0-test"
	o.Log = slog.New(warningsOnly{slog.NewTextHandler(t.Output(), nil)})
	o.Config.QUIC.Enabled, o.Config.WebSocket.Enabled, o.Config.WAL.Limit = false, false, 32<<20
	for _, change := range changes {
		change(&o.Config)
	}
	return o
}

func wrap(t testing.TB, n *inprocess.Node) *Node {
	return &Node{URL: "http://" + n.Bound().HTTP, Node: n.Node, Stop: func() { n.Stop() }, t: t}
}

// With returns the node with another token; "" sends no credentials.
func (n *Node) With(token string) *Node {
	other := *n
	other.Token = token
	return &other
}

// In is the node for a subtest.
func (n *Node) In(t testing.TB) *Node {
	other := *n
	other.t = t
	return &other
}

// SignIn is the node as a user sees it.
func (n *Node) SignIn(name, password string) *Node {
	n.t.Helper()
	var out struct {
		AccessToken struct{ Token string } `json:"access_token"`
	}
	n.Do("POST /users/login", fmt.Sprintf(`{"username":%q,"password":%q}`, name, password)).Want(http.StatusOK).Into(&out)
	return n.With(out.AccessToken.Token)
}

// Client is a client of the binary protocol that has signed in as root.
func (n *Node) Client() *client.Client {
	n.t.Helper()
	c, err := client.Dial(context.Background(), n.Node.Addr().String(), client.WithPassword(auth.WellKnown, auth.WellKnown))
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { c.Close() })
	return c
}

// Open sends a request such as "GET /ping", and leaves the response body to the caller. Headers are
// written as "Name: value". The request body is JSON unless a header says otherwise.
func (n *Node) Open(line, body string, headers ...string) *http.Response {
	n.t.Helper()
	method, path, _ := strings.Cut(line, " ")
	request, err := http.NewRequestWithContext(n.t.Context(), method, n.URL+path, strings.NewReader(body))
	if err != nil {
		n.t.Fatal(err)
	}
	request.Header.Set("Content-Type", "application/json")
	if n.Token != "" {
		request.Header.Set("Authorization", "Bearer "+n.Token)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		request.Header.Set(name, value)
	}
	request.Host = request.Header.Get("Host")
	response, err := http.DefaultTransport.RoundTrip(request)
	if err != nil {
		n.t.Fatalf("%s: %v", line, err)
	}
	return response
}

// Response is a response with its whole body.
type Response struct {
	Status int
	Header http.Header
	Body   string

	t    testing.TB
	line string
}

// Do is Open, and reads the response.
func (n *Node) Do(line, body string, headers ...string) Response {
	n.t.Helper()
	response := n.Open(line, body, headers...)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		n.t.Fatalf("%s: %v", line, err)
	}
	return Response{response.StatusCode, response.Header, string(text), n.t, line}
}

// Want fails the test unless the response has the status, and each of the texts in its body.
func (a Response) Want(status int, texts ...string) Response {
	a.t.Helper()
	ok := a.Status == status
	for _, text := range texts {
		ok = ok && strings.Contains(a.Body, text)
	}
	if !ok {
		a.t.Fatalf("%s: got %d %.2000s\nwant %d with %q", a.line, a.Status, a.Body, status, texts)
	}
	return a
}

// Into decodes the JSON body.
func (a Response) Into(v any) {
	a.t.Helper()
	if err := json.Unmarshal([]byte(a.Body), v); err != nil {
		a.t.Fatalf("%s: %v in %.2000s", a.line, err, a.Body)
	}
}

// warningsOnly prints only warnings and errors, but is enabled for INFO, because otherwise a node keeps no audit records.
type warningsOnly struct{ slog.Handler }

func (h warningsOnly) Handle(ctx context.Context, r slog.Record) error {
	if r.Level < slog.LevelWarn {
		return nil
	}
	return h.Handler.Handle(ctx, r)
}

func (h warningsOnly) WithAttrs(attrs []slog.Attr) slog.Handler {
	return warningsOnly{h.Handler.WithAttrs(attrs)}
}
