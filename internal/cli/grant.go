package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/permission"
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
		example: "  galgo user permissions ann\n  galgo user permissions ann -g r_str,p_msg -s shop:m_str",
		flags: func(fs *flagSet) {
			rights.register(fs)
			fs.BoolVar(&none, "none", false, "revoke all permissions")
			fs.BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation; implied without a terminal")
		},
		run: func(ctx context.Context, e *env, args []string) error {
			grants, err := rights.parse()
			switch {
			case err != nil:
				return err
			case grants != nil && none:
				return usagef("--none excludes the flags that grant permissions")
			case grants == nil && !none && isTerminal(e.program.Stdin):
				defer e.say("Nothing is changed. galgo user grant and revoke change single permissions; --none revokes all.")
				return userGet(ctx, e, args)
			}
			return e.replacePermissions(ctx, args[0], grants, yes)
		},
	}
}

// replacePermissions asks for confirmation on a terminal if the user would lose permissions.
func (e *env) replacePermissions(ctx context.Context, arg string, grants []grantArgument, yes bool) error {
	return e.onUser(ctx, arg, func(limited context.Context, c *client.Client, user galgo.Identifier) error {
		to, err := resolvePermissions(limited, c, grants)
		if err != nil {
			return err
		}
		var lost []string
		if !yes && isTerminal(e.program.Stdin) {
			u, err := c.User(limited, user)
			if err != nil {
				return err
			}
			lost = lostPermissions(u.Permissions, to, fetchTargetNames(limited, c, u))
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

// lostPermissions lists the permissions that from has and to lacks.
func lostPermissions(from, to *galgo.Permissions, names targetNames) (lost []string) {
	for _, g := range permission.Grants(from) {
		kept := permission.Held(to, g.Target)
		gone := slices.DeleteFunc(g.Names, func(right string) bool { return slices.Contains(kept, right) })
		if len(gone) > 0 {
			lost = append(lost, strings.Join(gone, ", ")+" on "+names.of(g.Target))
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
existing stream or topic, which may be written as STREAM.TOPIC. The command reads all
permissions and writes them back, so do not run it twice concurrently for one user.

` + permissionNamesHelp,
		example: fmt.Sprintf("  galgo user %s ann poll_messages,read_topic shop.orders\n  galgo user %[1]s ann read_servers", name),
		run: func(ctx context.Context, e *env, args []string) error {
			g := grantArgument{args[2:], permissionWords(args[1])}
			if err := g.check(); err != nil {
				return err
			}
			return e.onUser(ctx, args[0], func(ctx context.Context, c *client.Client, user galgo.Identifier) error {
				return e.changePermissions(ctx, c, user, g, to)
			})
		},
	}
}

func (e *env) changePermissions(ctx context.Context, c *client.Client, user galgo.Identifier, g grantArgument, to bool) error {
	on, err := resolveTarget(ctx, c, g.path)
	if err != nil {
		return err
	}
	u, err := c.User(ctx, user)
	if err != nil {
		return err
	}
	p, names := cmp.Or(u.Permissions, new(galgo.Permissions)), fetchTargetNames(ctx, c, u)
	before := permission.Held(p, on)
	if err := permission.Set(p, on, g.words, to); err != nil {
		return usagef("%v", err)
	}
	permission.Prune(p)
	after := permission.Held(p, on)
	if slices.Equal(before, after) {
		e.say("Nothing is changed.")
	} else if err := c.UpdatePermissions(ctx, user, p); err != nil {
		return err
	}
	if to { // The server names only the targets on which the user has permissions.
		u.Permissions = p
		names = fetchTargetNames(ctx, c, u)
	}
	e.say("User %s has on %s: %s.", argumentFor(user), names.of(on), orElse(strings.Join(after, ", "), "no permissions"))
	for i := range on {
		if wider := permission.Held(p, on[:i]); !to && len(wider) > 0 {
			e.say("It still has %s on %s.", strings.Join(wider, ", "), names.of(on[:i]))
		}
	}
	return nil
}
