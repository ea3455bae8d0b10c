package wire

import (
	"cmp"
	"slices"
	"strconv"

	"galgo/internal/api/adminapi"
)

// Command is the code of an API call. It is sent only with OperationNonReplicated; every other
// operation implies its command.
type Command uint32

const (
	CommandPing                   Command = 1
	CommandGetStats               Command = 10
	CommandGetSnapshot            Command = 11
	CommandGetClusterMetadata     Command = 12
	CommandDescribeOptions        Command = 13
	CommandAttachSession          Command = 14
	CommandBindSession            Command = 15
	CommandUpdateResource         Command = 16
	CommandGetMetadataChanges     Command = 17
	CommandGetMe                  Command = 20
	CommandGetClient              Command = 21
	CommandGetClients             Command = 22
	CommandGetUser                Command = 31
	CommandGetUsers               Command = 32
	CommandCreateUser             Command = 33
	CommandDeleteUser             Command = 34
	CommandUpdateUser             Command = 35
	CommandUpdatePermissions      Command = 36
	CommandChangePassword         Command = 37
	CommandLegacyLogin            Command = 38 // refused with eviction code 15
	CommandLogout                 Command = 39
	CommandLoginRegister          Command = 40
	CommandGetTokens              Command = 41
	CommandCreateToken            Command = 42
	CommandDeleteToken            Command = 43
	CommandLegacyTokenLogin       Command = 44 // refused with eviction code 15
	CommandLoginRegisterWithToken Command = 45
	CommandPollMessages           Command = 100
	CommandSendMessages           Command = 101
	CommandFlushUnsavedBuffer     Command = 102 // always refused: code 5
	CommandGetPollRouting         Command = 103
	CommandPollOnPrimary          Command = 104
	CommandGetPartitionRoute      Command = 105
	CommandPollDeferred           Command = 106
	CommandCancelDeferred         Command = 108
	CommandFetchMessages          Command = 109
	CommandGetConsumerOffset      Command = 120
	CommandStoreConsumerOffset    Command = 121
	CommandDeleteConsumerOffset   Command = 122
	CommandGetOffsetRouting       Command = 123
	CommandGetStream              Command = 200
	CommandGetStreams             Command = 201
	CommandCreateStream           Command = 202
	CommandDeleteStream           Command = 203
	CommandUpdateStream           Command = 204
	CommandPurgeStream            Command = 205
	CommandGetTopic               Command = 300
	CommandGetTopics              Command = 301
	CommandCreateTopic            Command = 302
	CommandDeleteTopic            Command = 303
	CommandUpdateTopic            Command = 304
	CommandPurgeTopic             Command = 305
	CommandCreatePartitions       Command = 402
	CommandDeletePartitions       Command = 403
	CommandDeleteSegments         Command = 503
	CommandGetConsumerGroup       Command = 600
	CommandGetConsumerGroups      Command = 601
	CommandCreateConsumerGroup    Command = 602
	CommandDeleteConsumerGroup    Command = 603
	CommandJoinConsumerGroup      Command = 604
	CommandLeaveConsumerGroup     Command = 605
	CommandSyncConsumerGroup      Command = 606

	// galgo's extensions, which Iggy's clients do not know. The admin calls have their numbers in package adminapi.
	CommandGetGroups    Command = 9001 // the consensus groups of the node
	CommandStepDown     Command = 9002 // the node gives up being primary
	CommandGetDamage    Command = 9003 // the corruption that the node has found and repaired, as JSON
	CommandGetAbilities Command = 9004
	CommandBundle       Command = 9005 // several metadata changes in one request
	CommandGetLevel     Command = 9006 // the cluster's feature level as the node sees it, as JSON

	CommandGetRetention   Command = 9007 // which messages a topic retains and why, as JSON
	CommandGetOffsets     Command = 9008 // all consumer offsets of a topic, as JSON
	CommandGetUncommitted Command = 9009 // the partitions in which a Kafka group has no commit, as JSON

	CommandGetTransfers    Command = 9010 // the progress of the node in catching up, as JSON
	CommandSetTransferRate Command = 9011 // the rate limit of that; the response is that of CommandGetTransfers

	CommandFindTopic    Command = 9020 // the names, ids and partitioning of a topic, as JSON; any permission on it is enough
	CommandCheckKeys    Command = 9021 // whether the keys of a topic are where its hash puts them, likewise
	CommandMeasure      Command = 9022 // see MeasureRequest
	CommandFindSuspects Command = 9023 // CommandCheckKeys for a tombstone, which must miss no acknowledged message

	CommandFindSuccessor Command = 9024 // the token that would take the place of a deleted one, as JSON

	// These give sessions of protocol 0.11 polls that wait, and positions that name an incarnation.
	CommandFetch       Command = 9025 // CommandFetchMessages without auto-commit, and without a check of what is 0
	CommandAwait       Command = 9026 // waits like CommandFetch, and responds with no sections if it has waited in vain
	CommandLocate      Command = 9027 // see LocateRequest
	CommandRelease     Command = 9028 // a member gives up the revoked partitions of a LocateRequest
	CommandReceive     Command = 9029 // see ReceiveRequest
	CommandFetchTopics Command = 9030 // see FetchTopicsRequest

	CommandResetPassword   Command = 9040 // sets the password of another user
	CommandGetUserTokens   Command = 9041 // this and the next two are those for the caller's tokens, with a user before the request
	CommandCreateUserToken Command = 9042
	CommandDeleteUserToken Command = 9043
	CommandGetGrants       Command = 9044 // the permissions of a user with the names of streams and topics, as JSON
	CommandFindTarget      Command = 9049 // the ids of a stream or topic, as JSON, for a user who grants permissions on it
	CommandGetPrincipal    Command = 9051 // the ACLs and quotas of a user, as JSON

	CommandGetAllNodes Command = 9080 // CommandGetClusterMetadata, with true roles and any number of nodes
	CommandGetReplicas Command = 9081 // of the partitions of a topic
	CommandOpenSide    Command = 9083 // makes a connection a side connection of a session
	CommandBarrier     Command = 9084
)

