package schema

import (
	"reflect"
	"testing"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/message/codec/codectest"
)

// golden is a value as the metadata log, the client table or a snapshot holds it.
type golden struct {
	value   any
	encoded []byte
	decode  func([]byte) (any, error)
	bytes   string
}

func body[T Body](v T, decode func([]byte) (T, error), bytes string) golden {
	return golden{v, v.Append(nil), codectest.Any(decode), bytes}
}

// alone decodes what the protocol has in lists, or at the start of something longer, only.
func alone[T any](read func(*codec.Reader) T) func([]byte) (T, error) {
	return func(b []byte) (T, error) {
		c := codec.NewReader("test", b)
		v := read(&c)
		return v, c.End()
	}
}

// result is a result section and what is behind it.
type result struct {
	code    galgo.Code
	payload string
}

func splitResult(b []byte) (any, error) {
	code, payload, err := SplitResult(b)
	return result{code, string(payload)}, err
}

// goldens has one value of each kind.
//
// Do not adapt the bytes to the code. Data directories of released servers hold them: bodies of requests in
// the log, answers in the client table, options in snapshots. If a byte changes here, a new server refuses
// such a directory or reads something else in it, and the nodes of a cluster that is being upgraded come to
// different states from the same log. A value that needs other bytes needs an operation or a version of its
// own, and a row of its own here.
//
// Requests, and answers but for the options of a topic, are as stock clients of the protocol wrote and read them.
func goldens(t testing.TB) []golden {
	stream, topic := galgo.NumericID(7), galgo.NumericID(3)
	username, status := "vec-user-renamed", galgo.UserActive
	topicInfo := TopicInfo{
		ID: 3, CreatedAt: 1700000000000000, PartitionsCount: 2, MessageExpiry: galgo.Never, Compression: galgo.CompressionNone,
		MaxTopicSize: galgo.Never, Size: 4096, MessagesCount: 12, Name: "vec-topic",
		Options: block(t, option("enforce_fsync", galgo.BoolValue(true)), option("segment_size", galgo.Uint64Value(1<<20))),
		DerivedOptions: block(t, option("compression_algorithm", galgo.StringValue("none")),
			option("max_topic_size", galgo.Uint64Value(galgo.Never)), option("message_expiry", galgo.Uint64Value(galgo.Never)),
			option("messages_required_to_save", galgo.Uint32Value(1024))),
	}
	const topicInfoBytes = `03000000 00401e18240a0600 02000000 ffffffffffffffff 01 ffffffffffffffff 0010000000000000 0c00000000000000
		09 7665632d746f706963
		36000000
			02 0d000000 656e666f7263655f6673796e63 03 01000000 01
			02 0c000000 7365676d656e745f73697a65 0c 08000000 0000100000000000
		8a000000
			02 15000000 636f6d7072657373696f6e5f616c676f726974686d 02 04000000 6e6f6e65
			02 0e000000 6d61785f746f7069635f73697a65 0c 08000000 ffffffffffffffff
			02 0e000000 6d6573736167655f657870697279 0c 08000000 ffffffffffffffff
			02 19000000 6d657373616765735f72657175697265645f746f5f73617665 0b 04000000 00040000`
	state, err := ParseTopicOptions(block(t, option("enforce_fsync", galgo.BoolValue(true)), option("message_expiry", galgo.Uint64Value(1000))), 1)
	must(t, err)

	return []golden{
		// Requests, in the log.
		body(CreateStreamRequest{Name: "vec-stream"}, DecodeCreateStreamRequest, `0a 7665632d73747265616d`),
		body(UpdateStreamRequest{Stream: stream, Name: "vec-stream-renamed"}, DecodeUpdateStreamRequest, `
			01 04 07000000 12 7665632d73747265616d2d72656e616d6564`),
		body(StreamRequest{galgo.NamedID("vec-stream")}, DecodeStreamRequest, `02 0a 7665632d73747265616d`),
		body(CreateTopicRequest{stream, 2, "vec-topic", block(t, option("compression_algorithm", galgo.StringValue("gzip")),
			option("message_expiry", galgo.Uint64Value(60_000_000)), option("max_topic_size", galgo.Uint64Value(1<<30)))}, DecodeCreateTopicRequest, `
			01 04 07000000 02000000 09 7665632d746f706963
			02 15000000 636f6d7072657373696f6e5f616c676f726974686d 02 04000000 677a6970
			02 0e000000 6d6573736167655f657870697279 0c 08000000 0087930300000000
			02 0e000000 6d61785f746f7069635f73697a65 0c 08000000 0000004000000000`),
		body(UpdateTopicRequest{stream, topic, "vec-topic", block(t, option("compression_algorithm", galgo.StringValue("gzip")),
			option("message_expiry", galgo.Uint64Value(1_000_000)), option("max_topic_size", galgo.Uint64Value(2<<30)))}, DecodeUpdateTopicRequest, `
			01 04 07000000 01 04 03000000 09 7665632d746f706963
			02 15000000 636f6d7072657373696f6e5f616c676f726974686d 02 04000000 677a6970
			02 0e000000 6d6573736167655f657870697279 0c 08000000 40420f0000000000
			02 0e000000 6d61785f746f7069635f73697a65 0c 08000000 0000008000000000`),
		body(TopicRequest{stream, topic}, DecodeTopicRequest, `01 04 07000000 01 04 03000000`),
		body(PartitionsRequest{stream, topic, 2}, DecodePartitionsRequest, `01 04 07000000 01 04 03000000 02000000`),
		body(DeleteSegmentsRequest{stream, topic, 1, 2}, DecodeDeleteSegmentsRequest, `01 04 07000000 01 04 03000000 01000000 02000000`),
		body(CreateGroupRequest{stream, topic, "vec-group"}, DecodeCreateGroupRequest, `
			01 04 07000000 01 04 03000000 09 7665632d67726f7570`),
		body(GroupRequest{stream, topic, galgo.NumericID(5)}, DecodeGroupRequest, `01 04 07000000 01 04 03000000 01 04 05000000`),
		body(UserRequest{galgo.NumericID(3)}, DecodeUserRequest, `01 04 03000000`),
		body(UpdateUserRequest{User: galgo.NamedID("vec-user"), Username: &username, Status: &status}, DecodeUpdateUserRequest, `
			02 08 7665632d75736572 01 10 7665632d757365722d72656e616d6564 01 01`),
		body(UpdateResourceRequest{Scope: galgo.ScopeTopic, Stream: stream, Topic: topic, Reset: []string{"max_topic_size"}}, DecodeUpdateResourceRequest, `
			01 01 04 07000000 01 04 03000000 01 0e 6d61785f746f7069635f73697a65`),
		body(UpdateResourceRequest{Scope: galgo.ScopeStream, Stream: stream, Options: block(t, option("name", galgo.StringValue("vec-stream-renamed")))}, DecodeUpdateResourceRequest, `
			02 01 04 07000000 00 02 04000000 6e616d65 02 12000000 7665632d73747265616d2d72656e616d6564`),
		body(UpdateResourceRequest{Scope: galgo.ScopeUser, User: galgo.NumericID(3), Options: block(t, option("status", galgo.StringValue("inactive")),
			option("username", galgo.StringValue(username)))}, DecodeUpdateResourceRequest, `
			03 01 04 03000000 00 02 06000000 737461747573 02 08000000 696e616374697665
			02 08000000 757365726e616d65 02 10000000 7665632d757365722d72656e616d6564`),
		body(DeleteTokenRequest{"vec-pat"}, DecodeDeleteTokenRequest, `07 7665632d706174`),
		body(DeleteUserTokenRequest{galgo.NamedID("app"), "ci"}, DecodeDeleteUserTokenRequest, `02 03 617070  02 6369`),

		// Answers, in the client table: a result section, and what the operation made.
		{result{}, AppendResultOK(nil), splitResult, `00000000`},
		{result{code: galgo.CodeTopicIDNotFound}, AppendResultError(nil, galgo.CodeTopicIDNotFound), splitResult, `
			01000000 00000000 da070000`},
		body(StreamInfo{ID: 7, CreatedAt: 1700000000000000, TopicsCount: 2, Size: 4096, MessagesCount: 12, Name: "vec-stream"}, alone(readStreamInfo), `
			07000000 00401e18240a0600 02000000 0010000000000000 0c00000000000000 0a 7665632d73747265616d 00000000`),
		body(topicInfo, alone(readTopicInfo), topicInfoBytes),
		body(TopicDetails{topicInfo, []PartitionInfo{
			{ID: 0, CreatedAt: 1700000000000000, SegmentsCount: 1, CurrentOffset: 9, Size: 2048, MessagesCount: 10},
			{ID: 1, CreatedAt: 1700000000000001, SegmentsCount: 2, CurrentOffset: 1, Size: 2048, MessagesCount: 2},
		}}, DecodeTopicDetails, topicInfoBytes+`
			00000000 00401e18240a0600 01000000 0900000000000000 0008000000000000 0a00000000000000
			01000000 01401e18240a0600 02000000 0100000000000000 0008000000000000 0200000000000000`),
		body(ConsumerGroupDetails{
			GroupInfo{ID: 5, PartitionsCount: 3, MembersCount: 2, Name: "vec-group"},
			[]GroupMember{{21, []uint32{0, 2}}, {22, []uint32{1}}},
		}, DecodeConsumerGroupDetails, `
			05000000 03000000 02000000 09 7665632d67726f7570
			15000000 02000000 00000000 02000000
			16000000 01000000 01000000`),
		body(UserDetails{
			UserInfo{ID: 3, CreatedAt: 1700000000000000, Status: galgo.UserInactive, Username: "vec-user"},
			&galgo.Permissions{
				Global: galgo.GlobalPermissions{ReadServers: true, PollMessages: true},
				Streams: []galgo.StreamPermissions{
					{StreamID: 7, ReadStream: true, ReadTopics: true, PollMessages: true, Topics: []galgo.TopicPermissions{
						{TopicID: 3, ManageTopic: true, PollMessages: true, SendMessages: true}, {TopicID: 4, ReadTopic: true},
					}},
					{StreamID: 9, SendMessages: true},
				},
			},
		}, DecodeUserDetails, `
			03000000 00401e18240a0600 02 08 7665632d75736572 00000000 01 35000000
			00 01 00 00 00 00 00 00 01 00 01
			07000000 00 01 00 01 01 00 01
				03000000 01 00 01 01 01
				04000000 00 01 00 00 00 01
			09000000 00 00 00 00 00 01 00 00`),

		// Options of a topic, in the log and in snapshots.
		{state, state.AppendState(nil), func(b []byte) (any, error) {
			o, rest, err := DecodeTopicOptionsState(b)
			if len(rest) != 0 {
				t.Errorf("%d bytes behind the options", len(rest))
			}
			return o, err
		}, `
			01 01 01 00 00040000 e803000000000000 ffffffffffffffff 0000004000000000 0000100000000000
			38000000
			02 0d000000 656e666f7263655f6673796e63 03 01000000 01
			02 0e000000 6d6573736167655f657870697279 0c 08000000 e803000000000000`},
	}
}

