package cli

import (
	"fmt"
	"strings"

	"galgo"
)

// permission is a permission flag with its short and long names on the command line.
type permission[T any] struct {
	short, long string
	flag        func(*T) *bool
}

var globalPermissions = []permission[galgo.GlobalPermissions]{
	{"m_srv", "manage_servers", func(p *galgo.GlobalPermissions) *bool { return &p.ManageServers }},
	{"r_srv", "read_servers", func(p *galgo.GlobalPermissions) *bool { return &p.ReadServers }},
	{"m_usr", "manage_users", func(p *galgo.GlobalPermissions) *bool { return &p.ManageUsers }},
	{"r_usr", "read_users", func(p *galgo.GlobalPermissions) *bool { return &p.ReadUsers }},
	{"m_str", "manage_streams", func(p *galgo.GlobalPermissions) *bool { return &p.ManageStreams }},
	{"r_str", "read_streams", func(p *galgo.GlobalPermissions) *bool { return &p.ReadStreams }},
	{"m_top", "manage_topics", func(p *galgo.GlobalPermissions) *bool { return &p.ManageTopics }},
	{"r_top", "read_topics", func(p *galgo.GlobalPermissions) *bool { return &p.ReadTopics }},
	{"p_msg", "poll_messages", func(p *galgo.GlobalPermissions) *bool { return &p.PollMessages }},
	{"s_msg", "send_messages", func(p *galgo.GlobalPermissions) *bool { return &p.SendMessages }},
}

var streamPermissions = []permission[galgo.StreamPermissions]{
	{"m_str", "manage_stream", func(p *galgo.StreamPermissions) *bool { return &p.ManageStream }},
	{"r_str", "read_stream", func(p *galgo.StreamPermissions) *bool { return &p.ReadStream }},
	{"m_top", "manage_topics", func(p *galgo.StreamPermissions) *bool { return &p.ManageTopics }},
	{"r_top", "read_topics", func(p *galgo.StreamPermissions) *bool { return &p.ReadTopics }},
	{"p_msg", "poll_messages", func(p *galgo.StreamPermissions) *bool { return &p.PollMessages }},
	{"s_msg", "send_messages", func(p *galgo.StreamPermissions) *bool { return &p.SendMessages }},
}

var topicPermissions = []permission[galgo.TopicPermissions]{
	{"m_top", "manage_topic", func(p *galgo.TopicPermissions) *bool { return &p.ManageTopic }},
	{"r_top", "read_topic", func(p *galgo.TopicPermissions) *bool { return &p.ReadTopic }},
	{"p_msg", "poll_messages", func(p *galgo.TopicPermissions) *bool { return &p.PollMessages }},
	{"s_msg", "send_messages", func(p *galgo.TopicPermissions) *bool { return &p.SendMessages }},
}

// grant sets the permissions in a list such as "m_str,poll_messages". Spaces also separate them, as
// in printed output.
func grant[T any](to *T, rights []permission[T], list string) error {
	return setPermissions(to, rights, list, true)
}

func setPermissions[T any](to *T, rights []permission[T], list string, value bool) error {
	for word := range strings.SplitSeq(strings.ReplaceAll(list, " ", ","), ",") {
		found := false
		for _, r := range rights {
			if word == r.short || word == r.long {
				*r.flag(to), found = value, true
			}
		}
		if !found {
			var known []string
			for _, r := range rights {
				known = append(known, r.short+" ("+r.long+")")
			}
			return usagef("permission %q: want %s", word, strings.Join(known, ", "))
		}
	}
	return nil
}

// granted returns the long names of the permissions that are set.
func granted[T any](p *T, rights []permission[T]) []string {
	list := []string{}
	for _, r := range rights {
		if *r.flag(p) {
			list = append(list, r.long)
		}
	}
	return list
}

type permissionFlags struct {
	global  []string
	streams []string
}

func (f *permissionFlags) register(fs *flagSet) {
	fs.StringSliceVarP(&f.global, "global-permissions", "g", nil, "global permissions, such as m_str,r_top (repeat)")
	fs.StringArrayVarP(&f.streams, "stream-permissions", "s", nil, "permissions on a stream and its topics by id, such as 1:r_str,p_msg or 1#2:m_top#3:p_msg (repeat)")
}

const permissionsHelp = permissionNamesHelp + ` Streams and topics are given by id, and it is not checked
that they exist.`

