package classic

import (
	"reflect"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/codec"
	"galgo/internal/message/codec/codectest"
	"galgo/internal/protocol/iggy/wire"
)

// requestCase is a command with a body: how it is decoded, and the value that the words of a
// vector describe.
type requestCase struct {
	decode func(Generation, []byte) (any, error)
	want   func(*words) any
}

func as[T any](decode func(Generation, []byte) (T, error)) func(Generation, []byte) (any, error) {
	return func(g Generation, b []byte) (any, error) { return decode(g, b) }
}

func streamWords(w *words) any { return StreamRequest{w.ident("stream")} }
func topicWords(w *words) any  { return TopicRequest{w.ident("stream"), w.ident("topic")} }
func userWords(w *words) any   { return UserRequest{w.ident("user")} }
func groupWords(w *words) any {
	return GroupRequest{w.ident("stream"), w.ident("topic"), w.ident("group")}
}
func partitionsWords(w *words) any {
	return PartitionsRequest{w.ident("stream"), w.ident("topic"), w.u32("count")}
}
func offsetWords(w *words) any { return OffsetRequest{w.consumerTarget()} }

func (w *words) settings() TopicSettings {
	return TopicSettings{
		galgo.CompressionAlgorithm(w.u8("compression")), w.u64("message_expiry"), w.u64("max_topic_size"),
		w.u8("replication_factor"), w.str("name"),
	}
}

func (w *words) consumerTarget() ConsumerTarget {
	c := galgo.Consumer{Kind: galgo.ConsumerSingle}
	if w.str("consumer_kind") == "group" {
		c.Kind = galgo.ConsumerGroup
	}
	if name, ok := w.get("consumer").(string); ok {
		c.ID = galgo.NamedID(name)
	} else {
		c.ID = galgo.NumericID(w.u32("consumer")) // single ones only: their numbers are the client's own
	}
	target := ConsumerTarget{Consumer: c, Stream: w.ident("stream"), Topic: w.ident("topic")}
	if w.get("partition") != nil {
		target.Partition = codec.Partition(w.id("partition"))
	}
	return target
}

func (w *words) partitioning() galgo.Partitioning {
	kind, value, _ := strings.Cut(w.str("partitioning"), " ")
	switch kind {
	case "balanced":
		return galgo.Balanced()
	case "key":
		return galgo.ByKey([]byte(value))
	}
	return galgo.ToPartition(w.own(uint32(number(w.t, value))))
}

func pollWords(w *words) any {
	kinds := map[string]galgo.PollingKind{
		"offset": galgo.PollFromOffset, "timestamp": galgo.PollFromTimestamp, "first": galgo.PollFirst, "last": galgo.PollLast, "next": galgo.PollNext,
	}
	strategy := galgo.PollingStrategy{Kind: kinds[w.str("strategy")], Value: w.u64("value")}
	return PollRequest{w.consumerTarget(), strategy, w.u32("count"), w.bool("auto_commit")}
}

func updateUserWords(w *words) any {
	u := UpdateUserRequest{User: w.ident("user")}
	if w.get("username") != nil {
		u.Username = new(w.str("username"))
	}
	if w.get("status") != nil {
		u.Status = new(galgo.UserStatus(w.u8("status")))
	}
	return u
}

// skipWantedID: galgo has no use for it.
func (w *words) skipWantedID() {
	if w.g == G5 {
		w.get("wanted_id")
	}
}

