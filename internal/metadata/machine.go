package metadata

import (
	"fmt"
	"slices"

	"galgo"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/subjects"
	"galgo/internal/vsr"
)

// Machine is the state machine of the metadata group. It is not safe for concurrent use; its views
// are.
type Machine struct {
	s    state
	view *View // cached view of s until the next Apply, or nil
	// permissionsOp is the op before the latest run of transactions, commits and audit records, or 0 if the last op was of another kind.
	permissionsOp uint64
}

// New returns the state machine for an empty log.
func New() *Machine { return &Machine{s: newState()} }

// Input is a committed operation.
type Input struct {
	// Op is the operation's position in the log. It must increase with each Apply.
	Op uint64
	// Timestamp is the prepare's timestamp, in µs since the Unix epoch. It is the state machine's
	// only clock.
	Timestamp uint64
	Operation schema.Operation
	// Client, Session, Request and RequestSum are those of the request's header. They are zero in
	// operations that galgo proposes itself, except that schema.OperationDetach names a session by the first
	// two.
	Client     galgo.ClientID
	Session    uint64
	Request    uint64
	RequestSum [16]byte
	// User is the user who signs in with a Register. Other requests act as the user of their
	// session.
	User uint32
	// Body is the encoded request that Admit returned. Apply keeps no reference to it.
	Body []byte

	placement placement // Apply takes it from the beginning of Body
}

// Output is the result of an operation.
type Output struct {
	// Verdict is VerdictNew if the operation ran. Otherwise it changed nothing, and the verdict
	// says why. Body is set for VerdictNew, VerdictDuplicate and VerdictAlreadyApplied.
	Verdict Verdict
	// Login is the result of a Register.
	Login Login
	// Body is the body of the reply, including the result section. It is empty for Register and
	// Logout: the broker builds the login response from Session and User.
	Body []byte
	// Session and User are set by a Register that made or renewed a session.
	Session uint64
	User    uint32
	// Born is the op that created the client's entry in the client table; see Client.
	Born uint64
	// Ended are the clients whose sessions this operation ended: by eviction from a full table, by a
	// logout, or because their user was deleted, made inactive or given another password. Their next
	// request gets VerdictNoSession.
	Ended []galgo.ClientID
	// Changes are the side effects that the node must perform, in order.
	Changes []Change
	// Unplaced means that the operation did not run, because it lacks valid nodes for its new partitions; see View.Place.
	// Body has a retriable code, and the request may be proposed again under the same number.
	Unplaced bool
}

// ChangeKind is the type of a side effect outside the state machine.
type ChangeKind uint8

// The kinds of changes. Each comment lists the fields of Change that are set besides Stream and
// Topic.
const (
	// GroupCreated: start the consensus group of a new partition. Partition, Group, Revision.
	GroupCreated ChangeKind = 1 + iota
	// GroupRemoved: the partition is gone. Partition, Group, Revision.
	GroupRemoved
	// GroupPurged: empty the partition. Partition, Group, Revision, Generation.
	GroupPurged
	// GroupTruncated: drop the partition's segments that end below an offset and are not newer than
	// a time. Partition, Group, Revision, Generation, Below, Until.
	GroupTruncated
	// TopicUpdated: the options of a topic changed; read them from the view.
	TopicUpdated
	// ConsumerGroupRemoved: drop the offsets of the consumer group, or the state of the queue, in each partition.
	// ConsumerGroup.
	ConsumerGroupRemoved
	// SettingsChanged: the replicated settings changed; read them from the view.
	SettingsChanged
	// NodesChanged: a node was admitted, changed or removed; read the nodes from the view.
	NodesChanged
	// AssignmentChanged: a reassignment was requested, cancelled or recorded; read it from the view. Partition, Group,
	// Revision, which are all 0 for the metadata. GroupCreated and GroupRemoved imply a change of the assignment.
	AssignmentChanged
)

// Change is a side effect that the node must perform for an operation. It must be idempotent,
// because the log is replayed from the last snapshot after a restart.
type Change struct {
	Kind          ChangeKind
	Stream, Topic uint32
	Partition     uint32
	ConsumerGroup uint32
	Group         uint64
	Revision      uint64 // the revision that created the partition
	Generation    uint64
	Below         uint64 // offset
	Until         uint64 // µs
}

