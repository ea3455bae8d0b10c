package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/escape"
)

func userPermissionsCommand() *command {
	var rights permissionFlags
	var none, yes bool
	return &command{
		use: "permissions USER", aliases: []string{"p"}, short: "Show or replace a user's permissions", args: exactly(1), connects: true,
		long: `Without flags, show a user's permissions. With flags, replace all of them; galgo user
grant and revoke change single ones. In a script, where stdin is not a terminal, no
flags mean --none: use galgo user get there to show the permissions.

` + permissionsHelp,
		example: "  galgo user permissions ann\n  galgo user permissions ann -g r_str,p_msg -s 1:m_str",
		flags: func(fs *flagSet) {
			rights.register(fs)
			fs.BoolVar(&none, "none", false, "revoke all permissions")
			fs.BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation; implied without a terminal")
		},
		run: func(ctx context.Context, e *env, args []string) error {
			p, err := rights.permissions()
			switch {
			case err != nil:
				return err
			case p != nil && none:
				return usagef("--none excludes the flags that grant permissions")
			case p == nil && !none && isTerminal(e.program.Stdin):
				defer e.say("Nothing is changed. galgo user grant and revoke change single permissions; --none revokes all.")
				return userGet(ctx, e, args)
			}
			return e.replacePermissions(ctx, args[0], p, yes)
		},
	}
}

// replacePermissions asks for confirmation on a terminal if the user would lose permissions.
func (e *env) replacePermissions(ctx context.Context, arg string, to *galgo.Permissions, yes bool) error {
	return e.onUser(ctx, arg, func(limited context.Context, c *client.Client, user galgo.Identifier) error {
		var lost []string
		if !yes && isTerminal(e.program.Stdin) {
			u, err := c.User(limited, user)
			if err != nil {
				return err
			}
			lost = lostPermissions(u.Permissions, to, scopeNames{limited, c})
		}
		loss := func(context.Context) (string, error) {
			return fmt.Sprintf("these permissions of user %s: %s", argumentFor(user), strings.Join(lost, "; ")), nil
		}
		return e.confirmThen(ctx, limited, len(lost) == 0, loss, func(ctx context.Context) error {
			if err := c.UpdatePermissions(ctx, user, to); err != nil {
				return err
			}
			e.say("The permissions of user %s are replaced.", argumentFor(user))
			return nil
		})
	})
}

// scope is the target of permissions: global if it is empty, a stream with one id, and a topic with
// two.
type scope []uint32

// permissionsIn returns the long names of the permissions that p has on exactly this scope.
func (s scope) permissionsIn(p *galgo.Permissions) []string {
	switch {
	case p == nil:
		return nil
	case len(s) == 0:
		return granted(&p.Global, globalPermissions)
	case len(s) == 1:
		return granted(new(p.Stream(s[0])), streamPermissions)
	}
	return granted(new(p.Stream(s[0]).Topic(s[1])), topicPermissions)
}

// set grants or revokes a list of permissions on the scope. It drops entries that have none left.
func (s scope) set(p *galgo.Permissions, list string, to bool) error {
	if len(s) == 0 {
		return setPermissions(&p.Global, globalPermissions, list, to)
	}
	var err error
	stream := p.Stream(s[0])
	if len(s) == 1 {
		err = setPermissions(&stream, streamPermissions, list, to)
	} else {
		topic := stream.Topic(s[1])
		err = setPermissions(&topic, topicPermissions, list, to)
		stream.Topics = slices.DeleteFunc(stream.Topics, func(t galgo.TopicPermissions) bool { return t.TopicID == s[1] })
		if len(granted(&topic, topicPermissions)) > 0 {
			stream.Topics = append(stream.Topics, topic)
		}
	}
	p.Streams = slices.DeleteFunc(p.Streams, func(other galgo.StreamPermissions) bool { return other.StreamID == s[0] })
	if len(stream.Topics) > 0 || len(granted(&stream, streamPermissions)) > 0 {
		p.Streams = append(p.Streams, stream)
	}
	return err
}

// scopeNames fetches the names of streams and topics. Those that the caller may not read are shown
// by id.
type scopeNames struct {
	ctx    context.Context
	client *client.Client
}

