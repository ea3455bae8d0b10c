package metadata

import (
	"cmp"
	"errors"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/subjects"
)

// Admit turns a client's metadata request into the operation and body for the log. It rejects an
// invalid request with a *galgo.Error, whose code is the status of the reply. The primary runs it
// before proposing, so that Apply never sees a body that does not decode, exceeds a static limit or
// has an unknown option. The checks depend only on the request and the feature level, with one
// exception: the options of an update are compared with the other options of the topic.
//
// CreateTopic and CreatePartitions become the operations 64 and 65. Trailing bytes after the last
// field, which clients may send, are dropped.
//
// Some requests are rewritten before they reach Admit:
//
//   - The broker keeps secrets out of the log. Register becomes a Credential, and a request that
//     sets a password or creates a token becomes a NewUser, NewPassword, PasswordReset, NewToken
//     or NewUserToken.
//   - The broker turns a change of permissions into NewPermissions.
//   - The primary looks up the segments for DeleteSegments; see Truncation.
//
// JoinWithBusy completes the body that Admit returns for JoinConsumerGroup. Logout has no body in
// the log. Operations that galgo proposes itself bypass Admit, which rejects them from a client.
func Admit(v *View, op schema.Operation, body []byte) (logOp schema.Operation, logBody []byte, err error) {
	err = v.s.level.CheckOperation(op)
	if err != nil && op.InSession() { // The others are invalid at every level.
		return 0, nil, err
	}
	switch op {
	case schema.OperationLogout:
		return op, nil, nil
	case schema.OperationRegister:
		return admitted(op, body, DecodeCredential, canonical[Credential])
	case schema.OperationCreateUser:
		return admitted(op, body, DecodeNewUser, canonical[NewUser])
	case schema.OperationUpdateUser:
		return admitted(op, body, schema.DecodeUpdateUserRequest, admitUpdateUser)
	case schema.OperationDeleteUser:
		return admitted(op, body, schema.DecodeUserRequest, canonical[schema.UserRequest])
	case schema.OperationChangePassword:
		return admitted(op, body, DecodeNewPassword, canonical[NewPassword])
	case schema.OperationUpdatePermissions:
		return admitted(op, body, DecodeNewPermissions, canonical[NewPermissions])
	case schema.OperationCreateToken:
		return admitted(op, body, DecodeNewToken, canonical[NewToken])
	case schema.OperationDeleteToken:
		return admitted(op, body, DecodeTokenDeletion, canonical[TokenDeletion])
	case schema.OperationResetPassword:
		return admitted(op, body, DecodePasswordReset, canonical[PasswordReset])
	case schema.OperationCreateUserToken:
		return admitted(op, body, DecodeNewUserToken, canonical[NewUserToken])
	case schema.OperationDeleteUserToken:
		return admitted(op, body, schema.DecodeDeleteUserTokenRequest, canonical[schema.DeleteUserTokenRequest])
	case schema.OperationAlterPrincipal:
		return admitted(op, body, policy.DecodePrincipalChange, canonical[policy.PrincipalChange])
	case schema.OperationCreateStream:
		return admitted(op, body, schema.DecodeCreateStreamRequest, admitCreateStream)
	case schema.OperationUpdateStream:
		return admitted(op, body, schema.DecodeUpdateStreamRequest, admitUpdateStream)
	case schema.OperationDeleteStream, schema.OperationPurgeStream:
		return admitted(op, body, schema.DecodeStreamRequest, canonical[schema.StreamRequest])
	case schema.OperationCreateTopic:
		return admitted(schema.Logged(op), body, schema.DecodeCreateTopicRequest, v.admitCreateTopic)
	case schema.OperationCreateConfiguredTopic:
		return admitted(op, body, decodeNewTopic, canonical[newTopic])
	case schema.OperationAlterTopic:
		return admitted(op, body, DecodeTopicAlteration, canonical[TopicAlteration])
	case schema.OperationAlterConfigs:
		return admitted(op, body, decodeConfigChange, canonical[ConfigChange])
	case schema.OperationAlterSubject:
		return admitted(op, body, subjects.DecodeChange, func(subjects.Change) ([]byte, error) { return body, nil })
	case schema.OperationAlterQueue:
		return admitted(op, body, queues.DecodeChange, func(queues.Change) ([]byte, error) { return body, nil })
	case schema.OperationDeleteTopicByID:
		return admitted(op, body, decodeTopicDeletion, canonical[TopicDeletion])
	case schema.OperationUpdateTopic:
		return admitted(op, body, schema.DecodeUpdateTopicRequest, v.admitUpdateTopic)
	case schema.OperationUpdateResource:
		return admitted(op, body, schema.DecodeUpdateResourceRequest, v.admitUpdateResource)
	case schema.OperationDeleteTopic, schema.OperationPurgeTopic:
		return admitted(op, body, schema.DecodeTopicRequest, canonical[schema.TopicRequest])
	case schema.OperationCreatePartitions, schema.OperationDeletePartitions:
		return admitted(schema.Logged(op), body, schema.DecodePartitionsRequest, admitPartitions)
	case schema.OperationCreateConsumerGroup:
		return admitted(op, body, schema.DecodeCreateGroupRequest, canonical[schema.CreateGroupRequest])
	case schema.OperationDeleteConsumerGroup, schema.OperationLeaveConsumerGroup:
		return admitted(op, body, schema.DecodeGroupRequest, canonical[schema.GroupRequest])
	case schema.OperationJoinConsumerGroup:
		return admitted(op, body, schema.DecodeGroupRequest, admitJoin)
	case schema.OperationBundle:
		return admitted(op, body, schema.DecodeBundle, v.admitBundle)
	case schema.OperationDeleteSegments:
		return admitted(schema.Logged(op), body, decodeTruncation, canonical[Truncation])
	}
	if op.IsChange() {
		return 0, nil, galgo.Errorf(galgo.CodeFeatureUnavailable, "%v is not available in this release", op)
	}
	return 0, nil, galgo.Errorf(galgo.CodeInvalidCommand, "operation %d is not a metadata operation", op)
}