// Plane says which component orders and serves a command.
type Plane uint8

const (
	PlaneNone      Plane = iota // refused: a legacy login, or not a command
	PlaneLocal                  // the connected node, from its committed state
	PlaneSession                // register and logout
	PlaneMetadata               // the metadata group
	PlanePartition              // the group of a partition
)

type commandInfo struct {
	command   Command
	name      string
	operation Operation // of a request
	plane     Plane
}

// commandTable is sorted by command.
var commandTable = []commandInfo{
	{CommandPing, "ping", OperationNonReplicated, PlaneLocal},
	{CommandGetStats, "stats", OperationNonReplicated, PlaneLocal},
	{CommandGetSnapshot, "snapshot", OperationNonReplicated, PlaneLocal},
	{CommandGetClusterMetadata, "cluster.metadata", OperationNonReplicated, PlaneLocal},
	{CommandDescribeOptions, "options.describe", OperationNonReplicated, PlaneLocal},
	{CommandAttachSession, "consumer_session.attach", OperationNonReplicated, PlaneLocal},
	{CommandBindSession, "session.bind", OperationNonReplicated, PlaneLocal},
	{CommandUpdateResource, "resource.update", OperationUpdateResource, PlaneMetadata},
	{CommandGetMetadataChanges, "metadata.changes", OperationNonReplicated, PlaneLocal},
	{CommandGetMe, "me", OperationNonReplicated, PlaneLocal},
	{CommandGetClient, "client.get", OperationNonReplicated, PlaneLocal},
	{CommandGetClients, "client.list", OperationNonReplicated, PlaneLocal},
	{CommandGetUser, "user.get", OperationNonReplicated, PlaneLocal},
	{CommandGetUsers, "user.list", OperationNonReplicated, PlaneLocal},
	{CommandCreateUser, "user.create", OperationCreateUser, PlaneMetadata},
	{CommandDeleteUser, "user.delete", OperationDeleteUser, PlaneMetadata},
	{CommandUpdateUser, "user.update", OperationUpdateUser, PlaneMetadata},
	{CommandUpdatePermissions, "user.permissions", OperationUpdatePermissions, PlaneMetadata},
	{CommandChangePassword, "user.password", OperationChangePassword, PlaneMetadata},
	{CommandLegacyLogin, "user.login", OperationNonReplicated, PlaneNone},
	{CommandLogout, "user.logout", OperationLogout, PlaneSession},
	{CommandLoginRegister, "user.login_register", OperationRegister, PlaneSession},
	{CommandGetTokens, "personal_access_token.list", OperationNonReplicated, PlaneLocal},
	{CommandCreateToken, "personal_access_token.create", OperationCreateToken, PlaneMetadata},
	{CommandDeleteToken, "personal_access_token.delete", OperationDeleteToken, PlaneMetadata},
	{CommandLegacyTokenLogin, "personal_access_token.login", OperationNonReplicated, PlaneNone},
	{CommandLoginRegisterWithToken, "user.login_register_with_pat", OperationRegister, PlaneSession},
	{CommandPollMessages, "message.poll", OperationNonReplicated, PlaneLocal},
	{CommandSendMessages, "message.send", OperationSendMessages, PlanePartition},
	{CommandFlushUnsavedBuffer, "message.flush_unsaved_buffer", OperationNonReplicated, PlaneLocal},
	{CommandGetPollRouting, "message.poll_routing", OperationNonReplicated, PlaneLocal},
	{CommandPollOnPrimary, "message.poll_primary", OperationNonReplicated, PlaneLocal},
	{CommandGetPartitionRoute, "partition.route", OperationNonReplicated, PlaneLocal},
	{CommandPollDeferred, "message.poll_deferred", OperationNonReplicated, PlaneLocal},
	{CommandCancelDeferred, "message.cancel_deferred", OperationNonReplicated, PlaneLocal},
	{CommandFetchMessages, "message.fetch", OperationNonReplicated, PlaneLocal},
	{CommandGetConsumerOffset, "consumer_offset.get", OperationNonReplicated, PlaneLocal},
	{CommandStoreConsumerOffset, "consumer_offset.store", OperationStoreConsumerOffset, PlanePartition},
	{CommandDeleteConsumerOffset, "consumer_offset.delete", OperationDeleteConsumerOffset, PlanePartition},
	{CommandGetOffsetRouting, "consumer_offset.routing", OperationNonReplicated, PlaneLocal},
	{CommandGetStream, "stream.get", OperationNonReplicated, PlaneLocal},
	{CommandGetStreams, "stream.list", OperationNonReplicated, PlaneLocal},
	{CommandCreateStream, "stream.create", OperationCreateStream, PlaneMetadata},
	{CommandDeleteStream, "stream.delete", OperationDeleteStream, PlaneMetadata},
	{CommandUpdateStream, "stream.update", OperationUpdateStream, PlaneMetadata},
	{CommandPurgeStream, "stream.purge", OperationPurgeStream, PlaneMetadata},
	{CommandGetTopic, "topic.get", OperationNonReplicated, PlaneLocal},
	{CommandGetTopics, "topic.list", OperationNonReplicated, PlaneLocal},
	{CommandCreateTopic, "topic.create", OperationCreateTopic, PlaneMetadata},
	{CommandDeleteTopic, "topic.delete", OperationDeleteTopic, PlaneMetadata},
	{CommandUpdateTopic, "topic.update", OperationUpdateTopic, PlaneMetadata},
	{CommandPurgeTopic, "topic.purge", OperationPurgeTopic, PlaneMetadata},
	{CommandCreatePartitions, "partition.create", OperationCreatePartitions, PlaneMetadata},
	{CommandDeletePartitions, "partition.delete", OperationDeletePartitions, PlaneMetadata},
	{CommandDeleteSegments, "segment.delete", OperationDeleteSegments, PlaneMetadata},
	{CommandGetConsumerGroup, "consumer_group.get", OperationNonReplicated, PlaneLocal},
	{CommandGetConsumerGroups, "consumer_group.list", OperationNonReplicated, PlaneLocal},
	{CommandCreateConsumerGroup, "consumer_group.create", OperationCreateConsumerGroup, PlaneMetadata},
	{CommandDeleteConsumerGroup, "consumer_group.delete", OperationDeleteConsumerGroup, PlaneMetadata},
	{CommandJoinConsumerGroup, "consumer_group.join", OperationJoinConsumerGroup, PlaneMetadata},
	{CommandLeaveConsumerGroup, "consumer_group.leave", OperationLeaveConsumerGroup, PlaneMetadata},
	{CommandSyncConsumerGroup, "consumer_group.sync", OperationNonReplicated, PlaneLocal},
	{CommandGetGroups, "cluster.groups", OperationNonReplicated, PlaneLocal},
	{CommandStepDown, "cluster.step_down", OperationNonReplicated, PlaneLocal},
	{CommandGetDamage, "cluster.damage", OperationNonReplicated, PlaneLocal},
	{CommandGetAbilities, "abilities", OperationNonReplicated, PlaneLocal},
	{CommandBundle, "bundle", OperationBundle, PlaneMetadata},
	{CommandGetLevel, "cluster.level", OperationNonReplicated, PlaneLocal},
	{CommandGetRetention, "topic.retention", OperationNonReplicated, PlaneLocal},
	{CommandGetOffsets, "consumer_offset.list", OperationNonReplicated, PlaneLocal},
	{CommandGetUncommitted, "consumer_group.uncommitted", OperationNonReplicated, PlaneLocal},
	{CommandGetTransfers, "cluster.transfers", OperationNonReplicated, PlaneLocal},
	{CommandSetTransferRate, "cluster.transfer_rate", OperationNonReplicated, PlaneLocal},
	{CommandFindTopic, "topic.find", OperationNonReplicated, PlaneLocal},
	{CommandCheckKeys, "topic.check_keys", OperationNonReplicated, PlaneLocal},
	{CommandMeasure, "topic.measure", OperationNonReplicated, PlaneLocal},
	{CommandFindSuspects, "topic.find_suspects", OperationNonReplicated, PlaneLocal},
	{CommandFindSuccessor, "personal_access_token.find_successor", OperationNonReplicated, PlaneLocal},
	{CommandFetch, "reader.fetch", OperationNonReplicated, PlaneLocal},
	{CommandAwait, "reader.await", OperationNonReplicated, PlaneLocal},
	{CommandLocate, "reader.locate", OperationNonReplicated, PlaneLocal},
	{CommandRelease, "reader.release", OperationNonReplicated, PlaneLocal},
	{CommandReceive, "queue.receive", OperationNonReplicated, PlaneLocal},
	{CommandFetchTopics, "reader.fetch_topics", OperationNonReplicated, PlaneLocal},
	{CommandResetPassword, "user.reset_password", OperationResetPassword, PlaneMetadata},
	{CommandGetUserTokens, "user.token_list", OperationNonReplicated, PlaneLocal},
	{CommandCreateUserToken, "user.token_create", OperationCreateUserToken, PlaneMetadata},
	{CommandDeleteUserToken, "user.token_delete", OperationDeleteUserToken, PlaneMetadata},
	{CommandGetGrants, "user.grants", OperationNonReplicated, PlaneLocal},
	{CommandFindTarget, "user.find_target", OperationNonReplicated, PlaneLocal},
	{CommandGetPrincipal, "user.principal", OperationNonReplicated, PlaneLocal},
	{CommandGetAllNodes, "cluster.all_nodes", OperationNonReplicated, PlaneLocal},
	{CommandGetReplicas, "topic.replicas", OperationNonReplicated, PlaneLocal},
	{CommandOpenSide, "session.open_side", OperationNonReplicated, PlaneLocal},
	{CommandBarrier, "partition.barrier", OperationNonReplicated, PlaneLocal},
}

