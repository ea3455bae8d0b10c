package classic

import (
	"encoding/hex"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/codec/codectest"
	"galgo/internal/protocol/iggy/wire"
)

var replyCases = map[wire.Command]func(*words) Reply{
	CommandLogin:          func(w *words) Reply { return LoggedIn{w.id("user_id")} },
	CommandLoginWithToken: func(w *words) Reply { return LoggedIn{w.id("user_id")} },
	wire.CommandGetStats:  func(w *words) Reply { return statsWords(w) },
	wire.CommandGetClusterMetadata: func(w *words) Reply {
		return ClusterMetadata{w.str("name"), each(w, "nodes", func(w *words) ClusterNode {
			return ClusterNode{
				Name: w.str("name"), Address: w.str("ip"), Role: wire.NodeRole(w.u8("role")), Status: wire.NodeStatus(w.u8("status")),
				TCP: uint16(w.u64("tcp")), QUIC: uint16(w.u64("quic")), HTTP: uint16(w.u64("http")), WebSocket: uint16(w.u64("websocket")),
			}
		})}
	},
	wire.CommandGetMe:      clientDetailsWords,
	wire.CommandGetClient:  clientDetailsWords,
	wire.CommandGetClients: func(w *words) Reply { return Clients(each(w, "items", clientWords)) },

	wire.CommandGetUser:    userDetailsWords,
	wire.CommandCreateUser: userDetailsWords,
	wire.CommandGetUsers:   func(w *words) Reply { return Users(each(w, "items", userInfoWords)) },
	wire.CommandGetTokens: func(w *words) Reply {
		return Tokens(each(w, "items", func(w *words) TokenInfo { return TokenInfo{Name: w.str("name"), ExpiresAt: w.u64("expiry_at")} }))
	},
	wire.CommandCreateToken: func(w *words) Reply { return CreatedToken{w.str("token")} },

	wire.CommandGetStream:    streamDetailsWords,
	wire.CommandCreateStream: streamDetailsWords,
	wire.CommandGetStreams:   func(w *words) Reply { return Streams(each(w, "items", streamInfoWords)) },
	wire.CommandGetTopic:     topicDetailsWords,
	wire.CommandCreateTopic:  topicDetailsWords,
	wire.CommandGetTopics:    func(w *words) Reply { return Topics(each(w, "items", topicInfoWords)) },

	wire.CommandGetConsumerOffset: func(w *words) Reply {
		return ConsumerOffset{w.id("partition"), w.u64("current_offset"), w.u64("stored_offset")}
	},
	wire.CommandGetConsumerGroup:    groupDetailsWords,
	wire.CommandCreateConsumerGroup: groupDetailsWords,
	wire.CommandGetConsumerGroups:   func(w *words) Reply { return Groups(each(w, "items", groupInfoWords)) },
}

func statsWords(w *words) Stats {
	return Stats{
		w.u32("process_id"), w.f32("cpu_usage"), w.f32("total_cpu_usage"), w.u64("memory_usage"), w.u64("total_memory"), w.u64("available_memory"),
		w.u64("run_time"), w.u64("start_time"), w.u64("read_bytes"), w.u64("written_bytes"), w.u64("messages_size"),
		w.u32("streams"), w.u32("topics"), w.u32("partitions"), w.u32("segments"), w.u64("messages"), w.u32("clients"), w.u32("consumer_groups"),
		w.str("hostname"), w.str("os_name"), w.str("os_version"), w.str("kernel_version"), w.str("server_version"), w.u32("semver"),
		each(w, "cache", func(w *words) CacheMetric {
			return CacheMetric{
				StreamID: w.id("stream"), TopicID: w.id("topic"), PartitionID: w.id("partition"),
				Hits: w.u64("hits"), Misses: w.u64("misses"), HitRatio: w.f32("hit_ratio"),
			}
		}),
		w.u32("threads"), w.u64("free_disk"), w.u64("total_disk"),
		0, 0, // Classic clients are not told of open files.
	}
}

func clientWords(w *words) ClientInfo {
	return ClientInfo{
		ClientID: w.u32("id"), UserID: w.id("user"), Transport: wire.Transport(w.u8("transport")),
		Address: w.str("address"), GroupsCount: w.u32("groups_count"),
	}
}

func clientDetailsWords(w *words) Reply {
	return ClientDetails{clientWords(w), each(w, "groups", func(w *words) GroupMembership {
		return GroupMembership{StreamID: w.id("stream"), TopicID: w.id("topic"), GroupID: w.id("group")}
	})}
}

