package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/api/permission"
	"galgo/internal/broker/role"
	"galgo/internal/metadata/policy"
)

func userPermissionsCommand() *command {
	var rights permissionFlags
	var none, yes bool
	return &command{
		use: "permissions USER", short: "Replace all of Iggy's permissions of a user", args: exactly(1), connects: true,
		long: `Replace all of Iggy's permissions of a user with those of -g and -s, or remove them with
--none. It prints what it has removed, and the command that undoes it. Roles stay.
To change single permissions, give them to galgo user grant or revoke in place of a role:
galgo user grant ann poll_messages,read_topic shop.orders. To show them, use galgo user get.

` + permissionsHelp,
		example: "  galgo user permissions ann --none\n  galgo user permissions ann -g r_str,p_msg -s shop:m_str",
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
			case grants == nil && !none:
				return usagef("give the new permissions with -g and -s, or remove all with --none; galgo user get shows them")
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
		// A refused change is sent all the same, so that the audit log records it.
		u, readErr := c.User(limited, user)
		if readErr != nil && !isDenied(readErr) {
			return readErr
		}
		names := fetchTargetNames(limited, c, u)
		lost := lostPermissions(u.Permissions, to, names)
		loss := func(context.Context) (string, error) {
			return fmt.Sprintf("these permissions of user %s: %s", argumentFor(user), strings.Join(lost, "; ")), nil
		}
		return e.confirmThen(ctx, limited, yes || len(lost) == 0, loss, func(ctx context.Context) error {
			if err := c.UpdatePermissions(ctx, user, to); err != nil {
				return err
			}
			e.say("The permissions of user %s are replaced.", argumentFor(user))
			if len(lost) > 0 {
				e.say("Removed: %s.\nTo undo it:\n  %s", strings.Join(lost, "; "), restoringCommand(u, names))
			}
			acls, err := c.Admin().ACLs(ctx, policy.PrincipalOf(u.Name))
			sayRemainingACLs(e, acls, err)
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
	name, short := "revoke", "Take a role from a user, keeping the others"
	if to {
		name, short = "grant", "Give a user a role, keeping the others"
	}
	var on roleFlags
	var rights permissionFlags
	return &command{
		use: name + " USER ROLE [TOPIC]", short: short, args: between(1, 4), connects: true,
		long: short + ".\n\n" + rolesHelp + "\n\nIn place of a role it takes Iggy's permissions; see galgo user permissions --help.",
		example: fmt.Sprintf(`  galgo user %s shop producer 'shop.*'
  galgo user %[1]s billing consumer shop.orders --group billing
  galgo user %[1]s mailer worker shop.signups --queue mail
  galgo user %[1]s prometheus monitor`, name),
		flags: func(fs *flagSet) {
			on.register(fs)
			rights.register(fs)
		},
		run: func(ctx context.Context, e *env, args []string) error {
			hasRole := len(args) > 1 && isRole(args[1])
			switch {
			case hasRole && len(rights.global)+len(rights.streams) > 0:
				return usagef("-g and -s are for Iggy's permissions, and exclude a role; for a group, write --group")
			case hasRole:
				return e.changeRole(ctx, args, &on, to)
			case len(args) > 1 && (on.areGiven() || !isPermissionList(args[1])):
				_, err := role.Find(args[1])
				return usagef("%v; for Iggy's permissions, see galgo user permissions --help", err)
			case on.areGiven():
				return usagef("too few arguments: give a role after USER")
			}
			grants, err := rights.parse()
			if err == nil && len(args) > 1 {
				grants = append(grants, grantArgument{path: args[2:], words: permissionWords(args[1])})
				err = grants[len(grants)-1].check()
			}
			grants = slices.DeleteFunc(grants, func(g grantArgument) bool { return g.words == nil }) // the stream of STREAM#TOPIC:LIST
			switch {
			case err != nil:
				return err
			case len(grants) == 0:
				return usagef("too few arguments: give a role after USER")
			}
			return e.onUser(ctx, args[0], func(ctx context.Context, c *client.Client, user galgo.Identifier) error {
				return changeAllPermissions(ctx, e, c, user, grants, to)
			})
		},
	}
}

// changeAllPermissions changes nothing if a name is wrong.
func changeAllPermissions(ctx context.Context, e *env, c *client.Client, user galgo.Identifier, grants []grantArgument, to bool) (err error) {
	targets := make([]permission.Target, len(grants))
	for i, g := range grants {
		if targets[i], err = resolveTarget(ctx, c, g); err != nil {
			return err
		}
	}
	for i, g := range grants {
		if err := e.changePermissions(ctx, c, user, g, targets[i], to); err != nil {
			return err
		}
	}
	return nil
}

func (e *env) changePermissions(ctx context.Context, c *client.Client, user galgo.Identifier, g grantArgument, on permission.Target, to bool) error {
	u, err := c.User(ctx, user)
	if err != nil {
		return err
	}
	var given galgo.Permissions
	if err := permission.Set(&given, on, g.words, true); err != nil {
		return usagef("%v", err)
	}
	change, send := permission.Change{Revoke: &given}, c.Admin().RevokePermissions
	if to {
		change, send = permission.Change{Grant: &given}, c.Admin().GrantPermissions
	}
	p, names := change.Apply(u.Permissions), fetchTargetNames(ctx, c, u)
	if err := send(ctx, user, given); err != nil { // Even if u shows nothing to change: it may be from a node that is behind.
		return err
	}
	if p == u.Permissions {
		e.say("Nothing is changed.")
	}
	if to { // The server names only the targets on which the user has permissions.
		u.Permissions = p
		names = fetchTargetNames(ctx, c, u)
	}
	e.say("User %s has on %s: %s.", argumentFor(user), names.of(on), orElse(strings.Join(permission.Held(p, on), ", "), "no permissions"))
	if to {
		return nil
	}
	for _, other := range permission.Grants(p) {
		n := min(len(on), len(other.Target))
		isRevoked := func(name string) bool { return slices.Contains(permission.Held(&given, on), name) }
		wider, narrower := n < len(on) && len(other.Names) > 0, n < len(other.Target) && slices.ContainsFunc(other.Names, isRevoked)
		if (wider || narrower) && slices.Equal(on[:n], other.Target[:n]) {
			e.say("It still has %s on %s.", strings.Join(other.Names, ", "), names.of(other.Target))
		}
	}
	acls, err := aclsAllowing(ctx, c.Admin(), u.Name, g, on, names)
	sayRemainingACLs(e, acls, err)
	return nil
}