// Apply runs a committed operation. It panics if the op is not above the last one, if this release
// does not know the operation, or if the body does not decode: the log is then corrupt, or from a
// newer release.
func (m *Machine) Apply(in Input) Output {
	if in.Op <= m.s.applied {
		panic(fmt.Sprintf("metadata: bug: op %d applied after op %d", in.Op, m.s.applied))
	}
	switch OperationOf(in.Operation, in.Body) {
	case schema.OperationTransaction, schema.OperationGroupWrite, schema.OperationGroupBatch, schema.OperationAudit, schema.OperationClaimConsumer:
		if m.permissionsOp == 0 {
			m.permissionsOp = m.s.applied
		}
	default:
		m.permissionsOp = 0
	}
	m.s.applied, m.s.timestamp = in.Op, in.Timestamp
	m.view = nil
	in.takePlacement()
	switch in.Operation {
	case vsr.OperationReconfigure: // It concerns only the consensus group.
		return Output{}
	case schema.OperationBootstrap:
		return m.onBootstrap(&in)
	case schema.OperationConfigure:
		return m.onConfigure(&in)
	case schema.OperationRaiseLevel:
		return m.onRaiseLevel(&in)
	case schema.OperationDetach:
		return m.onDetach(&in)
	case schema.OperationDepart:
		return m.onDepart(&in)
	case schema.OperationReportSessions:
		return m.onReportSessions(&in)
	case schema.OperationBackup:
		return m.onBackup(&in)
	case schema.OperationRestore:
		return m.onRestore(&in)
	case schema.OperationMirror:
		return m.onMirror(&in)
	case schema.OperationBalance:
		return m.onBalance(&in)
	case schema.OperationAudit:
		return m.onAudit(&in)
	case schema.OperationNode:
		return m.onNode(&in)
	case schema.OperationReassign:
		return m.onReassign(&in)
	case schema.OperationSweepTokens:
		return m.onSweepTokens(&in)
	case schema.OperationClaimConsumer:
		return m.s.applyConsumerClaim(decoded(&in, DecodeConsumerClaim))
	case schema.OperationSettleKeys:
		return m.s.settleKeys(decoded(&in, DecodeKeySettlement))
	case schema.OperationStepKeyMove:
		return m.s.stepKeyMove(decoded(&in, DecodeKeyMoveStep))
	case schema.OperationMoveGroupStart:
		return m.s.moveGroupStart(decoded(&in, DecodeStartChange))
	case schema.OperationLogin:
		return m.s.applyLoginOp(decoded(&in, DecodeLoginOp))
	case schema.OperationRegister:
		return m.onRegister(&in)
	case schema.OperationLogout:
		return m.onLogout(&in)
	case schema.OperationCompleteGroupRevocation:
		return m.onCompleteRevocations(&in)
	case schema.OperationGroupWrite:
		return m.onGroupWrite(&in)
	case schema.OperationGroupBatch:
		return m.s.applyGroupBatch(decoded(&in, DecodeGroupBatch))
	case schema.OperationMemberCommit:
		return m.onMemberCommit(&in)
	case schema.OperationTransaction:
		return m.onTransaction(&in)
	}
	return m.onRequest(&in)
}

func (in *Input) takePlacement() {
	in.placement = decoded(in, func(body []byte) (p placement, err error) {
		p, in.Body, err = splitPlacement(in.Operation, body)
		return p, err
	})
}

// View returns an immutable copy of the current state in O(1). It is safe for concurrent use.
func (m *Machine) View() *View {
	if m.view == nil {
		m.view = newView(&m.s)
		m.view.permissionsOp = m.permissionsOp
	}
	return m.view
}

// result is what a handler returns: a payload, or the code of a rejection, which changes nothing.
type result struct {
	code    galgo.Code
	payload []byte
	// partitions is how many records of new partitions follow the payload.
	partitions uint32
	changes    []Change
	// secret means that the reply cannot be cached, because the broker adds a secret to it that is
	// not stored.
	secret bool
	// outdated means that the broker prepared the request from a stale state. The request did not
	// run and is not entered in the client table, and the client gets a retriable code.
	outdated bool
	// unplaced means that the request is outdated because of its placement.
	unplaced bool
	// ended are the clients whose sessions the request ended.
	ended []galgo.ClientID
}

func outdated() result { return result{code: galgo.CodeTransientNotAccepted, outdated: true} }