func userInfoWords(w *words) UserInfo {
	return UserInfo{w.id("id"), w.u64("created_at"), galgo.UserStatus(w.u8("status")), w.str("username")}
}

func userDetailsWords(w *words) Reply { return UserDetails{userInfoWords(w), w.permissions()} }

func streamInfoWords(w *words) StreamInfo {
	return StreamInfo{w.id("id"), w.u64("created_at"), w.u32("topics_count"), w.u64("size"), w.u64("messages_count"), w.str("name")}
}

func streamDetailsWords(w *words) Reply {
	return StreamDetails{streamInfoWords(w), each(w, "topics", topicInfoWords)}
}

func topicInfoWords(w *words) TopicInfo {
	return TopicInfo{
		w.id("id"), w.u64("created_at"), w.u32("partitions_count"), w.u64("message_expiry"), galgo.CompressionAlgorithm(w.u8("compression")),
		w.u64("max_topic_size"), w.u8("replication_factor"), w.u64("size"), w.u64("messages_count"), w.str("name"),
	}
}

func topicDetailsWords(w *words) Reply {
	return TopicDetails{topicInfoWords(w), each(w, "partitions", func(w *words) PartitionInfo {
		return PartitionInfo{
			ID: w.id("id"), CreatedAt: w.u64("created_at"), SegmentsCount: w.u32("segments_count"),
			CurrentOffset: w.u64("current_offset"), Size: w.u64("size"), MessagesCount: w.u64("messages_count"),
		}
	})}
}

func groupInfoWords(w *words) GroupInfo {
	return GroupInfo{ID: w.id("id"), PartitionsCount: w.u32("partitions_count"), MembersCount: w.u32("members_count"), Name: w.str("name")}
}

func groupDetailsWords(w *words) Reply {
	return GroupDetails{groupInfoWords(w), each(w, "members", func(w *words) GroupMember {
		m := GroupMember{ID: w.u32("id")}
		for _, p := range w.get("partitions").([]any) {
			m.Partitions = append(m.Partitions, w.own(uint32(number(w.t, p))))
		}
		return m
	})}
}

// TestReplyVectors makes every recorded response again from its fields, to the same bytes.
func TestReplyVectors(t *testing.T) {
	reached := map[wire.Command]bool{}
	for _, v := range codectest.Vectors[vector](t, "testdata/replies.jsonl", vectorsCount) {
		t.Run(v.SDK+"/"+v.Name, func(t *testing.T) {
			w := newWords(t, v.generation(t), v.Fields)
			defer w.finish()
			frame := v.bytes(t)
			reply, ok := replyCases[v.Code]
			switch {
			case v.Status != 0:
				if got := StatusOf(galgo.Code(v.Status)); got != v.Status {
					t.Errorf("status %d travels as %d", v.Status, got)
				}
				codectest.Diff(t, "error", AppendError(nil, v.Status), frame)
			case len(frame) == ReplyHeaderSize:
				codectest.Diff(t, "nothing", AppendReply(nil, w.g, nil), frame)
			case v.Code == wire.CommandPollMessages:
				checkPoll(t, w, frame)
			case !ok:
				t.Errorf("no reply for %s: %x", v.Code, frame)
			default:
				reached[v.Code] = true
				codectest.Diff(t, "reply", AppendReply(nil, w.g, reply(w)), frame)
			}
		})
	}
	for command := range replyCases {
		if !reached[command] {
			t.Errorf("no vector of %s", command)
		}
	}
}

// checkPoll stores each message as a batch of its own, since those of the vectors have a time
// each, where a batch has one for all.
func checkPoll(t *testing.T, w *words, frame []byte) {
	t.Helper()
	polled := Polled{PartitionID: w.id("partition"), CurrentOffset: w.u64("current_offset")}
	batches := each(w, "messages", func(w *words) []byte {
		w.u64("checksum") // is made again
		m := galgo.Message{Payload: []byte(w.str("payload")), UserHeaders: w.userHeaders(), Timestamp: w.u64("origin_timestamp")}
		if n, err := hex.Decode(m.ID[:], []byte(w.str("id"))); n != len(m.ID) || err != nil {
			t.Fatal(err)
		}
		b, err := batch.Append(nil, []galgo.Message{m})
		if err != nil {
			t.Fatal(err)
		}
		batch.Batch(b).Stamp(0, w.u64("offset"), w.u64("timestamp"))
		return b
	})
	polled.Batches = batches
	got, count, _ := AppendPoll(nil, w.g, &polled, 1<<20)
	if count != w.u32("count") {
		t.Errorf("%d messages, want %d", count, w.u32("count"))
	}
	codectest.Diff(t, "poll", got, frame)
}
