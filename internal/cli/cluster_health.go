package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"galgo/internal/cli/escape"
	"galgo/internal/config"
)

const (
	healthPort        = "9600"          // of the shipped configurations
	healthTimeout     = 4 * time.Second // a node takes 3 s to detect a stuck event loop, and probes allow 5 s
	healthResponseMax = 1 << 20
)

// healthResponse is the body of a response of /readyz or /livez.
type healthResponse struct {
	OK       bool     `json:"ok"`
	Phase    string   `json:"phase"`
	WaitsFor []string `json:"waits_for,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
}

type healthFlags struct {
	server  serverInput
	live    bool
	timeout time.Duration
}

func healthCommand() *command {
	var f healthFlags
	return &command{
		use: "health [ADDRESS]", short: "Check whether a node is ready, or live", args: between(0, 1),
		long: `Check whether a node is ready to serve, and print what it is waiting for if not.
The exit status is 0 or 1, as container health checks require. No login is needed.

ADDRESS is the node's admin.address. Without it, that setting is read from the
server's file and variables, as galgo config does.`,
		example: "  galgo health\n  galgo health --live 127.0.0.1:9600",
		flags: func(fs *flagSet) {
			f.server.fs = fs
			fs.String("config", "", "the server's configuration file")
			fs.StringArrayVar(&f.server.set, "set", nil, "KEY=VALUE, as it is given to the server (repeat)")
			fs.BoolVar(&f.live, "live", false, "check liveness (/livez) instead of readiness (/readyz)")
			spanVar(fs, &f.timeout, "timeout", healthTimeout, "how long to wait for the response")
		},
		run: f.run,
	}
}

func (f *healthFlags) run(ctx context.Context, e *env, args []string) error {
	address, err := f.address(e, args)
	if err != nil {
		return err
	}
	path, verdict := "/readyz", "ready"
	if f.live {
		path, verdict = "/livez", "live"
	}
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	s, err := getHealth(ctx, "http://"+address+path)
	if err != nil {
		return withHint(err, "Is a node running, and is "+escape.Text(address)+" its admin.address? admin.address differs from the address for clients.")
	}
	if !s.OK {
		verdict = "not " + verdict
		err = fmt.Errorf("the node at %s is %s", address, verdict)
	}
	if s.OK || s.Phase != "serving" { // That phase only means that the listeners are open, and explains no failure.
		verdict += ": " + s.Phase
	}
	t := table{{verdict}}
	for _, what := range s.WaitsFor {
		t.add("waits for " + what)
	}
	for _, what := range s.Warnings {
		t.add("warning: " + what)
	}
	return errors.Join(e.print(s, t), err)
}

// address returns the host:port to check. Its errors are not usage errors, because Docker reserves
// exit status 2.
func (f *healthFlags) address(e *env, args []string) (string, error) {
	if len(args) > 0 {
		address := strings.TrimSuffix(strings.TrimPrefix(strings.TrimSpace(args[0]), "http://"), "/")
		if address == "" || strings.ContainsAny(address, "/,@?# ") {
			return "", fmt.Errorf("ADDRESS %q: want the host or host:port of one node; --live chooses the path", args[0])
		}
		return config.Dialable(withPorts(address, healthPort)), nil
	}
	if e.globals.address != "" {
		return "", errors.New("-a is the address for clients: give the node's admin.address as an argument, galgo health ADDRESS")
	}
	in := f.server.load(e)
	c, _, err := config.Load(in)
	if err != nil { // The server may have flags that complete the settings, such as its replica id or the switch of a protection.
		c.Admin.Address = config.LoadAdminAddress(in)
	}
	switch {
	case c.Admin.Address != "":
		return config.Dialable(c.Admin.Address), nil
	case err != nil:
		return "", withHint(fmt.Errorf("find admin.address: %w", err), "Run this with the server's variables, or give ADDRESS.")
	}
	return "", errors.New("admin.address is not set: start the server with GALGO_ADMIN_ADDRESS=127.0.0.1:" + healthPort + ", and give this command the same variable, --config or ADDRESS")
}

// getHealth uses no proxy and follows no redirect, so that the response comes from the node itself.
func getHealth(ctx context.Context, url string) (s healthResponse, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return s, err
	}
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return s, fmt.Errorf("GET %s: %w", url, err)
	}
	defer response.Body.Close()
	err = json.NewDecoder(io.LimitReader(response.Body, healthResponseMax)).Decode(&s)
	if err != nil || s.Phase == "" || s.OK != (response.StatusCode == http.StatusOK) {
		return s, fmt.Errorf("GET %s: the response, with status %d, is not a galgo health report", url, response.StatusCode)
	}
	return s, nil
}
