package iggy

import (
	"context"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/iggy/wire"
)

// classicServe serves a request of the Iggy protocol before 0.11. On CodeOK it has set the request's response, or left it
// nil for an empty body. After a retriable code it is called again with the same request.
type classicServe func(*classicConn, context.Context, *classicRequest) galgo.Code

// classicCommand is a command of the classic dialect.
type classicCommand struct {
	kind      broker.Kind
	serve     classicServe
	anonymous bool // allowed before login
}

// classicCommands lists all commands of the classic dialect. The commands that protocol 0.11 added are not in the list.
var classicCommands = map[wire.Command]classicCommand{
	wire.CommandPing:              {broker.KindRead, func(*classicConn, context.Context, *classicRequest) galgo.Code { return galgo.CodeOK }, true},
	classic.CommandLogin:          {broker.KindLogin, decoding(classic.DecodeLoginRequest, (*classicConn).login), true},
	classic.CommandLoginWithToken: {broker.KindLogin, decoding(classic.DecodeTokenLoginRequest, (*classicConn).loginWithToken), true},
	wire.CommandLogout:            {broker.KindLogout, (*classicConn).logout, false},

	wire.CommandSendMessages:         {broker.KindSend, decoding(classic.DecodeSendRequest, (*classicConn).send), false},
	wire.CommandPollMessages:         {broker.KindPoll, decoding(classic.DecodePollRequest, (*classicConn).poll), false},
	wire.CommandFlushUnsavedBuffer:   {broker.KindRead, decoding(classic.DecodeFlushRequest, (*classicConn).flush), false},
	wire.CommandGetConsumerOffset:    {broker.KindOffset, decoding(classic.DecodeOffsetRequest, (*classicConn).getOffset), false},
	wire.CommandStoreConsumerOffset:  {broker.KindOffset, decoding(classic.DecodeStoreOffsetRequest, (*classicConn).storeOffset), false},
	wire.CommandDeleteConsumerOffset: {broker.KindOffset, decoding(classic.DecodeOffsetRequest, (*classicConn).deleteOffset), false},

	wire.CommandGetStats:           {broker.KindRead, (*classicConn).getStats, false},
	wire.CommandGetSnapshot:        {broker.KindRead, decoding(classic.DecodeSnapshotRequest, (*classicConn).getSnapshot), false},
	wire.CommandGetClusterMetadata: {broker.KindRead, (*classicConn).getCluster, false},
	wire.CommandGetMe:              {broker.KindRead, (*classicConn).getMe, false},
	wire.CommandGetClient:          {broker.KindRead, decoding(classic.DecodeClientRequest, (*classicConn).getClient), false},
	wire.CommandGetClients:         {broker.KindRead, (*classicConn).getClients, false},

	wire.CommandGetUser:           {broker.KindRead, readingOf(classic.DecodeUserRequest, (*classicConn).getUser), false},
	wire.CommandGetUsers:          {broker.KindRead, reading((*classicConn).getUsers), false},
	wire.CommandCreateUser:        {broker.KindChange, decoding(classic.DecodeCreateUserRequest, (*classicConn).createUser), false},
	wire.CommandDeleteUser:        changing(schema.OperationDeleteUser, classic.DecodeUserRequest, userChange),
	wire.CommandUpdateUser:        changing(schema.OperationUpdateUser, classic.DecodeUpdateUserRequest, userUpdateChange),
	wire.CommandUpdatePermissions: {broker.KindChange, decoding(classic.DecodeUpdatePermissionsRequest, (*classicConn).updatePermissions), false},
	wire.CommandChangePassword:    {broker.KindChange, decoding(classic.DecodeChangePasswordRequest, (*classicConn).changePassword), false},
	wire.CommandGetTokens:         {broker.KindRead, reading((*classicConn).getTokens), false},
	wire.CommandCreateToken:       {broker.KindChange, decoding(classic.DecodeCreateTokenRequest, (*classicConn).createToken), false},
	wire.CommandDeleteToken:       changing(schema.OperationDeleteToken, classic.DecodeDeleteTokenRequest, tokenChange),

	wire.CommandGetStream:        {broker.KindRead, readingOf(classic.DecodeStreamRequest, (*classicConn).getStream), false},
	wire.CommandGetStreams:       {broker.KindRead, reading((*classicConn).getStreams), false},
	wire.CommandCreateStream:     {broker.KindChange, decoding(classic.DecodeCreateStreamRequest, (*classicConn).createStream), false},
	wire.CommandDeleteStream:     changing(schema.OperationDeleteStream, classic.DecodeStreamRequest, streamChange),
	wire.CommandUpdateStream:     changing(schema.OperationUpdateStream, classic.DecodeUpdateStreamRequest, streamUpdateChange),
	wire.CommandPurgeStream:      changing(schema.OperationPurgeStream, classic.DecodeStreamRequest, streamChange),
	wire.CommandGetTopic:         {broker.KindRead, readingOf(classic.DecodeTopicRequest, (*classicConn).getTopic), false},
	wire.CommandGetTopics:        {broker.KindRead, readingOf(classic.DecodeStreamRequest, (*classicConn).getTopics), false},
	wire.CommandCreateTopic:      {broker.KindChange, decoding(classic.DecodeCreateTopicRequest, (*classicConn).createTopic), false},
	wire.CommandDeleteTopic:      changing(schema.OperationDeleteTopic, classic.DecodeTopicRequest, topicChange),
	wire.CommandUpdateTopic:      {broker.KindChange, decoding(classic.DecodeUpdateTopicRequest, (*classicConn).updateTopic), false},
	wire.CommandPurgeTopic:       changing(schema.OperationPurgeTopic, classic.DecodeTopicRequest, topicChange),
	wire.CommandCreatePartitions: changing(schema.OperationCreatePartitions, classic.DecodePartitionsRequest, partitionsChange),
	wire.CommandDeletePartitions: changing(schema.OperationDeletePartitions, classic.DecodePartitionsRequest, partitionsChange),
	wire.CommandDeleteSegments:   changing(schema.OperationDeleteSegments, classic.DecodeDeleteSegmentsRequest, segmentsChange),

	wire.CommandGetConsumerGroup:    {broker.KindRead, readingOf(classic.DecodeGroupRequest, (*classicConn).getGroup), false},
	wire.CommandGetConsumerGroups:   {broker.KindRead, readingOf(classic.DecodeTopicRequest, (*classicConn).getGroups), false},
	wire.CommandCreateConsumerGroup: {broker.KindChange, decoding(classic.DecodeCreateGroupRequest, (*classicConn).createGroup), false},
	wire.CommandDeleteConsumerGroup: changing(schema.OperationDeleteConsumerGroup, classic.DecodeGroupRequest, groupChange),
	wire.CommandJoinConsumerGroup:   changing(schema.OperationJoinConsumerGroup, classic.DecodeGroupRequest, groupChange),
	wire.CommandLeaveConsumerGroup:  changing(schema.OperationLeaveConsumerGroup, classic.DecodeGroupRequest, groupChange),
}

// classicCommandOf looks up a command. For an unknown code, serve is nil.
func classicCommandOf(code wire.Command) classicCommand {
	if c, known := classicCommands[code]; known {
		return c
	}
	return classicCommand{kind: broker.KindRead}
}

// decoding adapts a handler that takes the decoded request.
func decoding[T any](decode func(classic.Generation, []byte) (T, error), serve func(*classicConn, context.Context, *classicRequest, *T) galgo.Code) classicServe {
	return func(c *classicConn, ctx context.Context, r *classicRequest) galgo.Code {
		m, err := decode(r.generation, r.body)
		if err != nil {
			return galgo.CodeInvalidCommand
		}
		return serve(c, ctx, r, &m)
	}
}

// changing returns a command that runs one metadata change and responds with an empty body.
func changing[T any](op schema.Operation, decode func(classic.Generation, []byte) (T, error), body func(*T) schema.Body) classicCommand {
	return classicCommand{kind: broker.KindChange, serve: decoding(decode, func(c *classicConn, ctx context.Context, r *classicRequest, m *T) galgo.Code {
		_, code := c.change(ctx, r, broker.ChangeOf(op, body(m)))
		return code
	})}
}
