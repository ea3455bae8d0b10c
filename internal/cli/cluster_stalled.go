package cli

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"galgo/client"
)

// loginStalledError is the error of connecting to nodes that respond, but cannot commit a login.
// Membership and statistics need a login, so the error holds only which of the given addresses
// respond.
type loginStalledError struct {
	error
	statuses []nodeStatus
}

func (n *loginStalledError) Unwrap() error { return n.error }

// pingAll pings each address of the command.
func (e *env) pingAll(ctx context.Context) (statuses []nodeStatus) {
	transport, _ := e.server().transportOptions() // dial has already validated them
	for address := range strings.SplitSeq(e.serverAddress(), ",") {
		statuses = append(statuses, nodeStatus{Address: address})
	}
	ctx, cancel := context.WithTimeout(ctx, diagnoseTimeout)
	defer cancel()
	queryNodes(ctx, statuses, transport, pingNode)
	return statuses
}

func anyResponds(statuses []nodeStatus) bool {
	return slices.ContainsFunc(statuses, func(a nodeStatus) bool { return a.Responds })
}

func loginStalledHint(statuses []nodeStatus) string {
	var silent []string
	for _, a := range statuses {
		if !a.Responds {
			silent = append(silent, a.Address)
		}
	}
	switch {
	case len(statuses) < 3: // not a whole cluster
		return "The server responds, but did not commit the login in time. " + hintStalled
	case 2*len(silent) >= len(statuses):
		return "The cluster has no majority: " + strings.Join(silent, " and ") + " do not respond. Start these nodes. " +
			"If they are lost for good, the last resort is galgo cluster recover."
	}
	return "Most nodes respond, but did not commit the login in time. Their disks may be full, or they cannot reach each other: see galgo health and the log on each node."
}

// printReachability prints the status of a cluster that accepts no logins.
func (e *env) printReachability(statuses []nodeStatus) error {
	t := table{{"Address", "Answers", "Error"}}
	for _, a := range statuses {
		t.add(a.Address, a.took(), a.Error)
	}
	return errors.Join(e.print(statuses, t), withHint(errors.New("no node accepts a login"), loginStalledHint(statuses)))
}

// pingNode sends a ping, the only request that needs no login.
func pingNode(ctx context.Context, c *client.Client, a *nodeStatus) error {
	start := time.Now()
	err := c.Ping(ctx)
	if err == nil {
		a.responded(start)
	}
	return err
}