// admitted decodes a body, validates it with check, and returns the body for the log.
func admitted[T any](
	op schema.Operation, body []byte, decode func([]byte) (T, error), check func(T) ([]byte, error),
) (schema.Operation, []byte, error) {
	req, err := decode(body)
	if err != nil {
		return 0, nil, galgo.Errorf(galgo.CodeInvalidCommand, "%v: %v", op, err)
	}
	logBody, err := check(req)
	if err != nil {
		return 0, nil, err
	}
	return op, logBody, nil
}

// canonical re-encodes a request, which drops any trailing bytes.
func canonical[T schema.Body](req T) ([]byte, error) { return req.Append(nil), nil }

func admitUpdateUser(req schema.UpdateUserRequest) ([]byte, error) {
	return canonicalWithoutOptions(req, req.Options)
}

func admitCreateStream(req schema.CreateStreamRequest) ([]byte, error) {
	return canonicalWithoutOptions(req, req.Options)
}

func admitUpdateStream(req schema.UpdateStreamRequest) ([]byte, error) {
	return canonicalWithoutOptions(req, req.Options)
}

// canonicalWithoutOptions refuses any option: streams and users have none.
func canonicalWithoutOptions[T schema.Body](req T, options codec.Options) ([]byte, error) {
	if len(options) != 0 {
		return nil, galgo.Errorf(galgo.CodeUnsupportedOptionKey, "streams and users have no options")
	}
	return canonical(req)
}

func admitPartitions(req schema.PartitionsRequest) ([]byte, error) {
	if req.Count < 1 || req.Count > PartitionsPerRequestMax {
		return nil, galgo.Errorf(galgo.CodeTooManyPartitions, "the request is for %d partitions, want 1..%d", req.Count, PartitionsPerRequestMax)
	}
	return canonical(req)
}

// admitCreateTopic resolves the topic's options. The log entry holds their effective values, so
// that the defaults of the replica that applies it do not matter.
func (v *View) admitCreateTopic(req schema.CreateTopicRequest) ([]byte, error) {
	if req.Partitions > PartitionsPerRequestMax {
		return nil, galgo.Errorf(galgo.CodeTooManyPartitions, "the request is for %d partitions, at most %d are allowed in one request", req.Partitions, PartitionsPerRequestMax)
	}
	if err := schema.CheckOptionsLevel(req.Options, v.s.level); err != nil {
		return nil, withCode(err)
	}
	options, err := schema.ParseTopicOptions(req.Options, req.Partitions)
	if err != nil {
		return nil, withCode(err)
	}
	if v.s.level.Has(schema.OneRetention) {
		options = options.AsCreatedByIggy(req.Partitions)
	}
	return newTopic{Stream: req.Stream, Partitions: req.Partitions, Name: req.Name, Options: options}.encode(), nil
}

// admitUpdateTopic checks the options against the topic in the view. Apply checks them again, and
// refuses a topic that does not exist: the log may have changed since the view was taken.
func (v *View) admitUpdateTopic(req schema.UpdateTopicRequest) ([]byte, error) {
	if err := cmp.Or(schema.CheckOptionsLevel(req.Options, v.s.level), schema.CheckTopicUpdate(req.Options)); err != nil {
		return nil, withCode(err)
	}
	if t, code := v.s.catalog.topic(req.Stream, req.Topic); code == galgo.CodeOK {
		if _, err := t.Options.UpdateAtLevel(req.Options, v.s.level, t.Partitions); err != nil {
			return nil, withCode(err)
		}
	}
	return canonical(req)
}

// codeOf returns the code of an error about a request. An error without a code means that the body
// does not decode.
func codeOf(err error) galgo.Code {
	if code, ok := galgo.CodeOf(err); ok {
		return code
	}
	return galgo.CodeInvalidCommand
}

// withCode turns an error into the *galgo.Error that Admit promises.
func withCode(err error) error {
	if e, ok := errors.AsType[*galgo.Error](err); ok {
		return e
	}
	return galgo.Errorf(codeOf(err), "%v", err)
}