const permissionNamesHelp = `Global permissions: manage_servers (m_srv), read_servers (r_srv), manage_users
(m_usr), read_users (r_usr), manage_streams (m_str), read_streams (r_str),
manage_topics (m_top), read_topics (r_top), poll_messages (p_msg) and
send_messages (s_msg). Those on a stream are manage_stream, read_stream and the
last four; those on a topic manage_topic, read_topic and the last two; with the
same abbreviations.`

// permissions returns the permissions that the flags give; nil without these flags.
func (f *permissionFlags) permissions() (*galgo.Permissions, error) {
	if len(f.global) == 0 && len(f.streams) == 0 {
		return nil, nil
	}
	p := &galgo.Permissions{}
	if len(f.global) > 0 {
		if err := grant(&p.Global, globalPermissions, strings.Join(f.global, ",")); err != nil {
			return nil, err
		}
	}
	for _, text := range f.streams {
		s, err := parseStreamPermissions(text)
		if err != nil {
			return nil, err
		}
		p.Streams = append(p.Streams, s)
	}
	return p, checkDuplicates(p)
}

// checkDuplicates refuses permissions that have a stream or a topic twice.
func checkDuplicates(p *galgo.Permissions) error {
	streams := map[uint32]bool{}
	for _, s := range p.Streams {
		if streams[s.StreamID] {
			return usagef("--stream-permissions: stream %d is given twice", s.StreamID)
		}
		streams[s.StreamID] = true
		topics := map[uint32]bool{}
		for _, t := range s.Topics {
			if topics[t.TopicID] {
				return usagef("--stream-permissions: topic %d of stream %d is given twice", t.TopicID, s.StreamID)
			}
			topics[t.TopicID] = true
		}
	}
	return nil
}

// parseStreamPermissions reads STREAM[:RIGHT,...][#TOPIC[:RIGHT,...]]...
func parseStreamPermissions(text string) (s galgo.StreamPermissions, err error) {
	head, topics, more := strings.Cut(text, "#")
	id, list, some := strings.Cut(head, ":")
	if s.StreamID, err = parseUint32("stream of --stream-permissions", id); err != nil {
		return s, err
	}
	if some {
		if err := grant(&s, streamPermissions, list); err != nil {
			return s, err
		}
	}
	if !more {
		return s, nil
	}
	for part := range strings.SplitSeq(topics, "#") {
		var t galgo.TopicPermissions
		id, list, some := strings.Cut(part, ":")
		if t.TopicID, err = parseUint32("topic of --stream-permissions", id); err != nil {
			return s, err
		}
		if some {
			if err := grant(&t, topicPermissions, list); err != nil {
				return s, err
			}
		}
		s.Topics = append(s.Topics, t)
	}
	return s, nil
}

// permissionsView is the permissions of a user as they are printed.
type permissionsView struct {
	Global  []string                `json:"global"`
	Streams []streamPermissionsView `json:"streams"`
}

type streamPermissionsView struct {
	Stream uint32                 `json:"stream_id"`
	Rights []string               `json:"rights"`
	Topics []topicPermissionsView `json:"topics"`
}

type topicPermissionsView struct {
	Topic  uint32   `json:"topic_id"`
	Rights []string `json:"rights"`
}

func permissionsOf(p *galgo.Permissions) *permissionsView {
	if p == nil {
		return nil
	}
	v := &permissionsView{Global: granted(&p.Global, globalPermissions), Streams: []streamPermissionsView{}}
	for i := range p.Streams {
		s := &p.Streams[i]
		sv := streamPermissionsView{s.StreamID, granted(s, streamPermissions), []topicPermissionsView{}}
		for j := range s.Topics {
			sv.Topics = append(sv.Topics, topicPermissionsView{s.Topics[j].TopicID, granted(&s.Topics[j], topicPermissions)})
		}
		v.Streams = append(v.Streams, sv)
	}
	return v
}

// addTo adds the permissions to a table of properties. title may replace the numbers of a stream or a topic.
func (v *permissionsView) addTo(t *table, title func(numbers string, s scope) any) {
	if v == nil {
		t.add("Permissions", "-")
		return
	}
	words := func(list []string) string { return orElse(strings.Join(list, " "), "-") }
	t.add("Global permissions", words(v.Global))
	for _, s := range v.Streams {
		t.add(title(fmt.Sprintf("Stream %d", s.Stream), scope{s.Stream}), words(s.Rights))
		for _, topic := range s.Topics {
			t.add(title(fmt.Sprintf("Stream %d, topic %d", s.Stream, topic.Topic), scope{s.Stream, topic.Topic}), words(topic.Rights))
		}
	}
}