func TestGoldenBytes(t *testing.T) {
	for _, g := range goldens(t) {
		want := unhex(t, g.bytes)
		diff(t, reflect.TypeOf(g.value).Name(), g.encoded, want)
		if got, err := g.decode(want); err != nil || !reflect.DeepEqual(got, g.value) {
			t.Errorf("%x is\n%+v, %v, want\n%+v", want, got, err, g.value)
		}
	}
}

// TestOperationNumbers holds the numbers that are in the log, in snapshots and between nodes. They do not
// change for the same reason as the bytes of goldens: another number makes another operation of an old entry.
func TestOperationNumbers(t *testing.T) {
	numbers := map[Operation]int{
		OperationRegister: 1,
		OperationLogout:   3,

		OperationCreateTopicWithAssignments:      64,
		OperationCreatePartitionsWithAssignments: 65,
		OperationCompleteGroupRevocation:         67,
		OperationTruncatePartition:               68,

		OperationBootstrap:   96,
		OperationConfigure:   97,
		OperationRaiseLevel:  101,
		OperationDetach:      98,
		OperationSweepTokens: 99,
		OperationDepart:      100,

		OperationCreateStream:        128,
		OperationUpdateStream:        129,
		OperationDeleteStream:        130,
		OperationPurgeStream:         131,
		OperationCreateTopic:         132,
		OperationUpdateTopic:         133,
		OperationDeleteTopic:         134,
		OperationPurgeTopic:          135,
		OperationCreatePartitions:    136,
		OperationDeletePartitions:    137,
		OperationDeleteSegments:      138,
		OperationCreateConsumerGroup: 139,
		OperationDeleteConsumerGroup: 140,
		OperationCreateUser:          141,
		OperationUpdateUser:          142,
		OperationDeleteUser:          143,
		OperationChangePassword:      144,
		OperationUpdatePermissions:   145,
		OperationCreateToken:         146,
		OperationDeleteToken:         147,
		OperationJoinConsumerGroup:   148,
		OperationLeaveConsumerGroup:  149,

		OperationReportSessions:        102,
		OperationBackup:                103,
		OperationRestore:               104,
		OperationNode:                  105,
		OperationReassign:              106,
		OperationStepKeyMove:           94,
		OperationMoveGroupStart:        95,
		OperationLogin:                 114,
		OperationClaimConsumer:         116,
		OperationMirror:                118,
		OperationSettleKeys:            119,
		OperationGroupBatch:            117,
		OperationBalance:               107,
		OperationAudit:                 108,
		OperationGroupWrite:            110,
		OperationMemberCommit:          111,
		OperationTransaction:           113,
		OperationCreateConfiguredTopic: 120,
		OperationAlterTopic:            121, OperationAlterPrincipal: 122, OperationDeleteTopicByID: 123, OperationAlterConfigs: 124, OperationAlterSubject: 125, OperationAlterQueue: 126, OperationBundle: 240, OperationUpdateResource: 150,
		OperationResetPassword: 241, OperationCreateUserToken: 242, OperationDeleteUserToken: 243,
	}
	logged := map[Operation]Operation{132: 64, 136: 65, 138: 68}
	for o, want := range numbers {
		if int(o) != want {
			t.Errorf("%s has number %d, want %d", o, o, want)
		}
		if o.IsChange() != (want >= 128) {
			t.Errorf("%s is a change: %v", o, o.IsChange())
		}
		enters, ok := logged[o]
		if !ok {
			enters = o
		}
		if got := Logged(o); got != enters {
			t.Errorf("%s enters the log as %s, want %s", o, got, enters)
		}
	}
	for o := range operationNames {
		if _, ok := numbers[o]; !ok {
			t.Errorf("%s is not in this table: add its number", o)
		}
	}
	if len(numbers) != len(operationNames) {
		t.Errorf("%d operations, %d have a name", len(numbers), len(operationNames))
	}
}