func (c Command) info() (commandInfo, bool) {
	i, ok := slices.BinarySearchFunc(commandTable, c, func(e commandInfo, c Command) int { return cmp.Compare(e.command, c) })
	if ok {
		return commandTable[i], true
	}
	if call := c.AdminCall(); call != nil {
		return commandInfo{c, call.Name, OperationNonReplicated, PlaneLocal}, true
	}
	return commandInfo{}, false
}

// AdminCall returns nil unless the command is an admin call.
func (c Command) AdminCall() *adminapi.Call { return adminapi.Find(uint32(c)) }

// Known reports whether the protocol defines the command.
func (c Command) Known() bool {
	_, ok := c.info()
	return ok
}

// Since012 reports whether protocol 0.12 has added the command.
func (c Command) Since012() bool {
	switch c {
	case CommandBindSession, CommandUpdateResource, CommandGetMetadataChanges,
		CommandGetPartitionRoute, CommandPollDeferred, CommandCancelDeferred, CommandFetchMessages:
		return true
	}
	return false
}

// ForReaders reports whether the command is one of galgo's for reading several partitions in protocol 0.11.
func (c Command) ForReaders() bool { return c >= CommandFetch && c <= CommandFetchTopics }

// RetiredIn012 reports whether protocol 0.12 has removed the command.
func (c Command) RetiredIn012() bool {
	switch c {
	case CommandAttachSession, CommandFlushUnsavedBuffer, CommandGetPollRouting, CommandPollOnPrimary, CommandGetOffsetRouting,
		CommandUpdateUser, CommandUpdateStream, CommandPurgeStream, CommandUpdateTopic, CommandPurgeTopic:
		return true
	}
	return false
}

// Operation returns the operation under which a client sends the command. For an unknown command
// that is OperationNonReplicated, which leaves the decision to the server.
func (c Command) Operation() Operation {
	if info, ok := c.info(); ok {
		return info.operation
	}
	return OperationNonReplicated
}

// Plane returns the component that serves the command.
func (c Command) Plane() Plane {
	info, _ := c.info()
	return info.plane
}

// String is the name of the command, or its number.
func (c Command) String() string {
	if info, ok := c.info(); ok {
		return info.name
	}
	return "command " + strconv.FormatUint(uint64(c), 10)
}

// Command returns the command that a client sends under o. ok is false for OperationNonReplicated,
// whose command is in the header. OperationRegister covers both logins and returns
// CommandLoginRegister.
func (o Operation) Command() (c Command, ok bool) {
	if o == OperationNonReplicated {
		return 0, false
	}
	for i := range commandTable {
		if commandTable[i].operation == o {
			return commandTable[i].command, true
		}
	}
	return 0, false
}
