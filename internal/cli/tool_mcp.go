package cli

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	"galgo/client"
	"galgo/internal/protocol/httpapi/mcp"
)

type mcpFlags struct {
	url  string
	send bool
}

func mcpCommand() *command {
	var f mcpFlags
	return &command{
		use: "mcp", short: "Serve tools for assistants on stdin and stdout", args: exactly(0), connects: true, plain: true,
		long: `Serve the Model Context Protocol on stdin and stdout: streams, topics, groups and
their lag, reading and searching messages. The assistant's program starts it.

The tools use the server's HTTP API, with the permissions of the logged-in user.
The HTTP port is discovered, unless --url gives it.`,
		example: "  galgo mcp\n  GALGO_TOKEN=... galgo mcp --url https://galgo.example.com:3000 --allow-send",
		flags: func(fs *flagSet) {
			fs.StringVar(&f.url, "url", "", "URL of the server's HTTP API, instead of its address")
			fs.BoolVar(&f.send, "allow-send", false, "also offer the tool that sends messages")
		},
		run: f.run,
	}
}

func (f *mcpFlags) run(ctx context.Context, e *env, _ []string) error {
	err := f.takeURL(e)
	if err != nil {
		return err
	}
	t, err := e.target()
	if err != nil {
		return err
	}
	scheme := "http"
	if t.tls.Enabled {
		scheme = "https"
	}
	if f.url != "" && t.tls.Enabled && !strings.HasPrefix(strings.ToLower(f.url), "https:") {
		return usagef("--url %s has no TLS, which %s asks for: write https://", f.url, orElse(t.savedTLS, "a flag or a variable"))
	}
	by, err := e.credentials()
	if err != nil {
		return err
	}
	remote := mcp.Remote{Token: by.token, Username: by.username, Password: by.password, Timeout: e.globals.timeout}
	remote.TLS, err = t.tls.config()
	if err != nil {
		return err
	}
	remote.Locate = func(ctx context.Context) ([]string, error) {
		if f.url != "" {
			return []string{strings.TrimRight(f.url, "/")}, nil
		}
		return e.locateHTTP(ctx, by, t.transport, scheme)
	}
	return remote.Serve(ctx, Version, f.send, e.program.Stdin, e.program.Stdout)
}

var webPorts = map[string]string{"http": "80", "https": "443"}

// takeURL makes the host of --url the address, so that the secrets of other servers are not sent there.
func (f *mcpFlags) takeURL(e *env) error {
	u, err := url.Parse(f.url)
	switch {
	case f.url == "":
		return nil
	case e.globals.address != "":
		return usagef("--url and the address of the server exclude each other")
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil || strings.ContainsAny(f.url, "?#"):
		return usagef("--url: want a URL such as http://127.0.0.1:3000, without a password or a query")
	}
	e.globals.address = net.JoinHostPort(u.Hostname(), orElse(u.Port(), webPorts[u.Scheme]))
	return nil
}

// locateHTTP returns the URLs of the nodes whose addresses were given.
func (e *env) locateHTTP(ctx context.Context, by credentials, t client.Transport, scheme string) (urls []string, _ error) {
	var membership client.ClusterMetadata
	if err := e.withLogin(ctx, by.option(), func(ctx context.Context, c *client.Client) (err error) {
		membership, err = c.ClusterMetadata(ctx)
		return err
	}); err != nil {
		return nil, fmt.Errorf("%w. %s", err, strings.Join(hintsFor(err), " "))
	}
	for address := range strings.SplitSeq(e.serverAddress(), ",") {
		if at, ok := httpAddress(membership.Nodes, t, address); ok {
			urls = append(urls, scheme+"://"+at)
		}
	}
	if urls == nil {
		return nil, fmt.Errorf("the server at %s serves no HTTP, or its ports are forwarded; check its http.enabled and http.address, or start galgo mcp with --url", e.serverAddress())
	}
	return urls, nil
}

// httpAddress returns the HTTP address of the node at address. It keeps the given host, because the
// advertised one may only be valid inside the server's network. If no node has the given port, the
// port is forwarded, and the advertised HTTP port could lead to another server, so ok is false.
func httpAddress(nodes []client.ClusterNode, t client.Transport, address string) (_ string, ok bool) {
	host, port, _ := net.SplitHostPort(address)
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n client.ClusterNode) bool {
		return fmt.Sprint(portOf(n, t)) != port
	})
	if len(nodes) == 0 {
		return "", false
	}
	n := nodes[max(0, slices.IndexFunc(nodes, func(n client.ClusterNode) bool { return n.Address == host }))]
	return net.JoinHostPort(host, fmt.Sprint(n.HTTP)), n.HTTP != 0
}