func (n scopeNames) of(s scope) string {
	if len(s) == 0 {
		return "everything"
	}
	stream := fmt.Sprint("stream ", idPrefix, s[0])
	if d, err := n.client.Stream(n.ctx, galgo.NumericID(s[0])); err == nil {
		stream = "stream " + escape.Text(d.Name)
	}
	if len(s) == 1 {
		return stream
	}
	if d, err := n.client.Topic(n.ctx, galgo.NumericID(s[0]), galgo.NumericID(s[1])); err == nil {
		return "topic " + escape.Text(d.Name) + " of " + stream
	}
	return fmt.Sprint("topic ", idPrefix, s[1], " of ", stream)
}

// lostPermissions lists the permissions that from has and to lacks.
func lostPermissions(from, to *galgo.Permissions, names scopeNames) (lost []string) {
	if from == nil {
		return nil
	}
	scopes := []scope{nil}
	for _, s := range from.Streams {
		scopes = append(scopes, scope{s.StreamID})
		for _, t := range s.Topics {
			scopes = append(scopes, scope{s.StreamID, t.TopicID})
		}
	}
	for _, s := range scopes {
		kept := s.permissionsIn(to)
		gone := slices.DeleteFunc(s.permissionsIn(from), func(right string) bool { return slices.Contains(kept, right) })
		if len(gone) > 0 {
			lost = append(lost, strings.Join(gone, ", ")+" on "+names.of(s))
		}
	}
	return lost
}

// userGrantCommand returns the grant command if to is true, and otherwise the revoke command.
func userGrantCommand(to bool) *command {
	name, short := "revoke", "Revoke permissions from a user, keeping the others"
	if to {
		name, short = "grant", "Grant permissions to a user, keeping the others"
	}
	return &command{
		use: name + " USER RIGHT[,RIGHT...] [STREAM [TOPIC]]", short: short, args: between(2, 4), connects: true,
		long: short + `. They apply globally, or to an
existing stream or topic. The command reads all permissions and writes them back, so do
not run it twice concurrently for one user.

` + permissionNamesHelp,
		example: fmt.Sprintf("  galgo user %s ann poll_messages,read_topic shop orders\n  galgo user %[1]s ann read_servers", name),
		run: func(ctx context.Context, e *env, args []string) error {
			if err := make(scope, len(args)-2).set(new(galgo.Permissions), args[1], to); err != nil {
				return err
			}
			return e.onUser(ctx, args[0], func(ctx context.Context, c *client.Client, user galgo.Identifier) error {
				return e.changePermissions(ctx, c, user, args[1], args[2:], to)
			})
		},
	}
}

func (e *env) changePermissions(ctx context.Context, c *client.Client, user galgo.Identifier, list string, path []string, to bool) error {
	s, err := resolveScope(ctx, c, path)
	if err != nil {
		return err
	}
	u, err := c.User(ctx, user)
	if err != nil {
		return err
	}
	p, names := u.Permissions, scopeNames{ctx, c}
	if p == nil {
		p = new(galgo.Permissions)
	}
	before := s.permissionsIn(p)
	if err := s.set(p, list, to); err != nil {
		return err
	}
	if slices.Equal(before, s.permissionsIn(p)) {
		e.say("Nothing is changed.")
	} else if err := c.UpdatePermissions(ctx, user, p); err != nil {
		return err
	}
	e.say("User %s has on %s: %s.", argumentFor(user), names.of(s), orElse(strings.Join(s.permissionsIn(p), ", "), "no permissions"))
	for i := range s {
		if wider := s[:i].permissionsIn(p); !to && len(wider) > 0 {
			e.say("It still has %s on %s.", strings.Join(wider, ", "), names.of(s[:i]))
		}
	}
	return nil
}

// resolveScope returns the ids of the stream and topic that the arguments [STREAM [TOPIC]] name.
func resolveScope(ctx context.Context, c *client.Client, path []string) (scope, error) {
	given, err := resolvePath(ctx, c, path)
	if err != nil || len(path) == 0 {
		return nil, err
	}
	stream, err := c.Stream(ctx, *given[0])
	if err != nil || len(path) == 1 {
		return scope{stream.ID}, err
	}
	topic, err := c.Topic(ctx, *given[0], *given[1])
	return scope{stream.ID, topic.ID}, err
}