var requestCases = map[wire.Command]requestCase{
	CommandLogin: {as(DecodeLoginRequest), func(w *words) any {
		return LoginRequest{w.str("username"), w.str("password"), w.str("version"), w.str("context")}
	}},
	CommandLoginWithToken: {as(DecodeTokenLoginRequest), func(w *words) any { return TokenLoginRequest{w.str("token")} }},
	wire.CommandGetClient: {as(DecodeClientRequest), func(w *words) any { return ClientRequest{w.u32("client")} }},

	wire.CommandGetUser:    {as(DecodeUserRequest), userWords},
	wire.CommandDeleteUser: {as(DecodeUserRequest), userWords},
	wire.CommandCreateUser: {as(DecodeCreateUserRequest), func(w *words) any {
		return CreateUserRequest{w.str("username"), w.str("password"), galgo.UserStatus(w.u8("status")), w.permissions()}
	}},
	wire.CommandUpdateUser:        {as(DecodeUpdateUserRequest), updateUserWords},
	wire.CommandUpdatePermissions: {as(DecodeUpdatePermissionsRequest), func(w *words) any { return UpdatePermissionsRequest{w.ident("user"), w.permissions()} }},
	wire.CommandChangePassword: {as(DecodeChangePasswordRequest), func(w *words) any {
		return ChangePasswordRequest{w.ident("user"), w.str("current"), w.str("new")}
	}},
	wire.CommandCreateToken: {as(DecodeCreateTokenRequest), func(w *words) any { return CreateTokenRequest{w.str("name"), w.u64("expiry")} }},
	wire.CommandDeleteToken: {as(DecodeDeleteTokenRequest), func(w *words) any { return DeleteTokenRequest{w.str("name")} }},

	wire.CommandGetStream:    {as(DecodeStreamRequest), streamWords},
	wire.CommandDeleteStream: {as(DecodeStreamRequest), streamWords},
	wire.CommandPurgeStream:  {as(DecodeStreamRequest), streamWords},
	wire.CommandGetTopics:    {as(DecodeStreamRequest), streamWords},
	wire.CommandCreateStream: {as(DecodeCreateStreamRequest), func(w *words) any {
		w.skipWantedID()
		return CreateStreamRequest{w.str("name")}
	}},
	wire.CommandUpdateStream: {as(DecodeUpdateStreamRequest), func(w *words) any { return UpdateStreamRequest{w.ident("stream"), w.str("name")} }},

	wire.CommandGetTopic:   {as(DecodeTopicRequest), topicWords},
	wire.CommandPurgeTopic: {as(DecodeTopicRequest), topicWords},
	wire.CommandDeleteTopic: {as(DecodeTopicRequest), func(w *words) any {
		if _, ok := w.m["trailing_u32"]; ok { // of one client, and ignored
			w.get("trailing_u32")
		}
		return topicWords(w)
	}},
	wire.CommandCreateTopic: {as(DecodeCreateTopicRequest), func(w *words) any {
		w.skipWantedID()
		return CreateTopicRequest{w.ident("stream"), w.u32("partitions_count"), w.settings()}
	}},
	wire.CommandUpdateTopic: {as(DecodeUpdateTopicRequest), func(w *words) any {
		return UpdateTopicRequest{w.ident("stream"), w.ident("topic"), w.settings()}
	}},
	wire.CommandCreatePartitions: {as(DecodePartitionsRequest), partitionsWords},
	wire.CommandDeletePartitions: {as(DecodePartitionsRequest), partitionsWords},
	wire.CommandDeleteSegments: {as(DecodeDeleteSegmentsRequest), func(w *words) any {
		return DeleteSegmentsRequest{w.ident("stream"), w.ident("topic"), w.id("partition"), w.u32("segments")}
	}},

	wire.CommandPollMessages: {as(DecodePollRequest), pollWords},
	wire.CommandFlushUnsavedBuffer: {as(DecodeFlushRequest), func(w *words) any {
		return FlushRequest{w.ident("stream"), w.ident("topic"), w.id("partition"), w.bool("fsync")}
	}},
	wire.CommandGetConsumerOffset:    {as(DecodeOffsetRequest), offsetWords},
	wire.CommandDeleteConsumerOffset: {as(DecodeOffsetRequest), offsetWords},
	wire.CommandStoreConsumerOffset: {as(DecodeStoreOffsetRequest), func(w *words) any {
		return StoreOffsetRequest{w.consumerTarget(), w.u64("offset")}
	}},

	wire.CommandGetConsumerGroups:   {as(DecodeTopicRequest), topicWords},
	wire.CommandGetConsumerGroup:    {as(DecodeGroupRequest), groupWords},
	wire.CommandDeleteConsumerGroup: {as(DecodeGroupRequest), groupWords},
	wire.CommandJoinConsumerGroup:   {as(DecodeGroupRequest), groupWords},
	wire.CommandLeaveConsumerGroup:  {as(DecodeGroupRequest), groupWords},
	wire.CommandCreateConsumerGroup: {as(DecodeCreateGroupRequest), func(w *words) any {
		w.skipWantedID()
		return CreateGroupRequest{w.ident("stream"), w.ident("topic"), w.str("name")}
	}},
}

