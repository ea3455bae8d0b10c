package schema

import "strconv"

// Operation says what an entry of the metadata log does. Its number is in the log and in snapshots, and
// travels between nodes, so none ever changes.
type Operation uint8

// The operations that clients ask for. Three of them enter the log as another one: see Logged.
const (
	OperationRegister Operation = 1
	OperationLogout   Operation = 3

	OperationCreateStream        Operation = 128
	OperationUpdateStream        Operation = 129
	OperationDeleteStream        Operation = 130
	OperationPurgeStream         Operation = 131
	OperationCreateTopic         Operation = 132
	OperationUpdateTopic         Operation = 133
	OperationDeleteTopic         Operation = 134
	OperationPurgeTopic          Operation = 135
	OperationCreatePartitions    Operation = 136
	OperationDeletePartitions    Operation = 137
	OperationDeleteSegments      Operation = 138
	OperationCreateConsumerGroup Operation = 139
	OperationDeleteConsumerGroup Operation = 140
	OperationCreateUser          Operation = 141
	OperationUpdateUser          Operation = 142
	OperationDeleteUser          Operation = 143
	OperationChangePassword      Operation = 144
	OperationUpdatePermissions   Operation = 145
	OperationCreateToken         Operation = 146
	OperationDeleteToken         Operation = 147
	OperationJoinConsumerGroup   Operation = 148
	OperationLeaveConsumerGroup  Operation = 149
)

// The operations that only galgo proposes.
const (
	OperationCreateTopicWithAssignments      Operation = 64
	OperationCreatePartitionsWithAssignments Operation = 65
	OperationCompleteGroupRevocation         Operation = 67
	OperationTruncatePartition               Operation = 68

	// OperationBootstrap makes the root user and the settings of an empty state. It is the
	// first operation of a new cluster.
	OperationBootstrap Operation = 96
	// OperationConfigure replaces the settings.
	OperationConfigure Operation = 97
	// OperationDetach marks a session as one that has lost its connection. Its body is empty. A newer
	// session of the client is not affected.
	OperationDetach Operation = 98
	// OperationSweepTokens removes personal access tokens that have expired by its timestamp, the
	// oldest first and a bounded number at most. Its body is empty.
	OperationSweepTokens Operation = 99
	// OperationDepart does for the sessions of a node that is gone what OperationDetach does for one.
	OperationDepart Operation = 100
	// OperationRaiseLevel raises the level of the cluster, and gives it its id.
	OperationRaiseLevel Operation = 101

	// OperationGroupWrite changes a group of Kafka clients.
	OperationGroupWrite Operation = 110
	// OperationMemberCommit stores an offset of such a group for a member of another protocol.
	OperationMemberCommit Operation = 111
)

// The changes that only Kafka's protocol asks for, within a session.
const (
	OperationCreateConfiguredTopic Operation = 120
	OperationAlterTopic            Operation = 121
)

// OperationBundle is several changes in one request and one op. It is galgo's own: see Bundle.
const OperationBundle Operation = 240

// InSession reports whether the operation is a change of any protocol.
func (o Operation) InSession() bool {
	return o.IsChange() || o == OperationCreateConfiguredTopic || o == OperationAlterTopic
}

// IsChange reports whether a client asks for the operation within a session.
func (o Operation) IsChange() bool {
	return o >= OperationCreateStream && o <= OperationLeaveConsumerGroup || o == OperationBundle
}

// Logged is the operation as which a request enters the log: its body there has what the primary has
// decided.
func Logged(request Operation) Operation {
	switch request {
	case OperationCreateTopic:
		return OperationCreateTopicWithAssignments
	case OperationCreatePartitions:
		return OperationCreatePartitionsWithAssignments
	case OperationDeleteSegments:
		return OperationTruncatePartition
	}
	return request
}

var operationNames = map[Operation]string{
	OperationRegister: "register", OperationLogout: "logout",
	OperationCreateStream: "create stream", OperationUpdateStream: "update stream",
	OperationDeleteStream: "delete stream", OperationPurgeStream: "purge stream",
	OperationCreateTopic: "create topic", OperationUpdateTopic: "update topic",
	OperationDeleteTopic: "delete topic", OperationPurgeTopic: "purge topic",
	OperationCreatePartitions: "create partitions", OperationDeletePartitions: "delete partitions",
	OperationDeleteSegments:      "delete segments",
	OperationCreateConsumerGroup: "create consumer group", OperationDeleteConsumerGroup: "delete consumer group",
	OperationJoinConsumerGroup: "join consumer group", OperationLeaveConsumerGroup: "leave consumer group",
	OperationCreateUser: "create user", OperationUpdateUser: "update user", OperationDeleteUser: "delete user",
	OperationChangePassword: "change password", OperationUpdatePermissions: "update permissions",
	OperationCreateToken: "create token", OperationDeleteToken: "delete token",
	OperationCreateTopicWithAssignments:      "create topic, resolved",
	OperationCreatePartitionsWithAssignments: "create partitions, resolved",
	OperationCompleteGroupRevocation:         "complete group revocation",
	OperationTruncatePartition:               "truncate partition",
	OperationCreateConfiguredTopic:           "create topic with configs",
	OperationAlterTopic:                      "alter topic",
	OperationBootstrap:                       "bootstrap",
	OperationConfigure:                       "configure",
	OperationDetach:                          "detach",
	OperationSweepTokens:                     "sweep tokens",
	OperationDepart:                          "depart",
	OperationRaiseLevel:                      "raise level",
	OperationGroupWrite:                      "write Kafka group",
	OperationBundle:                          "bundle",
	OperationMemberCommit:                    "commit as member",
}

// String is the operation in words, or its number.
func (o Operation) String() string {
	if name, ok := operationNames[o]; ok {
		return name
	}
	return "operation " + strconv.Itoa(int(o))
}
