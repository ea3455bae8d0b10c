package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/api/permission"
	"galgo/internal/api/topicname"
)

// permissionWords splits a list such as "m_str,poll_messages". Spaces also separate permissions, as in printed output.
func permissionWords(list string) []string {
	return strings.Split(strings.ReplaceAll(list, " ", ","), ",")
}

// isPermissionList reports whether a list has at least one permission, so that its other words are likely mistyped ones.
func isPermissionList(list string) bool {
	return slices.ContainsFunc(permission.All, func(p permission.Permission) bool {
		return slices.Contains(permissionWords(list), string(p.Name)) || slices.Contains(permissionWords(list), p.Short)
	})
}

// grantArgument is permissions as the command line gives them.
type grantArgument struct {
	path   []string // nothing for the server, a stream or the full name of a topic, or a stream and a topic
	words  []string
	ofFlag bool
	exact  bool // a single name is that of a stream
}

// check refuses unknown permissions without a server. A single name may turn out to be a stream or a topic.
func (g grantArgument) check() error {
	err := permission.Check(permission.Scope(len(g.path)), g.words)
	if err != nil && (len(g.path) != 1 || isID(g.path[0]) || permission.Check(permission.OnTopic, g.words) != nil) {
		return usagef("%v", err)
	}
	return nil
}

type permissionFlags struct {
	global  []string
	streams []string
}

func (f *permissionFlags) register(fs *flagSet) {
	fs.StringSliceVarP(&f.global, "global-permissions", "g", nil, "Iggy's global permissions, such as m_str,r_top (repeat)")
	fs.StringArrayVarP(&f.streams, "stream-permissions", "s", nil, "Iggy's permissions on a stream or a topic, such as shop:poll_messages or shop.orders:s_msg (repeat)")
}

var permissionsHelp = permissionNamesHelp + `

-s takes 'STREAM.*:LIST', STREAM.TOPIC:LIST, or STREAM[:LIST]#TOPIC:LIST#TOPIC:LIST. The stream
and the topic must exist. Digits are an id; write name:7 for the name 7.`

var permissionNamesHelp = func() string {
	text := "Permissions, their abbreviations, and what they can be granted on:"
	for _, p := range permission.All {
		text += fmt.Sprintf("\n  %-14s  %s  %s", p.Name, p.Short, strings.Trim(fmt.Sprint(p.Name.Scopes()), "[]"))
	}
	return text + `

The permissions to read a stream or topic also let a user join any of its groups and queues,
and so take messages from other users' programs. For a user who only looks, grant the role
viewer or monitor.`
}()

// parse returns what the flags grant; nil without these flags.
func (f *permissionFlags) parse() (all []grantArgument, _ error) {
	if len(f.global) > 0 {
		all = append(all, grantArgument{words: permissionWords(strings.Join(f.global, ","))})
	}
	for _, text := range f.streams {
		var stream []string
		for part := range strings.SplitSeq(text, "#") {
			g := grantArgument{path: append(slices.Clone(stream), part), ofFlag: true, exact: strings.Contains(text, "#")}
			if colon := strings.LastIndex(part, ":"); colon >= 0 {
				g.path[len(stream)], g.words = part[:colon], permissionWords(part[colon+1:])
			}
			if _, err := parseID("stream or topic of --stream-permissions", g.path[len(stream)]); err != nil {
				return nil, err
			}
			if slices.ContainsFunc(all, func(other grantArgument) bool { return slices.Equal(other.path, g.path) }) {
				return nil, usagef("--stream-permissions: %s is given twice", describePath(g.path))
			}
			all, stream = append(all, g), g.path[:1]
		}
		if last := all[len(all)-1]; last.words == nil && !isID(last.path[len(last.path)-1]) {
			return nil, usagef("--stream-permissions %q: want permissions after a colon, such as shop:poll_messages", text)
		}
	}
	for _, g := range all {
		if err := g.check(); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func describePath(path []string) string {
	if len(path) == 1 {
		return "stream " + path[0]
	}
	return "topic " + path[1] + " of stream " + path[0]
}

// resolvePermissions looks up the names in the grants of flags. It returns nil for no grants.
func resolvePermissions(ctx context.Context, c *client.Client, grants []grantArgument) (*galgo.Permissions, error) {
	if len(grants) == 0 {
		return nil, nil
	}
	p := new(galgo.Permissions)
	for _, g := range grants {
		on, err := resolveFlagTarget(ctx, c, g)
		if err != nil {
			return nil, err
		}
		if err := permission.Set(p, on, g.words, true); err != nil {
			return nil, usagef("%v", err)
		}
	}
	return p, nil
}

// resolveFlagTarget is resolveTarget for a flag, in which digits are always an id, and need not exist.
func resolveFlagTarget(ctx context.Context, c *client.Client, g grantArgument) (on permission.Target, _ error) {
	var explicit []string
	for _, part := range g.path {
		if id, _ := parseID("", part); id.Kind == galgo.IdentifierNumeric { // parse has checked it.
			on, part = append(on, id.ID), idPrefix+id.String()
		}
		explicit = append(explicit, part)
	}
	if len(on) == len(g.path) {
		return on, nil
	}
	g.path = explicit
	return resolveTarget(ctx, c, g)
}

// resolveTarget returns the ids of what [STREAM [TOPIC]] names. A single name may also be the full name of a topic.
func resolveTarget(ctx context.Context, c *client.Client, g grantArgument) (permission.Target, error) {
	if len(g.path) != 1 || g.exact {
		return resolveExactTarget(ctx, c, g.path)
	}
	streams, topics, err := streamsAndTopicsNamed(ctx, c, g.path[0])
	if err != nil {
		return nil, err
	}
	if g.ofFlag && len(topics) > 0 {
		topics[0].spelling = inFlagForm(g.path[0])
	}
	all := append(topics, streams...)
	if len(all) > 1 {
		return nil, ambiguous(g.path, all...)
	}
	return all[0].on, nil
}

// inFlagForm returns STREAM#TOPIC for a full name.
func inFlagForm(name string) string {
	stream, topic, _ := topicname.Split(name)
	return shellWords(nameArgument(stream) + "#" + nameArgument(topic))
}

// resolveExactTarget is resolveTarget, where a single name is that of a stream.
func resolveExactTarget(ctx context.Context, c *client.Client, path []string) (permission.Target, error) {
	on, err := resolveVisibleTarget(ctx, c, path)
	if isDenied(err) {
		return resolveHiddenTarget(ctx, c.Admin(), path)
	}
	return on, err
}

// resolveHiddenTarget is for a caller who manages users and has no permission on the target.
func resolveHiddenTarget(ctx context.Context, a client.Admin, path []string) (permission.Target, error) {
	stream, err := parseID("STREAM", path[0])
	if err != nil {
		return nil, err
	}
	if len(path) == 1 {
		id, err := a.StreamID(ctx, stream)
		return permission.Target{id}, err
	}
	topic, err := parseID("TOPIC", path[1])
	if err != nil {
		return nil, err
	}
	streamID, topicID, err := a.TopicID(ctx, stream, topic)
	return permission.Target{streamID, topicID}, err
}

func resolveVisibleTarget(ctx context.Context, c *client.Client, path []string) (permission.Target, error) {
	given, err := resolvePath(ctx, c, path)
	if err != nil || len(path) == 0 {
		return nil, err
	}
	stream, err := c.Stream(ctx, *given[0])
	if err != nil || len(path) == 1 {
		return permission.Target{stream.ID}, err
	}
	topic, err := c.Topic(ctx, *given[0], *given[1])
	return permission.Target{stream.ID, topic.ID}, err
}
