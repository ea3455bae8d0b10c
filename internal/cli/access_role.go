package cli

import (
	"context"
	"fmt"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/broker/role"
	"galgo/internal/cli/escape"
)

var rolesHelp = func() string {
	text := "The roles:"
	for _, r := range role.All {
		text += fmt.Sprintf("\n  %-8s  %s", r.Name, r.Description)
	}
	return text + `

A name need not exist. It may be a prefix, such as 'shop.*', or '*' for all. Without a
topic, the last three roles are for all topics. A role is a set of ACLs: see galgo acl list.`
}()

// roleFlags name what a role is granted on, besides its topic.
type roleFlags struct{ groups, queues, transactionalIDs []string }

func (f *roleFlags) register(fs *flagSet) {
	fs.StringArrayVar(&f.groups, "group", nil, "a consumer group of a consumer or an admin (repeat)")
	fs.StringArrayVar(&f.queues, "queue", nil, "a queue of a worker or an admin (repeat)")
	fs.StringArrayVar(&f.transactionalIDs, "transactional-id", nil, "a transactional id of a producer or an admin (repeat)")
}

func (f *roleFlags) areGiven() bool { return len(f.groups)+len(f.queues)+len(f.transactionalIDs) > 0 }

func isRole(word string) bool {
	_, err := role.Find(word)
	return err == nil
}

// changeRole takes the arguments USER ROLE [TOPIC].
func (e *env) changeRole(ctx context.Context, args []string, f *roleFlags, grant bool) error {
	if len(args) > 3 { // They would be two topics, although other commands take a stream and a topic.
		return usagef("too many arguments: give one topic, such as shop.orders, or one prefix in quotes, such as 'shop.*'")
	}
	g := client.RoleGrant{Role: args[1], Topics: args[2:], Groups: append(f.groups, f.queues...), TransactionalIDs: f.transactionalIDs}
	return e.onUser(ctx, args[0], func(ctx context.Context, c *client.Client, id galgo.Identifier) error {
		name, err := userNameOf(ctx, c, id)
		if err != nil {
			return err
		}
		send := c.Admin().RevokeRole
		if grant {
			send = c.Admin().GrantRole
		}
		result, err := send(ctx, name, g)
		if err != nil {
			return invalidAsUsage(err)
		}
		e.sayRoles(name, result)
		return printIfJSON(e, result)
	})
}

func userNameOf(ctx context.Context, c *client.Client, id galgo.Identifier) (string, error) {
	if id.Kind == galgo.IdentifierNamed {
		return id.Name, nil
	}
	u, err := c.User(ctx, id)
	return u.Name, err
}

func (e *env) sayRoles(user string, result client.RoleResult) {
	if !result.Changed {
		e.say("Nothing is changed.")
	}
	if len(result.Roles) == 0 {
		e.say("User %s has no roles.", escape.Text(user))
	}
	for _, g := range result.Roles {
		e.say("User %s is %s.", escape.Text(user), describeRole(g))
	}
	for _, note := range result.Notes {
		e.say("%s", escape.Text(note))
	}
}

// describeRole returns words such as "consumer of shop.orders, with the group billing".
func describeRole(g client.RoleGrant) string {
	names := func(all []string) string { return escape.Text(strings.Join(all, ", ")) }
	text, joint := g.Role+" of "+orElse(names(g.Topics), "no topic"), ", with"
	add := func(kind string, all []string) {
		if len(all) > 1 {
			kind += "s"
		}
		if len(all) > 0 {
			text, joint = fmt.Sprintf("%s%s the %s %s", text, joint, kind, names(all)), " and"
		}
	}
	if g.Role == "worker" {
		add("queue", g.Groups)
	} else {
		add("group", g.Groups)
	}
	add("transactional id", g.TransactionalIDs)
	return text
}
