package cli

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"galgo/client"
)

// noSignIn is the error of connecting to nodes that answer, but sign nobody in. Only a client that is signed in
// gets the roster and the stats, so all that is known is which of the given addresses answer.
type noSignIn struct {
	error
	answers []nodeAnswer
}

func (n *noSignIn) Unwrap() error { return n.error }

// pingAll asks each address of the command for a sign of life.
func (e *env) pingAll(ctx context.Context) (answers []nodeAnswer) {
	carried, _ := e.transportOptions() // connecting has checked them
	for address := range strings.SplitSeq(e.serverAddress(), ",") {
		answers = append(answers, nodeAnswer{Address: address})
	}
	ctx, cancel := context.WithTimeout(ctx, diagnoseTimeout)
	defer cancel()
	askNodes(ctx, answers, carried, askLife)
	return answers
}

func someAnswer(answers []nodeAnswer) bool {
	return slices.ContainsFunc(answers, func(a nodeAnswer) bool { return a.Answers })
}

func whyNoSignIn(answers []nodeAnswer) string {
	var silent []string
	for _, a := range answers {
		if !a.Answers {
			silent = append(silent, a.Address)
		}
	}
	switch {
	case len(answers) < 3: // not a whole cluster
		return "The server responds, but did not commit the login in time. " + hintStalled
	case 2*len(silent) >= len(answers):
		return "The cluster has no majority: " + strings.Join(silent, " and ") + " do not respond. Start these nodes."
	}
	return "Most nodes respond, but did not commit the login in time. Their disks may be full, or they cannot reach each other: see galgo health and the log on each node."
}

// showWhoAnswers is the status of a cluster that signs nobody in.
func (e *env) showWhoAnswers(answers []nodeAnswer) error {
	t := table{{"Address", "Answers", "Error"}}
	for _, a := range answers {
		t.add(a.Address, a.took(), a.Error)
	}
	return errors.Join(e.print(answers, t), withHint(errors.New("no node accepts a login"), whyNoSignIn(answers)))
}

// askLife sends the one request that needs no sign-in.
func askLife(ctx context.Context, c *client.Client, a *nodeAnswer) error {
	start := time.Now()
	err := c.Ping(ctx)
	if err == nil {
		a.answered(start)
	}
	return err
}
