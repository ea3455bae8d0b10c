package cli

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
	"galgo/internal/observe/problem"
)

// A server's error is a code without a reason, and a port that speaks another protocol just closes
// the connection. So after such a failure the command probes the same server, to add a hint to the
// error.

const (
	diagnoseTimeout = 3 * time.Second
	// problemsInHint limits the problems that follow the error of another command.
	problemsInHint = 3

	hintStalled = "Its disk may be full or slow, it may be cut off from the other nodes, or its cluster has no majority. galgo cluster status -a A,B,C shows which nodes respond; galgo health and the node's log show what it is waiting for."
)

// isTransient reports whether err has a retriable code, which means that the call was retried until
// it timed out.
func isTransient(err error) bool {
	code, _ := galgo.CodeOf(err)
	return code.Retriable()
}

// isStalled reports whether a call has timed out, and not because of a quota.
func isStalled(err error) bool {
	if errors.Is(err, client.ErrThrottled) {
		return false
	}
	return isTransient(err) || isCall(err) && (errors.Is(err, context.DeadlineExceeded) || errors.Is(err, client.ErrRetryBudget))
}

// explainStall adds to the error of a timed-out call the likely reason: a quota, no majority, a node that
// is catching up, or the most urgent problems of the cluster.
func explainStall(ctx context.Context, c *client.Client, err error) error {
	if errors.Is(err, client.ErrThrottled) {
		return withHint(err, "Wait, give a longer --timeout, or have the quota raised with kafka-configs.sh.")
	}
	if !isStalled(err) || errors.Is(err, client.ErrDisconnected) || ctx.Err() != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, diagnoseTimeout)
	defer cancel()
	found, unlisted := c.Admin().Problems(ctx)
	problems := problemList(found).unhealthy()
	if m, unknown := c.ClusterMetadata(ctx); unknown == nil && (unlisted != nil || len(problems.of(problem.NoQuorum)) > 0) {
		if away := unreachableNodes(m); len(away) > 0 && 2*len(away) >= len(m.Nodes) {
			return withHint(err, fmt.Sprintf("The cluster has no majority: of its %d nodes, this one does not reach %s. Start them, or repair the network between them.",
				len(m.Nodes), strings.Join(away, " and ")))
		}
	}
	if t, unknown := c.Transfers().Status(ctx); unknown == nil && t.Partitions > 0 {
		return withHint(err, fmt.Sprintf("This node is catching up in %s, and serves no reads of those until it has copied the remaining %s. Use another node, or give all with --tcp-server-address A,B,C; galgo cluster status shows the progress.",
			human.Count(uint64(t.Partitions), "partition"), human.Size(t.BytesLeft)))
	}
	switch lines := problems.lines(); {
	case isStalled(unlisted):
		return withHint(err, "The server is stalled, and does not report the reason. "+hintStalled+" If a large message is on a slow network, give a longer --timeout.")
	case unlisted != nil:
		return withHint(err, "The server is stalled, and this user cannot read the reason. "+hintStalled+" A topic also waits while it is being restored.")
	case len(lines) > 0:
		return withHint(err, "These problems may be the cause; galgo cluster status lists all:\n- "+strings.Join(lines[:min(len(lines), problemsInHint)], "\n- "))
	}
	return withHint(err, "The server reports no problem, and may be busy: see its log, or give a longer --timeout.")
}

// sayOutage reports an error after which a command that follows a topic tries again.
func sayOutage(e *env, command string, err error) {
	switch {
	case errors.Is(err, client.ErrThrottled):
		e.say("A quota is used up; %s goes on at its rate: %v", command, err)
	case isClientCertificate(err):
		e.say("The server no longer accepts the client certificate; run %s again with another --tls-cert-file, or it waits for the server's client_ca_file to change: %v", command, err)
	default:
		e.say("The server is unavailable; %s resumes when it is back: %v", command, err)
	}
}

func unreachableNodes(m client.ClusterMetadata) (names []string) {
	for _, n := range m.Nodes {
		if n.Status != client.NodeHealthy {
			names = append(names, escape.Text(n.Name))
		}
	}
	return names
}

// explainConnect probes the server after a failed connect, and adds a hint to err. It sends no
// credentials.
func (e *env) explainConnect(ctx context.Context, err error) error {
	if ctx.Err() != nil || isCertificate(err) || !isStalled(err) && !errors.Is(err, client.ErrDisconnected) || isClientCertificate(err) {
		return err
	}
	if isStalled(err) {
		if statuses := e.pingAll(ctx); anyResponds(statuses) {
			return &loginStalledError{withHint(err, loginStalledHint(statuses)), statuses}
		}
	}
	if hint := e.wrongTLS(ctx); hint != "" {
		return withHint(err, hint)
	}
	return err
}

// wrongTLS says what to change if the server wants TLS and the command uses none, or the reverse.
func (e *env) wrongTLS(ctx context.Context) string {
	t, saved := e.server().transport, e.server().savedTLS
	if t == client.QUIC {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, diagnoseTimeout)
	defer cancel()
	for address := range strings.SplitSeq(e.serverAddress(), ",") {
		switch secure := e.server().tls.Enabled; {
		case !secure && speaksTLS(ctx, address):
			return "The server at " + address + " wants TLS: add --tls, or --tls-ca-file FILE if its certificate is signed by a private CA."
		case !secure || !acceptsPlaintext(ctx, address, t):
		case saved != "":
			return "The server at " + address + " does not use TLS, which " + saved + " demands. If it is the right server, enable TLS there, or forget that with galgo logout or galgo context delete."
		default:
			return "The server at " + address + " does not use TLS: enable TLS there, or omit the --tls flags and the GALGO_TLS variables."
		}
	}
	return ""
}

func speaksTLS(ctx context.Context, address string) bool {
	conn, err := new(tls.Dialer).DialContext(ctx, "tcp", address)
	if err == nil {
		conn.Close()
	}
	return err == nil || isCertificate(err)
}

func acceptsPlaintext(ctx context.Context, address string, t client.Transport) bool {
	c, err := client.Dial(ctx, address, client.WithTransport(t))
	if err != nil {
		return false
	}
	defer c.Close()
	return c.Ping(ctx) == nil
}
