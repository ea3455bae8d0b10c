package cli

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"galgo/client"
)

// defaultAddress is where commands look for a server. Transports other than TCP have other ports.
const (
	defaultHost    = "127.0.0.1"
	defaultAddress = defaultHost + ":8090"
)

// globals has the flags that all commands share.
type globals struct {
	output       string
	quiet        bool
	address      string
	username     string
	password     string
	token        string
	timeout      time.Duration
	context      string
	transport    string
	tls          tlsSettings
	noTLS        bool     // --tls=false
	firstAddress int      // The nodes at the addresses before it are catching up.
	anyNode      bool     // The command needs only the membership; see dialFirst.
	advertised   []string // addresses of the nodes, which are tried after the given ones
}

func (g *globals) outputFlags(fs *flagSet) {
	fs.StringVarP(&g.output, "output", "o", orElse(g.output, outputTable), "output format: table, words or json")
	fs.BoolVarP(&g.quiet, "quiet", "q", g.quiet, "print only errors to stderr")
}

func (g *globals) connectFlags(fs *flagSet) {
	fs.StringVarP(&g.address, "tcp-server-address", "a", g.address, "host:port of the server, or a comma-separated list (GALGO_ADDRESS; default "+defaultAddress+", or the transport's)")
	fs.StringVar(&g.address, "address", g.address, "")
	_ = fs.MarkHidden("address") // cannot fail: the flag exists
	fs.StringVar(&g.context, "context", g.context, "saved context to use, with its address, TLS and login (GALGO_CONTEXT)")
	refuseEmpty(fs, "context") // An unset variable in a script must not select the context in use.
	fs.StringVar(&g.transport, "transport", g.transport, "how to reach the server: tcp, quic or ws (GALGO_TRANSPORT; default tcp)")
	g.tls.flags(fs)
	flag := fs.Lookup("tls")
	flag.Value = &tlsSwitch{flag.Value, g}
	fs.StringVarP(&g.username, "username", "u", g.username, "user name (GALGO_USERNAME, IGGY_USERNAME)")
	fs.StringVarP(&g.password, "password", "p", g.password, "password (GALGO_PASSWORD, IGGY_PASSWORD); prompted for if missing")
	fs.StringVarP(&g.token, "token", "t", g.token, "personal access token, instead of user name and password (GALGO_TOKEN)")
	spanVar(fs, &g.timeout, "timeout", max(g.timeout, 30*time.Second), "timeout, including retries")
}

// otherEnv lists the environment variables that this package reads. The server must not mistake
// them for misspelt settings.
var otherEnv = []string{"GALGO_HOME", "GALGO_CONTEXT", "GALGO_SCHEMA_REGISTRY", "GALGO_ADDRESS", "GALGO_HTTP_URL", "GALGO_TRANSPORT", "GALGO_TLS", "GALGO_TLS_CA_FILE", "GALGO_TLS_CERT_FILE", "GALGO_TLS_KEY_FILE", "GALGO_TLS_DOMAIN", "GALGO_USERNAME", "GALGO_PASSWORD", "GALGO_TOKEN", "GALGO_SOURCE_PASSWORD"}

func orElse(s, otherwise string) string {
	if s == "" {
		return otherwise
	}
	return s
}

func (g *globals) check() error {
	switch {
	case g.output != "" && !isOutputFormat(g.output):
		return usagef("--output %s: want table, words or json", g.output)
	case g.timeout <= 0:
		return usagef("--timeout %v: want more than 0", g.timeout)
	}
	return nil
}

// connect connects to the server and logs in.
func (e *env) connect(ctx context.Context, opts ...client.Option) (*client.Client, error) {
	login, err := e.login()
	if err != nil {
		return nil, err
	}
	return e.dial(ctx, append(opts, login)...)
}

func (e *env) dial(ctx context.Context, opts ...client.Option) (*client.Client, error) {
	limited, cancel := context.WithTimeout(ctx, e.globals.timeout)
	defer cancel()
	t, err := e.target()
	if err != nil {
		return nil, err
	}
	transport, err := t.transportOptions()
	if err != nil {
		return nil, err
	}
	addresses := strings.Split(t.address, ",")
	addresses = slices.Concat(addresses[e.globals.firstAddress:], addresses[:e.globals.firstAddress])
	opts = slices.Concat([]client.Option{client.WithName("galgo-cli", Version), client.WithRetryBudget(e.globals.timeout)}, transport, opts)
	if e.globals.anyNode {
		c, err := dialFirst(limited, addresses, append(opts, client.WithConnectTimeout(e.globals.timeout)))
		return c, e.explainConnect(ctx, err)
	}
	// An unresponsive address must leave time for the others. The advertised ones count as one, because there may be a hundred.
	connectTimeout := e.globals.timeout / time.Duration(len(addresses)+min(len(e.globals.advertised), 1))
	others := slices.Concat(addresses[1:], e.globals.advertised)
	opts = append([]client.Option{client.WithAddresses(others...), client.WithConnectTimeout(connectTimeout)}, opts...)
	c, err := client.Dial(limited, addresses[0], opts...)
	return c, e.explainConnect(ctx, err)
}

// with connects, logs in and calls do, within the timeout.
func (e *env) with(ctx context.Context, do func(context.Context, *client.Client) error) (err error) {
	login, err := e.login()
	if err != nil {
		return err
	}
	return e.withLogin(ctx, login, do)
}

func (e *env) withLogin(ctx context.Context, login client.Option, do func(context.Context, *client.Client) error) error {
	for {
		err := e.withConnection(ctx, login, do)
		if !errors.Is(err, errCatchingUp) || !hasNextAddress(e) {
			return err
		}
		e.globals.firstAddress++
	}
}

func hasNextAddress(e *env) bool {
	return e.globals.firstAddress < strings.Count(e.serverAddress(), ",")
}

func (e *env) withConnection(ctx context.Context, login client.Option, do func(context.Context, *client.Client) error) (err error) {
	c, err := e.dial(ctx, login)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	limited, cancel := context.WithTimeout(ctx, e.globals.timeout)
	defer cancel()
	err = do(limited, c)
	if cause := restoreBehind(ctx, e, c, err); cause != nil {
		return cause
	}
	return explainStall(ctx, c, withMirrorHint(ctx, e, c, withProtectionHint(withUnfinishedJobsHint(err))))
}
