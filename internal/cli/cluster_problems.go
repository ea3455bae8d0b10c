package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"galgo/client"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
	"galgo/internal/observe/problem"
)

// problemList is the server's list of problems, with those that only the command can see.
type problemList []client.Problem

func (l *problemList) add(k problem.Kind, node, format string, args ...any) {
	*l = append(*l, client.Problem{Severity: k.Severity, Code: k.Code, Unhealthy: k.Unhealthy, Reason: fmt.Sprintf(format, args...), Next: k.Next, Node: node})
}

func (l problemList) where(keep func(client.Problem) bool) problemList {
	return slices.DeleteFunc(append(problemList{}, l...), func(p client.Problem) bool { return !keep(p) })
}

func (l problemList) unhealthy() problemList {
	return l.where(func(p client.Problem) bool { return p.Unhealthy })
}

func (l problemList) warnings() problemList {
	return l.where(func(p client.Problem) bool { return !p.Unhealthy })
}

func (l problemList) of(kinds ...problem.Kind) problemList {
	return l.where(func(p client.Problem) bool {
		return slices.ContainsFunc(kinds, func(k problem.Kind) bool { return k.Code == p.Code && k.Severity == p.Severity })
	})
}

func (l problemList) at(node string) problemList {
	return l.where(func(p client.Problem) bool { return p.Node == node })
}

// lines returns a line for each problem.
func (l problemList) lines() (lines []string) {
	for _, p := range l {
		lines = append(lines, escape.Text(asSentence(p.Reason)+" "+asSentence(p.Next)))
	}
	return lines
}

func asSentence(text string) string {
	if text != "" && 'a' <= text[0] && text[0] <= 'z' && !strings.HasPrefix(text, "galgo ") {
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	return text + "."
}

// report prints the forewarnings, and returns the other problems as an error, so that --quiet does not hide them.
func (l problemList) report(e *env, heading string) error {
	for _, line := range l.warnings().lines() {
		e.say("Warning: %s", line)
	}
	if lines := l.unhealthy().lines(); len(lines) > 0 {
		return errors.New(heading + ":\n- " + strings.Join(lines, "\n- "))
	}
	return nil
}

// verdict sums up what report says.
func (l problemList) verdict(nodes int) string {
	cluster := "The cluster of " + human.Count(uint64(nodes), "node")
	unhealthy, warnings := len(l.unhealthy()), len(l.warnings())
	switch {
	case unhealthy > 0:
		return cluster + " has " + human.Count(uint64(unhealthy), "problem") + "; see the last lines."
	case warnings > 0:
		return cluster + " is healthy, with " + human.Count(uint64(warnings), "warning") + "; see the last lines."
	}
	return cluster + " is healthy."
}

// queryProblems counts its own failure as a problem.
func queryProblems(ctx context.Context, c *client.Client) problemList {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	found, err := c.Admin().Problems(ctx)
	l := append(problemList{}, found...)
	if err != nil {
		l.add(unanswered, "", "the problems of the cluster are unknown: %s", oneLine(err))
	}
	return l
}

// unanswered is a request of the command that has failed.
var unanswered = problem.Kind{Class: problem.Unknown.Class, Next: "check that this machine reaches the node, with TLS if the node has it, and that the user has read_servers; galgo health there shows what it waits for"}

// addUnanswered adds the nodes that the command could not query, unless the list says why.
func (l *problemList) addUnanswered(statuses []nodeStatus) {
	for _, a := range statuses {
		if a.Error != "" && len(l.at(a.Name).of(problem.NodeUnreachable, problem.NodeStarting, problem.NodeStopping, problem.Unknown)) == 0 {
			l.add(unanswered, a.Name, "node %q cannot be queried: %s", a.Name, a.Error)
		}
	}
}

// addFromTable adds what the responses of the nodes show. The node that has listed the problems may not know of these yet.
func (l *problemList) addFromTable(statuses []nodeStatus, moves client.MoveList) {
	leader := ""
	for _, a := range statuses {
		switch {
		case !a.Responds:
		case a.Leader == "" || leader != "" && a.Leader != leader:
			l.add(problem.NoQuorum, a.Name, "node %q knows no leader of the metadata, or another one than the others", a.Name)
		case a.Reaches < len(statuses):
			l.add(problem.NodeUnreachable, a.Name, "node %q reaches only %d of the %d nodes", a.Name, a.Reaches, len(statuses))
		default:
			leader = a.Leader
		}
		if a.Unhealthy > 0 {
			l.add(problem.Behind, a.Name, "replicas on node %q that are behind or hear no leader: %d", a.Name, a.Unhealthy)
		}
		if a.Damage != nil && len(a.Damage.Waiting) > 0 {
			l.add(problem.Corruption, a.Name, "node %q has corrupt files or states that are not repaired", a.Name)
		}
	}
	if moves.UnderReplicated > 0 {
		l.add(problem.UnderReplicated, "", "under-replicated or unavailable partitions: %d", moves.UnderReplicated)
	}
	if moves.Stalled > 0 {
		l.add(problem.MovesStalled, "", "moves of replicas that make no progress: %d", moves.Stalled)
	}
}
