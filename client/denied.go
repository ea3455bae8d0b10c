package client

import (
	"slices"
	"strings"

	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/message/codec"
	"galgo/internal/protocol/iggy/wire"
)

// A server refuses a request with a code and no text. The client knows which permission each command needs, and takes the
// stream and the topic from the request, so the error tells nothing that the caller did not know.

// commandNeeds leaves out the admin calls, whose rows name their permissions.
var commandNeeds = map[permission.Name][]wire.Command{
	permission.ReadServers: {
		wire.CommandGetStats, wire.CommandGetClient, wire.CommandGetClients, wire.CommandGetGroups,
		wire.CommandGetDamage, wire.CommandGetLevel, wire.CommandGetTransfers,
	},
	permission.ManageServers: {
		wire.CommandStepDown, wire.CommandSetTransferRate, wire.CommandGetSnapshot,
	},
	permission.ReadUsers: {wire.CommandGetUser, wire.CommandGetUsers, wire.CommandGetGrants, wire.CommandGetPrincipal},
	permission.ManageUsers: {
		wire.CommandCreateUser, wire.CommandDeleteUser, wire.CommandUpdateUser, wire.CommandUpdatePermissions, wire.CommandChangePassword,
		wire.CommandResetPassword, wire.CommandGetUserTokens, wire.CommandCreateUserToken, wire.CommandDeleteUserToken, wire.CommandFindTarget,
	},
	permission.ReadStreams:   {wire.CommandGetStreams},
	permission.ManageStreams: {wire.CommandCreateStream},
	permission.ReadStream:    {wire.CommandGetStream},
	permission.ManageStream:  {wire.CommandUpdateStream, wire.CommandDeleteStream, wire.CommandPurgeStream},
	permission.ReadTopics:    {wire.CommandGetTopics},
	permission.ManageTopics:  {wire.CommandCreateTopic},
	permission.ReadTopic: {
		wire.CommandGetTopic, wire.CommandGetRetention, wire.CommandGetOffsets, wire.CommandGetUncommitted, wire.CommandGetConsumerGroup, wire.CommandGetConsumerGroups,
		wire.CommandCreateConsumerGroup, wire.CommandJoinConsumerGroup, wire.CommandLeaveConsumerGroup,
	},
	permission.ManageTopic: {
		wire.CommandUpdateTopic, wire.CommandDeleteTopic, wire.CommandPurgeTopic, wire.CommandCreatePartitions, wire.CommandDeletePartitions, wire.CommandDeleteSegments,
		wire.CommandDeleteConsumerGroup,
	},
	permission.PollMessages: {
		wire.CommandPollMessages, wire.CommandGetConsumerOffset, wire.CommandStoreConsumerOffset, wire.CommandDeleteConsumerOffset,
		wire.CommandFetch, wire.CommandAwait, wire.CommandLocate, wire.CommandMeasure, wire.CommandRelease, wire.CommandReceive,
	},
	permission.SendMessages: {wire.CommandSendMessages},
}

// ownerRules completes the refusals that also depend on who owns a group or a consumer.
var ownerRules = map[wire.Command]string{
	wire.CommandDeleteConsumerGroup:  ", and is neither the group's owner nor has the role admin with it",
	wire.CommandStoreConsumerOffset:  offsetOfOther,
	wire.CommandDeleteConsumerOffset: offsetOfOther,
}

const offsetOfOther = ", or the offset is another user's; moving that needs the role consumer with a group of its name, or manage_topic"

// causes explains the codes whose own text does not say why galgo sends them.
var causes = map[galgo.Code]string{
	galgo.CodeLifecycleBusy: "a topic that this would change is being restored; galgo restore status shows the progress",
	galgo.CodeTopicMirrored: "a mirrored topic is read-only until galgo mirror promote; galgo topic get names its mirror",
}

// explainDenial adds the missing permission to a refusal with CodeUnauthorized, and the cause to one with
// a code of causes. The call must still have its frame.
func (k *call) explainDenial(err error) error {
	if e, ok := err.(*galgo.Error); ok && causes[e.Code] != "" && strings.HasSuffix(e.Detail, e.Code.Text()) { // Other details come from the server.
		return galgo.Errorf(e.Code, "%s", causes[e.Code])
	}
	if err == nil {
		return nil
	}
	command := k.header.EffectiveCommand()
	if command == wire.CommandDeleteConsumerGroup && refused(err, galgo.CodeConsumerGroupPartitionNotOwned) {
		return galgo.Errorf(galgo.CodeConsumerGroupPartitionNotOwned, "the group has Kafka clients as members; stop them first")
	}
	if !refused(err, galgo.CodeUnauthorized) {
		return err
	}
	if command == wire.CommandFindTopic || command == wire.CommandCheckKeys || command == wire.CommandFindSuspects {
		return galgo.Errorf(galgo.CodeUnauthorized, "%s", permission.LackingAny(k.path("")...))
	}
	if row := command.AdminCall(); row != nil && row.Needs != "" {
		return k.lacking(row.Needs)
	}
	for name, commands := range commandNeeds {
		if slices.Contains(commands, command) {
			return k.lacking(name)
		}
	}
	return err
}

func (k *call) lacking(name permission.Name) error {
	return galgo.Errorf(galgo.CodeUnauthorized, "an ACL denies this, or %s%s", permission.Lacking(name, k.path(name)...), ownerRules[k.header.EffectiveCommand()])
}

// path decodes the stream and the topic of a request that needs a permission, as far as it has them.
func (k *call) path(needs permission.Name) (ids []galgo.Identifier) {
	body := codec.NewReader("request", k.frame[wire.HeaderSize:])
	switch needs {
	case permission.PollMessages:
		body.Consumer()
	case permission.SendMessages:
		body.Uint32("length")
	}
	for range 2 {
		if id := body.Identifier("target"); body.Err() == nil {
			ids = append(ids, id)
		}
	}
	return ids
}
