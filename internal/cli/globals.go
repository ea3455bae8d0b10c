package cli

import (
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"galgo/client"
	"galgo/internal/broker/auth"
)

// defaultAddress is where commands look for a server. Transports other than TCP have other ports.
const defaultAddress = "127.0.0.1:8090"

// The default credentials of a new server that binds only loopback addresses. Commands use them if
// no others are given and the server is on this machine.
const (
	defaultUsername = "iggy"
	defaultPassword = "iggy"
)

// globals has the flags that all commands share.
type globals struct {
	output         string
	quiet          bool
	address        string
	username       string
	password       string
	token          string
	timeout        time.Duration
	transportFlags transportFlags
	firstAddress   int      // The nodes at the addresses before it are catching up.
	anyNode        bool     // The command needs only the membership; see dialFirst.
	advertised     []string // addresses of the nodes, which are tried after the given ones
}

func (g *globals) outputFlags(fs *flagSet) {
	fs.StringVarP(&g.output, "output", "o", orElse(g.output, outputTable), "output format: table, words or json")
	fs.BoolVarP(&g.quiet, "quiet", "q", g.quiet, "print only errors to stderr")
}

func (g *globals) connectFlags(fs *flagSet) {
	fs.StringVarP(&g.address, "tcp-server-address", "a", g.address, "host:port of the server, or a comma-separated list (GALGO_ADDRESS; default "+defaultAddress+", or the transport's)")
	fs.StringVar(&g.address, "address", g.address, "")
	_ = fs.MarkHidden("address") // cannot fail: the flag exists
	g.transportFlags.flags(fs)
	fs.StringVarP(&g.username, "username", "u", g.username, "user name (GALGO_USERNAME, IGGY_USERNAME)")
	fs.StringVarP(&g.password, "password", "p", g.password, "password (GALGO_PASSWORD, IGGY_PASSWORD); prompted for if missing")
	fs.StringVarP(&g.token, "token", "t", g.token, "personal access token, instead of user name and password (GALGO_TOKEN)")
	fs.DurationVar(&g.timeout, "timeout", max(g.timeout, 30*time.Second), "timeout, including retries")
}

// otherEnv lists the environment variables that this package reads. The server must not mistake
// them for misspelt settings.
var otherEnv = []string{"GALGO_HOME", "GALGO_SCHEMA_REGISTRY", "GALGO_ADDRESS", "GALGO_HTTP_URL", "GALGO_TRANSPORT", "GALGO_TLS", "GALGO_TLS_CA_FILE", "GALGO_TLS_CERT_FILE", "GALGO_TLS_KEY_FILE", "GALGO_TLS_DOMAIN", "GALGO_USERNAME", "GALGO_PASSWORD", "GALGO_TOKEN", "GALGO_SOURCE_PASSWORD"}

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

// serverAddress returns the comma-separated server addresses for the chosen transport.
func (e *env) serverAddress() string {
	t, _ := e.transport() // connecting reports the error
	return e.addressOf(t)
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
	transport, err := e.transportOptions()
	if err != nil {
		return nil, err
	}
	if err := e.checkAddress(); err != nil {
		return nil, err
	}
	addresses := strings.Split(e.serverAddress(), ",")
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
	return explainStall(ctx, c, withMirrorHint(ctx, e, c, withProtectionHint(err)))
}

type credentials struct{ token, username, password string }

func (c credentials) option() client.Option {
	if c.token != "" {
		return client.WithToken(c.token)
	}
	return client.WithPassword(c.username, c.password)
}

func (e *env) login() (client.Option, error) {
	c, err := e.credentials()
	return c.option(), err
}

// credentials returns a token, or a user name and a password. It takes them from the first
// of these that has some:
//
//   - the flags
//   - the remembered login (galgo login)
//   - the context in use
//   - the environment
//   - the client certificate
//   - the defaults, if the server is on this machine
func (e *env) credentials() (credentials, error) {
	if err := e.checkAddress(); err != nil { // before prompting for a password
		return credentials{}, err
	}
	g := &e.globals
	p, err := e.profile()
	if err != nil {
		return credentials{}, err
	}
	username, password, token := g.username, g.password, g.token
	if username == "" && token == "" {
		if session := p.Sessions[e.serverAddress()]; !e.ignoreLogin && session.valid(time.Now()) {
			return credentials{token: session.Token}, nil
		}
		c := p.context()
		if at := e.globals.address; at != "" && at != c.Address {
			c = profileContext{} // its secrets are for another server
		}
		username, token, password = c.Username, c.Token, orElse(password, c.Password)
	}
	if username == "" && token == "" {
		username, token = orElse(e.getenv("GALGO_USERNAME"), e.getenv("IGGY_USERNAME")), e.getenv("GALGO_TOKEN")
	}
	password = orElse(password, orElse(e.getenv("GALGO_PASSWORD"), e.getenv("IGGY_PASSWORD")))
	switch {
	case token != "" && g.username != "":
		return credentials{}, usagef("--token and --username exclude each other")
	case token != "":
		return credentials{token: token}, nil
	case username == "" && password == "" && clientCertFile(e) != "":
		return credentials{token: auth.CertificateToken}, nil
	case username == "" && password == "" && areLoopback(e.serverAddress()):
		return credentials{username: defaultUsername, password: defaultPassword}, nil
	case username == "":
		return credentials{}, usagef("no user name: give --username, or set GALGO_USERNAME")
	case password == "":
		if password, err = e.promptPassword(username); err != nil {
			return credentials{}, err
		}
		g.password = password // A command that connects twice asks once.
	}
	return credentials{username: username, password: password}, nil
}

func isLoopback(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return false
	}
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// promptPassword prompts for a user's password on the terminal.
func (e *env) promptPassword(username string) (string, error) {
	if f, ok := e.program.Stdin.(*os.File); !ok || !isTerminal(f) {
		return "", usagef("no password for %s: give --password, or set GALGO_PASSWORD", username)
	}
	return e.promptSecret("Password for " + username)
}