func rejected(code galgo.Code) result { return result{code: code} }

// body returns the body of the reply without the records of new partitions.
func (r *result) body() []byte {
	if r.code != galgo.CodeOK {
		return schema.AppendResultError(nil, r.code)
	}
	return append(schema.AppendResultOK(nil), r.payload...)
}

// cached returns the body that the client table stores for retries. If the reply has a secret or
// does not fit, that is an error reply which says that the request has already run.
func (r *result) cached(body []byte, space int) []byte {
	switch {
	case r.secret && r.code == galgo.CodeOK:
		return schema.AppendResultError(nil, galgo.CodePersonalAccessTokenAlreadyExists)
	case len(body) > ReplyMax, len(body) > space && len(body) > resultErrorSize:
		return schema.AppendResultError(nil, galgo.CodeRequestAlreadyApplied)
	}
	return body
}

// onRequest runs a client's request, unless the client table shows that it is a duplicate or its
// session has ended. The primary checked this before it proposed the request, but against an older
// state.
func (m *Machine) onRequest(in *Input) Output {
	run := m.handler(in)
	verdict := m.s.clients.CheckRequest(in.Client, in.Session, in.Request, in.RequestSum)
	switch verdict.Kind {
	case VerdictNew:
	case VerdictDuplicate:
		return Output{Verdict: verdict, Body: verdict.Reply.Body()}
	case VerdictAlreadyApplied:
		return Output{Verdict: verdict, Body: schema.AppendResultError(nil, galgo.CodeRequestAlreadyApplied)}
	default:
		return Output{Verdict: verdict}
	}
	res := m.runBounded(in.Operation, run, call{op: in.Op, timestamp: in.Timestamp, user: verdict.User, client: in.Client, placement: in.placement})
	if res.outdated {
		return Output{Verdict: verdict, Body: res.body(), Unplaced: res.unplaced}
	}
	reply := Reply{
		Request: in.Request, RequestSum: in.RequestSum, Op: in.Op, Timestamp: in.Timestamp,
		Operation: in.Operation, body: res.body(), partitions: res.partitions,
	}
	out := Output{Verdict: verdict, Body: reply.Body(), Ended: res.ended, Changes: res.changes}
	if !slices.Contains(res.ended, in.Client) { // a user who deletes their own account has no session left
		reply.body = res.cached(reply.body, ClientTableMax-m.s.clients.records.Bytes)
		m.s.clients.commitReply(in.Client, reply)
	}
	return out
}

// call is the context of a request for its handler.
type call struct {
	op        uint64
	timestamp uint64
	user      uint32
	client    galgo.ClientID
	placement placement
}

