package wire

import (
	"strconv"

	"galgo"
	"galgo/internal/metadata/schema"
)

// Operation is the byte of a header that says how a request is routed and
// replicated.
type Operation uint8

// The operations. Metadata operations have the same numbers as in the metadata log. 64..127 are internal: clients may
// not send them, but six of them appear in replies.
const (
	OperationReserved      Operation = 0
	OperationRegister                = Operation(schema.OperationRegister)
	OperationNonReplicated Operation = 2 // the command code is in the header
	OperationLogout                  = Operation(schema.OperationLogout)

	OperationCreateTopicWithAssignments                = Operation(schema.OperationCreateTopicWithAssignments)
	OperationCreatePartitionsWithAssignments           = Operation(schema.OperationCreatePartitionsWithAssignments)
	OperationRemoveConsumerGroupMember       Operation = 66
	OperationCompleteGroupRevocation                   = Operation(schema.OperationCompleteGroupRevocation)
	OperationTruncatePartition                         = Operation(schema.OperationTruncatePartition)

	// The replies to OperationUpdateResource carry these. They are not Known, because a request never has them.
	OperationStreamUpdated Operation = 72
	OperationTopicUpdated  Operation = 73
	OperationUserUpdated   Operation = 74

	OperationCreateStream        = Operation(schema.OperationCreateStream)
	OperationUpdateStream        = Operation(schema.OperationUpdateStream)
	OperationDeleteStream        = Operation(schema.OperationDeleteStream)
	OperationPurgeStream         = Operation(schema.OperationPurgeStream)
	OperationCreateTopic         = Operation(schema.OperationCreateTopic)
	OperationUpdateTopic         = Operation(schema.OperationUpdateTopic)
	OperationDeleteTopic         = Operation(schema.OperationDeleteTopic)
	OperationPurgeTopic          = Operation(schema.OperationPurgeTopic)
	OperationCreatePartitions    = Operation(schema.OperationCreatePartitions)
	OperationDeletePartitions    = Operation(schema.OperationDeletePartitions)
	OperationDeleteSegments      = Operation(schema.OperationDeleteSegments)
	OperationCreateConsumerGroup = Operation(schema.OperationCreateConsumerGroup)
	OperationDeleteConsumerGroup = Operation(schema.OperationDeleteConsumerGroup)
	OperationCreateUser          = Operation(schema.OperationCreateUser)
	OperationUpdateUser          = Operation(schema.OperationUpdateUser)
	OperationDeleteUser          = Operation(schema.OperationDeleteUser)
	OperationChangePassword      = Operation(schema.OperationChangePassword)
	OperationUpdatePermissions   = Operation(schema.OperationUpdatePermissions)
	OperationCreateToken         = Operation(schema.OperationCreateToken)
	OperationDeleteToken         = Operation(schema.OperationDeleteToken)
	OperationJoinConsumerGroup   = Operation(schema.OperationJoinConsumerGroup)
	OperationLeaveConsumerGroup  = Operation(schema.OperationLeaveConsumerGroup)
	OperationUpdateResource      = Operation(schema.OperationUpdateResource)

	OperationSendMessages         Operation = 160
	OperationStoreConsumerOffset  Operation = 161
	OperationDeleteConsumerOffset Operation = 162

	// galgo's own.
	OperationBundle          = Operation(schema.OperationBundle)
	OperationResetPassword   = Operation(schema.OperationResetPassword)
	OperationCreateUserToken = Operation(schema.OperationCreateUserToken)
	OperationDeleteUserToken = Operation(schema.OperationDeleteUserToken)
)

// Internal operations are 64..127.
const (
	internalFirst Operation = 64
	internalLast  Operation = 127
)

// Known reports whether the protocol defines the operation. 0 is not an operation.
func (o Operation) Known() bool {
	switch {
	case o >= OperationRegister && o <= OperationLogout,
		o >= OperationCreateTopicWithAssignments && o <= OperationTruncatePartition,
		o.IsMetadata(),
		o >= OperationSendMessages && o <= OperationDeleteConsumerOffset:
		return true
	}
	return false
}

// IsInternal reports whether clients may not send the operation.
func (o Operation) IsInternal() bool { return o >= internalFirst && o <= internalLast }

// IsMetadata reports whether a client sends the operation to the metadata group:
// 128..150, and galgo's own. Register and Logout go there too, by their own procedures.
func (o Operation) IsMetadata() bool { return schema.Operation(o).IsChange() }

// IsPartition reports whether a client sends the operation to a partition's group.
func (o Operation) IsPartition() bool {
	return o >= OperationSendMessages && o <= OperationDeleteConsumerOffset
}

// NeedsSession reports whether a request must carry a session and a number above 0.
func (o Operation) NeedsSession() bool {
	return o != OperationRegister && o != OperationNonReplicated
}

// ResultFramed reports whether the reply body of this operation starts with a result section. It does for
// OperationRegister unless the body is empty, which galgo never sends. It does not for OperationDeleteSegments, but the
// reply to that operation carries OperationTruncatePartition, which has a result section.
func (o Operation) ResultFramed() bool {
	switch {
	case o == OperationRegister,
		o >= OperationCreateTopicWithAssignments && o <= OperationTruncatePartition,
		o.answersUpdate(),
		o == OperationStoreConsumerOffset, o == OperationDeleteConsumerOffset:
		return true
	case o == OperationDeleteSegments:
		return false
	}
	return o.IsMetadata()
}

// OperationInReply returns the operation in a reply with status 0. Three operations are replicated
// as internal operations, and their replies carry the internal one.
func OperationInReply(request Operation) Operation {
	return Operation(schema.Logged(schema.Operation(request)))
}

func (o Operation) answersUpdate() bool {
	return o >= OperationStreamUpdated && o <= OperationUserUpdated
}

// OperationOfUpdate returns the operation in the reply to an OperationUpdateResource with the given body.
func OperationOfUpdate(body []byte) Operation {
	switch m, _ := schema.DecodeUpdateResourceRequest(body); m.Scope {
	case galgo.ScopeStream:
		return OperationStreamUpdated
	case galgo.ScopeTopic:
		return OperationTopicUpdated
	case galgo.ScopeUser:
		return OperationUserUpdated
	}
	return OperationUpdateResource
}

// String is the name of the command behind the operation, or its number.
func (o Operation) String() string {
	switch o {
	case OperationRegister:
		return "register"
	case OperationNonReplicated:
		return "non_replicated"
	case OperationLogout:
		return "logout"
	}
	if c, ok := o.Command(); ok {
		return c.String()
	}
	return "operation " + strconv.Itoa(int(o))
}
