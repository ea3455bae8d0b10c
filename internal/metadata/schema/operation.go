package schema

import "strconv"

// Operation is the type of an entry in the metadata log. The numbers are stored and sent between
// nodes, so they must never change. Level.CheckOperation knows the level of each.
type Operation uint8

// The operations that clients request. Three of them enter the log as a different operation; see
// Logged.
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
	OperationUpdateResource      Operation = 150
)

// The operations that only galgo proposes.
const (
	OperationCreateTopicWithAssignments      Operation = 64
	OperationCreatePartitionsWithAssignments Operation = 65
	OperationCompleteGroupRevocation         Operation = 67
	OperationTruncatePartition               Operation = 68

	// OperationStepKeyMove fences a topic for a change that moves its keys, or lifts the fence.
	OperationStepKeyMove Operation = 94
	// OperationMoveGroupStart records where a group begins in a partition in which it has no offset.
	OperationMoveGroupStart Operation = 95
	// OperationBootstrap makes the root user and the settings of an empty state. It is the
	// first operation of a new cluster.
	OperationBootstrap Operation = 96
	// OperationConfigure replaces the settings.
	OperationConfigure Operation = 97
	// OperationDetach records that a session has lost its connection. Its body is empty. A newer
	// session of the client is not affected.
	OperationDetach Operation = 98
	// OperationSweepTokens removes personal access tokens that have expired by its timestamp, the
	// oldest first and a bounded number at most. Its body is empty.
	OperationSweepTokens Operation = 99
	// OperationDepart is OperationDetach for all sessions of a node that has restarted or failed.
	OperationDepart Operation = 100
	// OperationRaiseLevel raises the cluster's feature level. The first raise also sets the cluster
	// id.
	OperationRaiseLevel Operation = 101
	// OperationReportSessions records which shared sessions are in use at a node, and ends those that no
	// node has used for too long.
	OperationReportSessions Operation = 102
	// OperationBackup records a request for a backup, or a step of one.
	OperationBackup Operation = 103
	// OperationRestore records a step of a restore.
	OperationRestore Operation = 104
	// OperationNode admits, changes or removes a node.
	OperationNode Operation = 105
	// OperationReassign requests, cancels or records reassignments of consensus groups.
	OperationReassign Operation = 106
	// OperationBalance pauses, resumes or throttles the moves of replicas.
	OperationBalance Operation = 107
	// OperationAudit stores audit records, and runs the client's change that they describe, if any.
	OperationAudit Operation = 108

	// OperationGroupWrite changes a coordinated group.
	OperationGroupWrite Operation = 110
	// OperationMemberCommit stores an offset of a coordinated group for a member that did not join
	// through the coordinator.
	OperationMemberCommit Operation = 111
	// OperationTransaction changes a transactional id or its transaction.
	OperationTransaction Operation = 113

	// OperationLogin records a fact about logins that have no session.
	OperationLogin Operation = 114
	// OperationClaimConsumer gives a single consumer an owner, or takes it away.
	OperationClaimConsumer Operation = 116
	// OperationGroupBatch commits offsets of several coordinated groups.
	OperationGroupBatch Operation = 117
	// OperationMirror changes a mirror, or what it has copied.
	OperationMirror Operation = 118
	// OperationSettleKeys records which hashes the keys of a topic with an ordered queue agree with, or that a topic may hide keys.
	OperationSettleKeys Operation = 119
)

// The changes within a session that Iggy's protocol has no command for.
const (
	OperationCreateConfiguredTopic Operation = 120
	OperationAlterTopic            Operation = 121
	// OperationAlterPrincipal changes the ACLs and quotas of a user name.
	OperationAlterPrincipal Operation = 122
	// OperationDeleteTopicByID deletes a topic unless it has been created again.
	OperationDeleteTopicByID Operation = 123
	// OperationAlterConfigs replaces the configs of a consumer group or of nodes.
	OperationAlterConfigs Operation = 124
	// OperationAlterSubject changes the schema registry.
	OperationAlterSubject Operation = 125
	// OperationAlterQueue creates, updates or deletes a queue.
	OperationAlterQueue Operation = 126
)

// OperationBundle is several changes in one request and one op. It is galgo's own: see Bundle.
const OperationBundle Operation = 240

// The changes to the credentials of another user. They are galgo's own.
const (
	OperationResetPassword   Operation = 241
	OperationCreateUserToken Operation = 242
	OperationDeleteUserToken Operation = 243
)

// InSession reports whether a client of any protocol requests the operation within a session.
func (o Operation) InSession() bool {
	return o.IsChange() || o >= OperationCreateConfiguredTopic && o <= OperationAlterQueue
}

// IsChange is InSession without the operations that Iggy's protocol has no command for.
func (o Operation) IsChange() bool {
	return o >= OperationCreateStream && o <= OperationUpdateResource || o >= OperationBundle && o <= OperationDeleteUserToken
}

// Logged returns the operation under which a request enters the log. If it differs, the logged body
// includes values that the primary has resolved.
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

// IsResolved reports whether Logged returns the operation for another one.
func (o Operation) IsResolved() bool {
	return o == OperationCreateTopicWithAssignments || o == OperationCreatePartitionsWithAssignments || o == OperationTruncatePartition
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
	OperationResetPassword: "reset password", OperationCreateUserToken: "create token of user", OperationDeleteUserToken: "delete token of user",
	OperationUpdateResource: "update resource",
	OperationCreateToken:    "create token", OperationDeleteToken: "delete token",
	OperationCreateTopicWithAssignments:      "create topic, resolved",
	OperationCreatePartitionsWithAssignments: "create partitions, resolved",
	OperationCompleteGroupRevocation:         "complete group revocation",
	OperationTruncatePartition:               "truncate partition",
	OperationCreateConfiguredTopic:           "create topic with configs",
	OperationAlterTopic:                      "alter topic",
	OperationAlterPrincipal:                  "alter ACLs and quotas",
	OperationDeleteTopicByID:                 "delete topic by id",
	OperationAlterConfigs:                    "alter configs",
	OperationAlterSubject:                    "alter subject",
	OperationAlterQueue:                      "alter queue",
	OperationBootstrap:                       "bootstrap",
	OperationConfigure:                       "configure",
	OperationDetach:                          "detach",
	OperationSweepTokens:                     "sweep tokens",
	OperationDepart:                          "depart",
	OperationRaiseLevel:                      "raise level",
	OperationReportSessions:                  "report sessions",
	OperationBackup:                          "backup",
	OperationRestore:                         "restore",
	OperationMirror:                          "mirror",
	OperationStepKeyMove:                     "step key move",
	OperationSettleKeys:                      "settle keys",
	OperationNode:                            "change node",
	OperationReassign:                        "reassign",
	OperationBalance:                         "balance",
	OperationAudit:                           "audit",
	OperationGroupWrite:                      "write Kafka group",
	OperationGroupBatch:                      "commit in Kafka groups",
	OperationTransaction:                     "transaction",
	OperationLogin:                           "record login",
	OperationMoveGroupStart:                  "move group start",
	OperationClaimConsumer:                   "claim consumer",
	OperationBundle:                          "bundle",
	OperationMemberCommit:                    "commit as member",
}

// String returns the operation's name, or its number if it is unknown.
func (o Operation) String() string {
	if name, ok := operationNames[o]; ok {
		return name
	}
	return "operation " + strconv.Itoa(int(o))
}
