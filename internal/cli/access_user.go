package cli

import (
	"context"
	"fmt"

	"galgo"
	"galgo/client"
	"galgo/internal/api/when"
	"galgo/internal/cli/escape"
)

func userCommand() *command {
	return &command{
		use: "user", short: "Users and their roles", connects: true,
		long: "Users and their roles.\n\n" + identifierHelp,
		subs: []*command{
			userCreateCommand(), userPermissionsCommand(), userGrantCommand(true), userGrantCommand(false),
			{use: "list", short: "List the users", args: exactly(0), connects: true, run: userList},
			{use: "get USER", short: "Show a user with its roles, permissions, ACLs and quotas", args: exactly(1), connects: true, run: userGet},
			destructive(&command{use: "delete USER", short: "Delete a user with its tokens, and end its sessions", args: exactly(1)}, userDelete),
			{use: "name USER NAME", short: "Rename a user", args: exactly(2), connects: true, run: userName},
			{use: "status USER active|inactive", short: "Activate or deactivate a user", args: exactly(2), connects: true, run: userStatus},
			{
				use: "password USER [CURRENT NEW]", short: "Change the password of a user", args: between(1, 3), connects: true,
				long: "Change the password of a user, which requires the current one. Prompts for passwords\nthat are not given.\n" + hintReset,
				run:  userPassword,
			},
			{
				use: "reset-password USER [NEW]", short: "Set the password of another user without the current one", args: between(1, 2), connects: true,
				long: "Set the password of another user without the current one, and end that user's sessions.\nThe access tokens that the user has made end too.\nNeeds manage_users and all permissions of the user, and\nworks neither for root nor for yourself.\nPrompts for the password if it is not given.",
				run:  userResetPassword,
			},
		},
	}
}

func userCreateCommand() *command {
	var rights permissionFlags
	var noPassword bool
	status := "active"
	return &command{
		use: "create USERNAME [PASSWORD]", short: "Create a user", args: between(1, 2), connects: true,
		long:             "Create a user. Prompts for the password if it is not given. It may do nothing until\ngalgo user grant gives it a role. For -g and -s, see galgo user permissions --help.",
		example:          "  galgo user create ann\n  galgo user create billing --no-password",
		legacyShorthands: map[string]string{"u": "user-status"},
		flags: func(fs *flagSet) {
			fs.StringVar(&status, "user-status", status, "active or inactive: whether the user may log in")
			fs.BoolVar(&noPassword, "no-password", false, "the user logs in only with tokens or certificates")
			rights.register(fs)
		},
		run: func(ctx context.Context, e *env, args []string) error {
			spec := client.UserSpec{Name: args[0], NoPassword: noPassword}
			parsed, err := parseStatus(status)
			if err != nil {
				return err
			}
			spec.Inactive = parsed == galgo.UserInactive
			grants, err := rights.parse()
			if err != nil {
				return err
			}
			if len(args) == 1 && !noPassword && e.globals.password != "" && e.globals.username == "" {
				e.say("--password is your own, to log in; that of %s is the second argument.", escape.Text(args[0]))
			}
			if !noPassword {
				spec.Password, err = e.passwordArg(args, 1, "Password for "+args[0])
			} else if len(args) > 1 {
				err = usagef("--no-password and a password exclude each other")
			}
			if err != nil {
				return err
			}
			return e.with(ctx, func(ctx context.Context, c *client.Client) error {
				if spec.Permissions, err = resolvePermissions(ctx, c, grants); err != nil {
					return err
				}
				u, err := c.CreateUser(ctx, spec)
				if err != nil {
					return err
				}
				return printUser(ctx, e, c, u)
			})
		},
	}
}

func parseStatus(s string) (galgo.UserStatus, error) {
	for _, status := range []galgo.UserStatus{galgo.UserActive, galgo.UserInactive} {
		if s == status.String() {
			return status, nil
		}
	}
	return 0, usagef("status %q: want active or inactive", s)
}

// passwordArg returns the password in args, or prompts for it.
func (e *env) passwordArg(args []string, at int, prompt string) (string, error) {
	if at < len(args) {
		return args[at], nil
	}
	return e.promptSecret(prompt)
}

type userView struct {
	ID          uint32           `json:"id"`
	CreatedAt   string           `json:"created_at"`
	Status      string           `json:"status"`
	Username    string           `json:"username"`
	Permissions *permissionsView `json:"permissions,omitempty"`
	client.Principal
}

func userOf(u client.User) userView {
	return userView{ID: u.ID, CreatedAt: when.Timestamp(u.CreatedAt), Status: u.Status.String(), Username: u.Name}
}

