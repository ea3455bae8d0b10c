package iggy

import (
	"context"
	"iter"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// serveLocal serves a non-replicated command from this node's committed state.
func (c *conn) serveLocal(ctx context.Context, r *request) {
	switch r.Command {
	case wire.CommandPing:
		c.respond(r, nil)
	case wire.CommandPollMessages:
		who := r.session.Caller(r.Request)
		who.Member = r.Client
		c.poll(ctx, r, who)
	case wire.CommandPollOnPrimary:
		c.attaching.pollOnPrimary(ctx, r)
	case wire.CommandGetPollRouting:
		c.attaching.getPollRouting(r)
	case wire.CommandGetOffsetRouting:
		c.attaching.getOffsetRouting(r)
	case wire.CommandAttachSession:
		c.attaching.attachSession(ctx, r)
	case wire.CommandGetConsumerOffset:
		c.getOffset(ctx, r)
	case wire.CommandGetGroups:
		c.getGroups(ctx, r)
	case wire.CommandGetLevel:
		c.getLevel(ctx, r)
	case wire.CommandGetDamage:
		c.getDamage(ctx, r)
	case wire.CommandGetTransfers:
		c.getTransfers(ctx, r)
	case wire.CommandSetTransferRate:
		c.setTransferRate(ctx, r)
	case wire.CommandGetAbilities:
		c.getAbilities(r)
	case wire.CommandStepDown:
		c.stepDown(ctx, r)
	case wire.CommandLegacyLogin, wire.CommandLegacyTokenLogin:
		c.EndSession(r.session)
		c.refuseSession(r, r.Client, wire.EvictionMalformedLogin)
	case wire.CommandLogout, wire.CommandLoginRegister, wire.CommandLoginRegisterWithToken:
		// These commands have their own operations. Sent as non-replicated, they do nothing.
		c.respond(r, nil)
	default:
		c.serveRead(ctx, r)
	}
}

// reads lists the commands that a single broker query serves, apart from the admin calls. Any other
// command gets the status of refusal.
var reads = map[wire.Command]func(*reader, []byte) galgo.Code{
	wire.CommandGetStats:           (*reader).stats,
	wire.CommandGetSnapshot:        (*reader).snapshot,
	wire.CommandGetClusterMetadata: (*reader).cluster,
	wire.CommandDescribeOptions:    (*reader).describeOptions,
	wire.CommandGetMe:              (*reader).me,
	wire.CommandGetClient:          (*reader).client,
	wire.CommandGetClients:         (*reader).clients,
	wire.CommandGetUser:            (*reader).user,
	wire.CommandGetUsers:           (*reader).users,
	wire.CommandGetTokens:          (*reader).tokens,
	wire.CommandGetStream:          (*reader).stream,
	wire.CommandGetStreams:         (*reader).streams,
	wire.CommandGetTopic:           (*reader).topic,
	wire.CommandGetTopics:          (*reader).topics,
	wire.CommandGetConsumerGroup:   (*reader).group,
	wire.CommandGetConsumerGroups:  (*reader).groups,
	wire.CommandSyncConsumerGroup:  (*reader).syncGroup,
	wire.CommandGetRetention:       (*reader).retention,
	wire.CommandGetAllNodes:        (*reader).allNodes,
	wire.CommandGetReplicas:        (*reader).replicas,
	wire.CommandBarrier:            (*reader).barrier,
	wire.CommandFindTopic:          (*reader).findTopic,
	wire.CommandCheckKeys:          checkKeys,
	wire.CommandFindSuspects:       findSuspects,
	wire.CommandMeasure:            measure,
	wire.CommandGetOffsets:         (*reader).offsets,
	wire.CommandGetUncommitted:     (*reader).uncommitted,
	wire.CommandGetMetadataChanges: (*reader).metadataChanges,
	wire.CommandGetUserTokens:      (*reader).userTokens,
	wire.CommandFindSuccessor:      findSuccessor,
	wire.CommandGetGrants:          (*reader).grants,
	wire.CommandGetPrincipal:       (*reader).principal,
	wire.CommandFindTarget:         (*reader).grantTarget,
}

// staleReads lists the reads that do not need up-to-date metadata: they describe this node, or help
// to find another one.
var staleReads = map[wire.Command]bool{
	wire.CommandGetStats: true, wire.CommandGetClusterMetadata: true, wire.CommandDescribeOptions: true,
	wire.CommandGetMe: true, wire.CommandGetClient: true, wire.CommandGetClients: true,
	wire.CommandGetAllNodes: true,
}

// refusal returns the status for an unsupported command.
func refusal(command wire.Command) galgo.Code {
	if command.Known() {
		// The command has its own operation, is never supported (flush), or belongs to a later
		// release.
		return galgo.CodeFeatureUnavailable
	}
	return galgo.CodeInvalidCommand
}

// codeReplyTooLong replaces a reply that would exceed the maximum frame size.
const codeReplyTooLong = galgo.CodeInvalidSizeBytes

// reader builds a response body from a broker query. An empty body means that the resource does not
// exist.
type reader struct {
	*broker.Query
	conn    *conn
	request *request
	layout  wire.Layout
	body    []byte
}

func (c *conn) serveRead(ctx context.Context, r *request) {
	read, stale := reads[r.Command], staleReads[r.Command]
	if call := r.Command.AdminCall(); call != nil {
		read, stale = (*reader).adminCall, call.NoQuorum
	}
	if read == nil {
		c.refuse(r, refusal(r.Command))
		return
	}
	q, code := r.worker.QueryNode(ctx, r.session), galgo.CodeOK
	if !stale {
		q, code = r.worker.Query(ctx, r.session)
	}
	if code != galgo.CodeOK {
		c.refuse(r, code)
		return
	}
	response := reader{Query: q, conn: c, request: r, layout: layoutOf(c, q.MetadataOp())}
	if code := read(&response, r.body); code != galgo.CodeOK {
		c.refuse(r, code)
		q.Done()
		return
	}
	c.respondToQuery(r, q, response.body)
}

// longReply is the size from which a body is queued without copying, and keeps its memory
// reservation until it is written. A shorter body is copied and releases the reservation at once,
// which may be far larger than the body.
const longReply = 16 << 10

// respondToQuery responds with a body that may be long, and ends the query. A body above the
// maximum frame size gets codeReplyTooLong.
func (c *conn) respondToQuery(r *request, q *broker.Query, body []byte) {
	switch {
	case wire.HeaderSize+len(body) > int(c.server.options.FrameMax):
		c.refuse(r, codeReplyTooLong)
	case len(body) < longReply:
		c.respond(r, body)
	default:
		c.respondLong(r, nil, [][]byte{body}, q.Done, lateCommit{})
		return
	}
	q.Done()
}

// full reports whether the body exceeds the maximum frame size, so that encoding can stop.
func (a *reader) full() bool { return len(a.body) > int(a.conn.server.options.FrameMax) }

// orNothing turns the code for a missing resource into a success with an empty body.
func orNothing(code, missing galgo.Code) galgo.Code {
	if code == missing {
		return galgo.CodeOK
	}
	return code
}

func (a *reader) user(body []byte) galgo.Code {
	m, err := schema.DecodeUserRequest(body)
	if err != nil {
		return galgo.CodeInvalidCommand
	}
	u, code := a.User(m.User)
	if code == galgo.CodeOK {
		a.body = a.layout.AppendUserDetails(nil, u)
	}
	return orNothing(code, galgo.CodeResourceNotFound)
}

func (a *reader) users([]byte) galgo.Code {
	all, code := a.Users()
	if code != galgo.CodeOK {
		return code
	}
	for u := range all {
		a.body = a.layout.AppendUser(a.body, u)
		if a.full() {
			break
		}
	}
	return galgo.CodeOK
}

func (a *reader) tokens([]byte) galgo.Code { return a.tokenList(a.Tokens()) }

func (a *reader) tokenList(all iter.Seq[broker.Token], code galgo.Code) galgo.Code {
	if code != galgo.CodeOK {
		return code
	}
	for t := range all {
		a.body = wire.AppendTokens(a.body, []wire.TokenInfo{wire.TokenInfo(t)})
	}
	return galgo.CodeOK
}

func (a *reader) stream(body []byte) galgo.Code {
	m, err := schema.DecodeStreamRequest(body)
	if err != nil {
		return galgo.CodeInvalidCommand
	}
	s, code := a.Stream(m.Stream)
	if code == galgo.CodeOK {
		a.body = a.layout.AppendStreamDetails(nil, s)
	}
	return orNothing(code, galgo.CodeStreamIDNotFound)
}

func (a *reader) streams([]byte) galgo.Code {
	all, code := a.Streams()
	if code != galgo.CodeOK {
		return code
	}
	for s := range all {
		a.body = a.layout.AppendStream(a.body, s)
		if a.full() {
			break
		}
	}
	return galgo.CodeOK
}

func (a *reader) topic(body []byte) galgo.Code {
	m, err := schema.DecodeTopicRequest(body)
	if err != nil {
		return galgo.CodeInvalidCommand
	}
	t, code := a.Topic(m.Stream, m.Topic)
	if isTargetMissing(code) {
		return galgo.CodeOK
	}
	if code == galgo.CodeOK {
		if a.layout.V012 {
			a.layout.Members = a.conn.server.broker.MembersIn(m.Stream, t.ID)
		}
		a.body = a.layout.AppendTopicDetails(nil, t)
	}
	return code
}

func (a *reader) topics(body []byte) galgo.Code {
	m, err := schema.DecodeStreamRequest(body)
	if err != nil {
		return galgo.CodeInvalidCommand
	}
	count, all, code := a.Topics(m.Stream)
	if code == galgo.CodeStreamIDNotFound {
		a.body = a.layout.AppendTopics(nil, nil)
		return galgo.CodeOK
	}
	if code != galgo.CodeOK {
		return code
	}
	list := make([]schema.TopicInfo, 0, count)
	for t := range all {
		list = append(list, t)
	}
	a.body = a.layout.AppendTopics(nil, list)
	return galgo.CodeOK
}

func (a *reader) group(body []byte) galgo.Code {
	m, err := schema.DecodeGroupRequest(body)
	if err != nil {
		return galgo.CodeInvalidCommand
	}
	g, code := a.Group(m.Stream, m.Topic, m.Group)
	if code == galgo.CodeOK {
		a.body = g.Append(nil)
	}
	return orNothing(code, galgo.CodeConsumerGroupIDNotFound)
}

func (a *reader) groups(body []byte) galgo.Code {
	m, err := schema.DecodeTopicRequest(body)
	if err != nil {
		return galgo.CodeInvalidCommand
	}
	all, code := a.Groups(m.Stream, m.Topic)
	if code != galgo.CodeOK {
		return code
	}
	for g := range all {
		a.body = schema.AppendGroups(a.body, []schema.GroupInfo{g})
		if a.full() {
			break
		}
	}
	return galgo.CodeOK
}

// syncGroup responds with the partitions assigned to the client id in the request header. An empty
// body means that the client is not a member, or that a resource is missing.
func (a *reader) syncGroup(body []byte) galgo.Code {
	m, err := schema.DecodeGroupRequest(body)
	if err != nil {
		return galgo.CodeOK
	}
	assigned, code := a.Assignment(a.request.Client, m.Stream, m.Topic, m.Group)
	if code == galgo.CodeOK {
		a.body = assigned.Append(nil)
	}
	return orNothing(code, galgo.CodeConsumerGroupMemberNotFound)
}

func (a *reader) findTopic(body []byte) galgo.Code {
	m, err := schema.DecodeTopicRequest(body)
	if err != nil {
		return galgo.CodeInvalidCommand
	}
	return a.json(a.TopicRef(m.Stream, m.Topic))
}
