package admin

import (
	"fmt"
	"slices"
	"strings"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/observe/problem"
)

func (c Caller) listProblems(adminapi.None) ([]adminapi.Problem, galgo.Code) {
	problems, code := c.Problems()
	return describeProblems(problems), code
}

func describeProblems(problems problem.List) []adminapi.Problem {
	all := make([]adminapi.Problem, len(problems))
	for i, p := range problems {
		all[i] = adminapi.Problem{
			Unhealthy: p.Unhealthy, Severity: p.Severity, Code: p.Code, Reason: p.Reason, Next: p.Next,
			Node: p.Node, Topics: p.Topics, Partition: p.Partition, Group: p.Group,
		}
	}
	return all
}

// Problems lists what is wrong with the cluster, or with a single node. It needs no quorum.
func (c Caller) Problems() (problem.List, galgo.Code) {
	finder, shown := c.ProblemFinder(), problem.List{}
	switch {
	case !c.allows(metadata.RuleServerInfo):
		return nil, galgo.CodeUnauthorized
	case finder == nil:
		shown.Add(problem.Unknown, "", "this node does not examine the cluster")
		return shown, galgo.CodeOK
	}
	c.Flush()
	for _, p := range finder.All(c.Context()) {
		c.nameToken(&p)
		if c.nameExamples(&p) {
			shown = append(shown, p)
		}
	}
	return shown, galgo.CodeOK
}

// nameExamples replaces the examples of a problem with the names that the session may see. It reports whether the session
// may see the problem at all.
func (c Caller) nameExamples(p *problem.Problem) bool {
	if p.Group != "" && c.View().Denies(c.Session().Actor, policy.ACLDescribe.On(policy.ACLOnGroup, p.Group)) {
		return false
	}
	examples, private := p.Examples, p.Private
	p.Examples, p.Private, p.Mirror = nil, false, ""
	var names []string
	for _, group := range examples {
		if e, id, ok := c.FindPartition(group); ok && len(names) < problem.NamedMax && (!private || c.View().MayInspectTopic(c.Session().Actor, e.Topic)) {
			p.Topics, names = append(p.Topics, e.TopicName()), append(names, fmt.Sprintf("partition %d of %q", id, e.FullName()))
		}
	}
	if len(names) > 0 && !private {
		p.Reason += ", such as " + strings.Join(names, ", ")
	}
	return len(names) > 0 || !private
}

// problemsOfStop returns the problems that would get worse if a node stopped.
func (c Caller) problemsOfStop(name string) problem.List {
	finder := c.ProblemFinder()
	if finder == nil {
		return nil
	}
	return slices.DeleteFunc(finder.OfNodes(c.Context()), func(p problem.Problem) bool {
		own := p.Node == name && (problem.CertificateRejected.Matches(p) || problem.StrandedClients.Matches(p))
		return !own && !problem.PeerCertificate.Matches(p)
	})
}