func printUser(ctx context.Context, e *env, c *client.Client, d client.UserDetails) (err error) {
	v, names := userOf(d.User), fetchTargetNames(ctx, c, d)
	if v.Principal, err = c.Admin().Principal(ctx, galgo.NumericID(d.ID)); err != nil {
		e.say("The ACLs and quotas of the user are not shown: %v", err)
	}
	v.Permissions = permissionsOf(d.Permissions, names)
	t := table{{"Property", "Value"}}
	t.add("ID", v.ID)
	t.add("Created", dateCell(d.CreatedAt))
	t.add("Status", v.Status)
	t.add("Username", v.Username)
	v.Permissions.addTo(&t, names, e.globals.output != outputJSON && e.humanized())
	for _, g := range v.Roles {
		t.add("Role", describeRole(g))
	}
	acls := v.ACLs
	if len(v.Roles) > 0 && e.humanized() {
		acls = v.OtherACLs
	}
	for _, acl := range acls {
		t.add("ACL", acl)
	}
	if v.ProducerByteRate > 0 {
		t.add("producer_byte_rate", v.ProducerByteRate)
	}
	if v.ConsumerByteRate > 0 {
		t.add("consumer_byte_rate", v.ConsumerByteRate)
	}
	return e.print(v, t)
}

func userList(ctx context.Context, e *env, _ []string) error {
	return e.with(ctx, func(ctx context.Context, c *client.Client) error {
		users, err := c.Users(ctx)
		if err != nil {
			return err
		}
		all, t := []userView{}, table{{"ID", "Created", "Status", "Username"}}
		for _, u := range users {
			v := userOf(u)
			all = append(all, v)
			t.add(v.ID, dateCell(u.CreatedAt), v.Status, v.Username)
		}
		return e.print(all, t)
	})
}

func userGet(ctx context.Context, e *env, args []string) error {
	return e.onUser(ctx, args[0], func(ctx context.Context, c *client.Client, id galgo.Identifier) error {
		u, err := c.User(ctx, id)
		if err != nil {
			return err
		}
		return printUser(ctx, e, c, u)
	})
}

func userDelete(ctx context.Context, e *env, yes bool, args []string) error {
	return e.onUser(ctx, args[0], func(limited context.Context, c *client.Client, user galgo.Identifier) error {
		loss := func(ctx context.Context) (string, error) {
			u, err := c.User(ctx, user)
			return fmt.Sprintf("user %s with its access tokens, and ends its sessions", escape.Text(u.Name)), err
		}
		return e.confirmThen(ctx, limited, yes, loss, func(ctx context.Context) error {
			if err := c.DeleteUser(ctx, user); err != nil {
				return err
			}
			e.say("User %s is deleted.", argumentFor(user))
			return nil
		})
	})
}

func userName(ctx context.Context, e *env, args []string) error {
	return e.changeUser(ctx, args[0], "User %s is renamed.", func(ctx context.Context, c *client.Client, id galgo.Identifier) error {
		return c.UpdateUser(ctx, id, client.UserUpdate{Name: args[1]})
	})
}

func userStatus(ctx context.Context, e *env, args []string) error {
	status, err := parseStatus(args[1])
	if err != nil {
		return err
	}
	return e.changeUser(ctx, args[0], "User %s is "+status.String()+".", func(ctx context.Context, c *client.Client, id galgo.Identifier) error {
		return c.UpdateUser(ctx, id, client.UserUpdate{Status: status})
	})
}

func userPassword(ctx context.Context, e *env, args []string) error {
	current, err := e.passwordArg(args, 1, "Current password of "+args[0])
	if err != nil {
		return withHint(err, hintReset)
	}
	replacement, err := e.passwordArg(args, 2, "New password of "+args[0])
	if err != nil {
		return withHint(err, hintReset)
	}
	return e.changeUser(ctx, args[0], "The password of user %s is changed.", func(ctx context.Context, c *client.Client, id galgo.Identifier) error {
		err := c.ChangePassword(ctx, id, current, replacement)
		if code, _ := galgo.CodeOf(err); code == galgo.CodeInvalidCredentials || current == "" && err != nil {
			return withHint(err, hintReset)
		}
		return err
	})
}

func userResetPassword(ctx context.Context, e *env, args []string) error {
	password, err := e.passwordArg(args, 1, "New password of "+args[0])
	if err != nil {
		return err
	}
	const done = "The password of user %s is reset. Check the access tokens that it still has: galgo token list --user %[1]s"
	return e.changeUser(ctx, args[0], done, func(ctx context.Context, c *client.Client, id galgo.Identifier) error {
		err := c.Admin().ResetPassword(ctx, id, password)
		if code, _ := galgo.CodeOf(err); code == galgo.CodeInvalidCredentials {
			return withHint(err, "Use galgo user password.")
		}
		return err
	})
}

// changeUser calls change with the user that arg names, and prints done.
func (e *env) changeUser(ctx context.Context, arg, done string, change func(context.Context, *client.Client, galgo.Identifier) error) error {
	return e.onUser(ctx, arg, func(ctx context.Context, c *client.Client, id galgo.Identifier) error {
		if err := change(ctx, c, id); err != nil {
			return err
		}
		e.say(done, argumentFor(id))
		return nil
	})
}
