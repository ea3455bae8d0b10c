package kafka

import (
	"crypto/rand"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kerr"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/kafka/coordinator"
)

// groupHost runs one group of Kafka clients.
type groupHost = groups.Host[*hostedGroup]

// hostedGroup adapts Kafka's group protocols to groups.Membership.
type hostedGroup struct {
	*coordinator.Group
	host   *groupHost
	server *Server
	conn   *broker.Conn // for looking up topics

	authorizedAt uint64 // the PermissionsOp at which the members were last checked
}

func (s *Server) restoreGroup(h *groupHost, generation uint32, state []byte) *hostedGroup {
	g := &hostedGroup{host: h, server: s, conn: s.broker.NewRequestConn(0, "")}
	env := coordinator.Env{
		Now: h.Now, NewID: rand.Text, Topics: g.topicsOf, TopicID: g.topicID, TopicName: g.topicName, Refused: g.logRefusal,
		InitialDelay: s.cfg.Kafka.InitialRebalanceDelay,
		Timing: func() coordinator.Timing {
			return consumerTiming.in(h.View().Configs().Of(metadata.ConfigsOfGroup, h.Name()))
		},
	}
	if s.adjustGroup != nil {
		s.adjustGroup(&env)
	}
	g.Group = coordinator.Restore(env, int32(generation), state)
	return g
}

func (g *hostedGroup) logRefusal(why string) {
	g.server.broker.Warn("a Kafka client cannot join its consumer group", slog.String("group", g.host.Name()), slog.String("reason", why))
}

// Tick also removes the members that have lost the right to the group. They would hold their partitions until they time out.
func (g *hostedGroup) Tick() {
	if op := g.host.View().PermissionsOp(); op != g.authorizedAt {
		g.authorizedAt = op
		g.Remove(func(m *coordinator.Member) bool {
			return !g.host.ViewFrom(m.Address).AllowsCoordinatedGroup(m.Actor(), policy.ACLRead, g.host.Name())
		})
	}
	g.Group.Tick()
}

func (g *hostedGroup) Snapshot() (uint32, []byte) { return uint32(g.Generation), g.Encode() }
func (g *hostedGroup) Rebalancing() bool          { return g.State == coordinator.Preparing }

func (g *hostedGroup) Size() (members int, first schema.Actor) {
	if len(g.Members) > 0 {
		first = g.Members[0].Actor()
	}
	return len(g.Members), first
}

// IsRebalancing implements broker.Options.IsRebalancing.
func IsRebalancing(coordinatorState []byte) bool {
	state := coordinator.SummaryOf(coordinatorState).State
	return state != coordinator.Stable && state != coordinator.Empty
}

// Coordinate serves consumer groups until stop is called.
func (s *Server) Coordinate() (stop func()) { return s.groups.Start() }

var groupErrors = map[groups.Refusal]*kerr.Error{
	groups.NotCoordinator: kerr.NotCoordinator,
	groups.Unavailable:    kerr.CoordinatorNotAvailable,
	groups.QuotaExceeded:  kerr.PolicyViolation,
	groups.TooLarge:       kerr.GroupMaxSizeReached,
	groups.Unauthorized:   kerr.GroupAuthorizationFailed,
	groups.NotEmpty:       kerr.NonEmptyGroup,
	groups.NotFound:       kerr.GroupIDNotFound,
}

const groupOfAnotherUser = "the group has members or offsets of another user, or an ACL gives it to one: choose another group.id, or grant the user the role consumer with this group, or for a deletion the role admin"

// checkGroup validates the name of a group, and checks the user's permission.
func (r *request) checkGroup(view *metadata.View, name string) *kerr.Error {
	if galgo.ValidateName(name) != nil {
		r.outcome = galgo.CodeInvalidIdentifier
		return kerr.InvalidGroupID
	}
	if !mayOnGroup(r, view, name) {
		r.refuseGroup(name)
		return kerr.GroupAuthorizationFailed
	}
	return nil
}

// refuseGroup logs why a user may not use a group, because most responses about groups carry no
// text.
func (r *request) refuseGroup(name string) {
	r.outcome = galgo.CodeUnauthorized
	reason := groupOfAnotherUser
	if !r.conn.View().AllowsSomewhere(r.session.Actor, metadata.RulePoll) {
		reason = "the user may poll no topic"
	}
	r.conn.Warn("Kafka client may not use a group, so its request is refused", slog.String("group", name), slog.String("reason", whyRefused(r, needsOf(r).group.On(policy.ACLOnGroup, name), reason)))
}

// mayCallGroup checks that this node coordinates groups, and that the user may send the request about one.
func (r *request) mayCallGroup(name string) *kerr.Error {
	view, here := r.server.broker.Groups().Coordinating()
	if !here {
		return kerr.NotCoordinator
	}
	return r.checkGroup(r.conn.Fetcher().ViewOf(view), name)
}

// groupError converts the results of groups.Coordinator.Run.
func (r *request) groupError(refusal groups.Refusal, aborted bool) *kerr.Error {
	if aborted {
		r.outcome = galgo.CodeTransientNotCommitted
	}
	if refusal == 0 {
		return nil
	}
	return groupErrors[refusal]
}

// callGroup checks the user's permission, and runs a request on the host of a group. See groups.Do.
func callGroup[T any](r *request, name string, run func(h *groupHost, respond func(T))) (none T, _ *kerr.Error) {
	err := r.mayCallGroup(name)
	if err != nil {
		return none, err
	}
	response, refusal, aborted := groups.Do(r.ctx, r.server.groups, name, func(h *groupHost, respond func(T)) {
		h.Group().fenceMembersOfRestoredTopics()
		run(h, respond)
	})
	return response, r.groupError(refusal, aborted)
}

// runOnGroup is callGroup for a request whose only result is an error.
func (r *request) runOnGroup(name string, run func(*groupHost) *kerr.Error) *kerr.Error {
	refusal, err := callGroup(r, name, func(h *groupHost, respond func(*kerr.Error)) { respond(run(h)) })
	if err != nil {
		return err
	}
	return refusal
}