// handler returns the function that runs an operation. It panics if this release does not know the
// operation, even if the client table would not let the request run, because a replica that skips
// an operation diverges from the others.
func (m *Machine) handler(in *Input) func(call) result {
	switch in.Operation {
	case schema.OperationCreateUser:
		return func(c call) result { return m.createUser(c, decoded(in, DecodeNewUser)) }
	case schema.OperationUpdateUser:
		return func(c call) result { return m.updateUser(c, decoded(in, schema.DecodeUpdateUserRequest)) }
	case schema.OperationDeleteUser:
		return func(c call) result { return m.deleteUser(c, decoded(in, schema.DecodeUserRequest)) }
	case schema.OperationChangePassword:
		return func(c call) result { return m.changePassword(c, decoded(in, DecodeNewPassword)) }
	case schema.OperationUpdatePermissions:
		return func(c call) result { return m.updatePermissions(c, decoded(in, DecodeNewPermissions)) }
	case schema.OperationCreateToken:
		return func(c call) result { return m.createToken(c, c.user, decoded(in, DecodeNewToken)) }
	case schema.OperationDeleteToken:
		return func(c call) result {
			return m.deleteToken(c, c.user, decoded(in, DecodeTokenDeletion))
		}
	case schema.OperationResetPassword:
		return func(c call) result { return m.resetPassword(c, decoded(in, DecodePasswordReset)) }
	case schema.OperationCreateUserToken:
		return func(c call) result { return m.createUserToken(c, decoded(in, DecodeNewUserToken)) }
	case schema.OperationDeleteUserToken:
		return func(c call) result { return m.deleteUserToken(c, decoded(in, schema.DecodeDeleteUserTokenRequest)) }
	case schema.OperationAlterPrincipal:
		return func(c call) result { return m.alterPrincipal(c, decoded(in, policy.DecodePrincipalChange)) }
	case schema.OperationCreateStream:
		return func(c call) result { return m.createStream(c, decoded(in, schema.DecodeCreateStreamRequest)) }
	case schema.OperationUpdateStream:
		return func(c call) result { return m.updateStream(c, decoded(in, schema.DecodeUpdateStreamRequest)) }
	case schema.OperationDeleteStream:
		return func(c call) result { return m.deleteStream(c, decoded(in, schema.DecodeStreamRequest)) }
	case schema.OperationPurgeStream:
		return func(c call) result { return m.purgeStream(c, decoded(in, schema.DecodeStreamRequest)) }
	case schema.OperationCreateTopicWithAssignments:
		return func(c call) result { return m.createTopic(c, decoded(in, decodeNewTopic), PartitionsPerRequestMax) }
	case schema.OperationCreateConfiguredTopic:
		return func(c call) result { return m.createConfiguredTopic(c, decoded(in, decodeNewTopic)) }
	case schema.OperationAlterTopic:
		return func(c call) result { return m.alterTopic(c, decoded(in, DecodeTopicAlteration)) }
	case schema.OperationUpdateTopic:
		return func(c call) result { return m.updateTopic(c, decoded(in, schema.DecodeUpdateTopicRequest)) }
	case schema.OperationUpdateResource:
		return func(c call) result { return m.updateResource(c, decoded(in, schema.DecodeUpdateResourceRequest)) }
	case schema.OperationDeleteTopic:
		return func(c call) result { return m.deleteTopic(c, decoded(in, schema.DecodeTopicRequest)) }
	case schema.OperationAlterConfigs:
		return func(c call) result { return m.s.alterConfigs(c, decoded(in, decodeConfigChange)) }
	case schema.OperationAlterSubject:
		return func(c call) result { return m.s.alterSubject(c, decoded(in, subjects.DecodeChange)) }
	case schema.OperationAlterQueue:
		return func(c call) result { return m.s.alterQueue(c, decoded(in, queues.DecodeChange)) }
	case schema.OperationDeleteTopicByID:
		return func(c call) result { return m.deleteTopicByID(c, decoded(in, decodeTopicDeletion)) }
	case schema.OperationPurgeTopic:
		return func(c call) result { return m.purgeTopic(c, decoded(in, schema.DecodeTopicRequest)) }
	case schema.OperationCreatePartitionsWithAssignments:
		return func(c call) result {
			return m.createPartitions(c, decoded(in, schema.DecodePartitionsRequest), PartitionsPerRequestMax)
		}
	case schema.OperationDeletePartitions:
		return func(c call) result { return m.deletePartitions(c, decoded(in, schema.DecodePartitionsRequest)) }
	case schema.OperationCreateConsumerGroup:
		return func(c call) result { return m.createConsumerGroup(c, decoded(in, decodeGroupCreation)) }
	case schema.OperationDeleteConsumerGroup:
		return func(c call) result { return m.deleteConsumerGroup(c, decoded(in, schema.DecodeGroupRequest)) }
	case schema.OperationJoinConsumerGroup:
		return func(c call) result { return m.joinConsumerGroup(c, decoded(in, decodeJoin)) }
	case schema.OperationLeaveConsumerGroup:
		return func(c call) result { return m.leaveConsumerGroup(c, decoded(in, schema.DecodeGroupRequest)) }
	case schema.OperationBundle:
		return func(c call) result { return m.runBundle(c, decoded(in, decodeLoggedBundle)) }
	case schema.OperationTruncatePartition:
		return func(c call) result { return m.truncatePartition(c, decoded(in, decodeTruncation)) }
	}
	panic(fmt.Sprintf("metadata: op %d has operation %d, which this release cannot apply; the log is corrupt or from a newer release: upgrade galgo on this node", in.Op, in.Operation))
}

// decoded decodes a committed body.
func decoded[T any](in *Input, decode func([]byte) (T, error)) T {
	req, err := decode(in.Body)
	if err != nil {
		panic(fmt.Sprintf("metadata: op %d: committed body of operation %d: %v; the log is corrupt or from a newer release", in.Op, in.Operation, err))
	}
	return req
}