// TestRequestVectors decodes every recorded request to the fields that are told of it.
func TestRequestVectors(t *testing.T) {
	reached := map[wire.Command]bool{}
	for _, v := range codectest.Vectors[vector](t, "testdata/requests.jsonl", vectorsCount) {
		t.Run(v.SDK+"/"+v.Name, func(t *testing.T) {
			g, body := v.generation(t), checkRequestFrame(t, &v)
			reached[v.Code] = true
			w := newWords(t, g, v.Fields)
			defer w.finish()
			if v.Code == wire.CommandSendMessages {
				checkSend(t, w, body)
				return
			}
			c, ok := requestCases[v.Code]
			if !ok {
				if len(body) > 0 {
					t.Errorf("%s has no decoder for %x", v.Code, body)
				}
				return
			}
			got, err := c.decode(g, body)
			if err != nil {
				t.Fatalf("decode %x: %v", body, err)
			}
			if want := c.want(w); !reflect.DeepEqual(got, want) {
				t.Errorf("decoded\ngot  %+v\nwant %+v", got, want)
			}
		})
	}
	for command := range requestCases {
		if !reached[command] {
			t.Errorf("no vector of %s", command)
		}
	}
}

func checkRequestFrame(t *testing.T, v *vector) (body []byte) {
	t.Helper()
	frame := v.bytes(t)
	if !IsRequest([4]byte(frame), 1<<20) {
		t.Errorf("not taken for a request")
	}
	h, err := DecodeRequestHeader([RequestHeaderSize]byte(frame), 1<<20)
	if want := (RequestHeader{v.Code, len(frame) - RequestHeaderSize}); err != nil || h != want {
		t.Fatalf("header %+v, %v, want %+v", h, err, want)
	}
	return frame[RequestHeaderSize:]
}

// sentMessage is what a vector tells of a message, and what AppendBatch must make of it.
type sentMessage struct {
	id      galgo.MessageID
	origin  uint64
	payload string
	headers string
}

func checkSend(t *testing.T, w *words, body []byte) {
	t.Helper()
	r, err := DecodeSendRequest(w.g, body)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := r.Partitioning, w.partitioning(); r.Stream != w.ident("stream") || r.Topic != w.ident("topic") || !reflect.DeepEqual(got, want) {
		t.Errorf("target %v, %v, %v", r.Stream, r.Topic, got)
	}
	b, err := r.Messages.AppendBatch(nil, countedIDs())
	if err != nil {
		t.Fatal(err)
	}
	minted := countedIDs()
	want := each(w, "messages", func(w *words) sentMessage {
		m := sentMessage{origin: w.u64("origin_timestamp"), payload: w.str("payload"), headers: string(w.userHeaders())}
		if w.str("id") != "0" {
			t.Fatalf("message with an id")
		}
		m.id = minted()
		return m
	})
	if got := sent(t, b); !reflect.DeepEqual(got, want) {
		t.Errorf("messages\ngot  %+v\nwant %+v", got, want)
	}
	if ends := w.get("index_ends").([]any); len(ends) != len(want) || int(r.Messages.Count()) != len(want) {
		t.Errorf("%d messages, want %d", r.Messages.Count(), len(want))
	}
}

// sent returns the messages of a batch, which must be as producers make them.
func sent(t testing.TB, b batch.Batch) []sentMessage {
	t.Helper()
	if err := b.ValidateProduced(); err != nil {
		t.Fatal(err)
	}
	var all []sentMessage
	for _, m := range batch.AppendMessages(nil, b) {
		all = append(all, sentMessage{m.ID, m.Timestamp, string(m.Payload), string(m.UserHeaders)})
	}
	return all
}

// countedIDs stands for random ids.
func countedIDs() func() galgo.MessageID {
	var n galgo.MessageID
	return func() galgo.MessageID {
		n[0]++
		return n
	}
}
