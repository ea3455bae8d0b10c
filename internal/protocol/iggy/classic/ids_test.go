package classic

import (
	"reflect"
	"testing"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/message/codec/codectest"
	"galgo/internal/protocol/iggy/wire"
)

// TestIDsCountedFromOne: for G5, every id that the server assigns is one higher, in both
// directions. Other ids are unchanged.
func TestIDsCountedFromOne(t *testing.T) {
	const topic = "0104 01000000 0104 02000000 "
	inStream := galgo.NumericID(0)
	inTopic := galgo.NumericID(1)
	single := galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(7)}
	group := galgo.Consumer{Kind: galgo.ConsumerGroup, ID: galgo.NumericID(6)}
	for _, tt := range []struct {
		name   string
		decode func(Generation, []byte) (any, error)
		body   string
		want   any
	}{
		{"user", as(DecodeUserRequest), "0104 01000000", UserRequest{galgo.NumericID(0)}},
		{"user with a name", as(DecodeUserRequest), "0201 31", UserRequest{galgo.NamedID("1")}},
		{"id 0", as(DecodeStreamRequest), "0104 00000000", StreamRequest{galgo.NumericID(1<<32 - 1)}},
		{"client", as(DecodeClientRequest), "01000000", ClientRequest{1}},
		{"group", as(DecodeGroupRequest), topic + "0104 03000000", GroupRequest{inStream, inTopic, galgo.NumericID(2)}},
		{"partitions", as(DecodePartitionsRequest), topic + "03000000", PartitionsRequest{inStream, inTopic, 3}},
		{"segments", as(DecodeDeleteSegmentsRequest), topic + "03000000 04000000", DeleteSegmentsRequest{inStream, inTopic, 2, 4}},
		{"flush", as(DecodeFlushRequest), topic + "03000000 01", FlushRequest{inStream, inTopic, 2, true}},
		{"offset of a consumer", as(DecodeOffsetRequest), "01 0104 07000000" + topic + "03000000",
			OffsetRequest{ConsumerTarget{single, inStream, inTopic, codec.Partition(2)}}},
		{"offset of a group", as(DecodeOffsetRequest), "02 0104 07000000" + topic + "00000000",
			OffsetRequest{ConsumerTarget{group, inStream, inTopic, codec.OptionalPartition{}}}},
		{"create stream", as(DecodeCreateStreamRequest), "09000000 01 61", CreateStreamRequest{"a"}},
		{"permissions", as(DecodeUpdatePermissionsRequest), "0104 02000000 01 20000000" + g5Permissions,
			UpdatePermissionsRequest{galgo.NumericID(1), somePermissions()}},
	} {
		got, err := tt.decode(G5, codectest.Unhex(t, tt.body))
		if err != nil || !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%s:\ngot  %+v, %v\nwant %+v", tt.name, got, err, tt.want)
		}
	}
}

// g5Permissions are rights on stream 4 and its topic 6, as clients count them.
const g5Permissions = `00000000000000000000 01  04000000 000100000000 01  06000000 00010000 00  00`

func somePermissions() *galgo.Permissions {
	return &galgo.Permissions{Streams: []galgo.StreamPermissions{
		{StreamID: 3, ReadStream: true, Topics: []galgo.TopicPermissions{{TopicID: 5, ReadTopic: true}}},
	}}
}

// TestRepliesCountFromOne: the same holds for replies, and encoding does not modify its input.
func TestRepliesCountFromOne(t *testing.T) {
	for _, tt := range []struct {
		name  string
		reply func() Reply
		want  string
	}{
		{"login", func() Reply { return LoggedIn{0} }, "01000000"},
		{"client", func() Reply {
			return ClientDetails{ClientInfo: ClientInfo{ClientID: 9, UserID: 1, Transport: 1}, Groups: []GroupMembership{{StreamID: 1, TopicID: 2, GroupID: 3}}}
		}, "09000000 02000000 01 00000000 01000000  02000000 03000000 04000000"},
		{"client without a user", func() Reply { return Clients{{ClientID: 9, UserID: wire.UserIDNone, Transport: 1}} },
			"09000000 00000000 01 00000000 00000000"},
		{"user", func() Reply {
			return UserDetails{UserInfo{ID: 1, Status: 1, Username: "u"}, somePermissions()}
		}, "02000000 0000000000000000 01 01 75  01 20000000" + g5Permissions},
		{"users", func() Reply { return Users{{ID: 1, Status: 1, Username: "u"}} }, "02000000 0000000000000000 01 01 75"},
		{"offset", func() Reply { return ConsumerOffset{1, 2, 3} }, "02000000 0200000000000000 0300000000000000"},
		{"group", func() Reply {
			return GroupDetails{GroupInfo: GroupInfo{ID: 1, PartitionsCount: 3, Name: "g"}, Members: []GroupMember{{ID: 4, Partitions: []uint32{0, 2}}}}
		}, "02000000 03000000 01000000 01 67  04000000 02000000 01000000 03000000"},
		{"groups", func() Reply { return Groups{{ID: 1, PartitionsCount: 3, Name: "g"}} }, "02000000 03000000 00000000 01 67"},
		{"streams", func() Reply { return Streams{{ID: 1, Name: "s"}} },
			"02000000 0000000000000000 00000000 0000000000000000 0000000000000000 01 73"},
	} {
		given, fresh := tt.reply(), tt.reply()
		codectest.Diff(t, tt.name, given.Append(nil, G5), codectest.Unhex(t, tt.want))
		if !reflect.DeepEqual(given, fresh) {
			t.Errorf("%s: encoding made %+v of %+v", tt.name, given, fresh)
		}
	}
	s := Stats{CacheMetrics: []CacheMetric{{StreamID: 1, TopicID: 2, PartitionID: 3}}}
	got, err := wire.DecodeStats(s.Append(nil, G5))
	if want := (CacheMetric{StreamID: 2, TopicID: 3, PartitionID: 4}); err != nil || got.CacheMetrics[0] != want || s.CacheMetrics[0].StreamID != 1 {
		t.Errorf("cache metric %+v, %v, want %+v", got.CacheMetrics, err, want)
	}
}
