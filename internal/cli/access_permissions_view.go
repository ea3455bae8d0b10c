package cli

import (
	"context"
	"fmt"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/api/permission"
	"galgo/internal/api/topicname"
	"galgo/internal/cli/escape"
)

// targetNames has the names of the streams and topics on which a user has permissions. Those that the caller may not see
// are shown by id.
type targetNames struct {
	ctx     context.Context
	client  *client.Client
	streams map[uint32]string
	topics  map[[2]uint32]string
}

func fetchTargetNames(ctx context.Context, c *client.Client, u client.UserDetails) targetNames {
	n := targetNames{ctx, c, map[uint32]string{}, map[[2]uint32]string{}}
	if u.Permissions == nil || len(u.Permissions.Streams) == 0 {
		return n
	}
	grants, _ := c.Admin().Grants(ctx, galgo.NumericID(u.ID)) // If that fails, each name is requested when it is needed.
	for _, g := range grants {
		if g.Stream != "" {
			n.streams[*g.StreamID] = g.Stream
		}
		if g.Topic != "" {
			n.topics[[2]uint32{*g.StreamID, *g.TopicID}] = g.Topic
		}
	}
	return n
}

// path returns the names of a target's stream and topic. Those that the caller may not see are empty.
func (n targetNames) path(on permission.Target) []string {
	path := make([]string, len(on))
	if len(on) > 0 {
		if path[0] = n.streams[on[0]]; path[0] == "" {
			d, _ := n.client.Stream(n.ctx, galgo.NumericID(on[0]))
			path[0] = d.Name
		}
	}
	if len(on) > 1 {
		if path[1] = n.topics[[2]uint32(on)]; path[1] == "" {
			d, _ := n.client.Topic(n.ctx, galgo.NumericID(on[0]), galgo.NumericID(on[1]))
			path[1] = d.Name
		}
	}
	return path
}

// of describes a target in a sentence.
func (n targetNames) of(on permission.Target) string {
	if len(on) == 0 {
		return "everything"
	}
	path := n.path(on)
	if len(path) == 2 && path[0] != "" && path[1] != "" {
		return "topic " + topicname.Join(path[0], path[1])
	}
	for i, name := range path {
		path[i] = orElse(escape.Text(name), fmt.Sprint(idPrefix, on[i]))
	}
	return describePath(path)
}

// permissionsView is the permissions of a user as they are printed.
type permissionsView struct {
	Global  []string                `json:"global"`
	Streams []streamPermissionsView `json:"streams"`
}

type streamPermissionsView struct {
	Stream uint32                 `json:"stream_id"`
	Name   string                 `json:"stream,omitempty"`
	Rights []string               `json:"rights"`
	Topics []topicPermissionsView `json:"topics"`
}

type topicPermissionsView struct {
	Topic  uint32   `json:"topic_id"`
	Name   string   `json:"topic,omitempty"`
	Rights []string `json:"rights"`
}

func permissionsOf(p *galgo.Permissions, names targetNames) (v *permissionsView) {
	for _, g := range permission.Grants(p) {
		switch on := g.Target; len(on) {
		case 0:
			v = &permissionsView{g.Names, []streamPermissionsView{}}
		case 1:
			v.Streams = append(v.Streams, streamPermissionsView{on[0], names.streams[on[0]], g.Names, []topicPermissionsView{}})
		default:
			s := &v.Streams[len(v.Streams)-1]
			s.Topics = append(s.Topics, topicPermissionsView{on[1], names.topics[[2]uint32(on)], g.Names})
		}
	}
	return v
}

// addTo adds the permissions to a table of properties. Scripts read the rows with ids, so without words the names follow in
// rows of their own.
func (v *permissionsView) addTo(t *table, names targetNames, inWords bool) {
	if v == nil {
		t.add("Permissions", "-")
		return
	}
	words := func(list []string) string { return orElse(strings.Join(list, " "), "-") }
	var named table
	add := func(ids, name string, on permission.Target, rights []string) {
		if inWords {
			t.add("On "+names.of(on), words(rights))
			return
		}
		t.add(ids, words(rights))
		if name != "" && len(rights) > 0 {
			named.add("On "+name, words(rights))
		}
	}
	t.add("Global permissions", words(v.Global))
	for _, s := range v.Streams {
		add(fmt.Sprintf("Stream %d", s.Stream), s.Name, permission.Target{s.Stream}, s.Rights)
		for _, topic := range s.Topics {
			name := ""
			if topic.Name != "" {
				name = topicname.Join(s.Name, topic.Name)
			}
			add(fmt.Sprintf("Stream %d, topic %d", s.Stream, topic.Topic), name, permission.Target{s.Stream, topic.Topic}, topic.Rights)
		}
	}
	*t = append(*t, named...)
}
