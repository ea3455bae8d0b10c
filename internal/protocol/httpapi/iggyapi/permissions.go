package iggyapi

import (
	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/protocol/httpapi"
)

type permissions struct {
	Global  globalPermissions            `json:"global"`
	Streams map[uint32]streamPermissions `json:"streams"`
}

type globalPermissions struct {
	ManageServers bool `json:"manage_servers"`
	ReadServers   bool `json:"read_servers"`
	ManageUsers   bool `json:"manage_users"`
	ReadUsers     bool `json:"read_users"`
	ManageStreams bool `json:"manage_streams"`
	ReadStreams   bool `json:"read_streams"`
	ManageTopics  bool `json:"manage_topics"`
	ReadTopics    bool `json:"read_topics"`
	PollMessages  bool `json:"poll_messages"`
	SendMessages  bool `json:"send_messages"`
}

type streamPermissions struct {
	ManageStream bool                        `json:"manage_stream"`
	ReadStream   bool                        `json:"read_stream"`
	ManageTopics bool                        `json:"manage_topics"`
	ReadTopics   bool                        `json:"read_topics"`
	PollMessages bool                        `json:"poll_messages"`
	SendMessages bool                        `json:"send_messages"`
	Topics       map[uint32]topicPermissions `json:"topics"`
}

type topicPermissions struct {
	TopicID      uint32 `json:"-"`
	ManageTopic  bool   `json:"manage_topic"`
	ReadTopic    bool   `json:"read_topic"`
	PollMessages bool   `json:"poll_messages"`
	SendMessages bool   `json:"send_messages"`
}

func permissionsOf(p *galgo.Permissions) *permissions {
	if p == nil {
		return nil
	}
	return &permissions{globalPermissions(p.Global), byID(p.Streams, func(s galgo.StreamPermissions) (uint32, streamPermissions) {
		return s.StreamID, streamPermissions{
			ManageStream: s.ManageStream, ReadStream: s.ReadStream, ManageTopics: s.ManageTopics, ReadTopics: s.ReadTopics,
			PollMessages: s.PollMessages, SendMessages: s.SendMessages,
			Topics: byID(s.Topics, func(t galgo.TopicPermissions) (uint32, topicPermissions) { return t.TopicID, topicPermissions(t) }),
		}
	})}
}

// byID converts a list to a map by id. An empty list gives nil, which clients expect when they
// compare permissions with those they sent.
func byID[T, J any](all []T, as func(T) (uint32, J)) map[uint32]J {
	if len(all) == 0 {
		return nil
	}
	out := make(map[uint32]J, len(all))
	for _, v := range all {
		id, one := as(v)
		out[id] = one
	}
	return out
}

func (p *params) permissions(in *permissions) *galgo.Permissions {
	if in == nil {
		return nil
	}
	out := &galgo.Permissions{Global: galgo.GlobalPermissions(in.Global)}
	for id, s := range in.Streams {
		stream := galgo.StreamPermissions{
			StreamID: id, ManageStream: s.ManageStream, ReadStream: s.ReadStream, ManageTopics: s.ManageTopics, ReadTopics: s.ReadTopics,
			PollMessages: s.PollMessages, SendMessages: s.SendMessages,
		}
		for id, t := range s.Topics {
			t.TopicID = id
			stream.Topics = append(stream.Topics, galgo.TopicPermissions(t))
		}
		out.Streams = append(out.Streams, stream)
	}
	out.Sort()
	if n := codec.PermissionsSize(out); n > codec.PermissionsMax {
		p.fail(httpapi.Invalid("permissions", "the permissions take %d bytes when stored, want at most %d", n, codec.PermissionsMax).
			Advise("grant permissions on streams instead of single topics"))
	}
	return out
}
