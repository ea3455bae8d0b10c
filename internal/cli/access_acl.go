package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/human"
	"galgo/internal/metadata/policy"
)

const aclHelp = `USER is a name, with or without User: before it, or '*' for all users. The operations are
Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs, IdempotentWrite
and All. The name '*' stands for all names.`

func aclCommand() *command {
	return &command{
		use: "acl", short: "ACLs, and who may do what", connects: true,
		long: "ACLs allow or deny operations by name, as in Kafka, and apply in every protocol. The roles of\ngalgo user grant are sets of them. Use these commands for denials, hosts and subjects.",
		subs: []*command{
			{use: "list [USER]", short: "List all ACLs, or those that apply to a user", args: between(0, 1), connects: true, run: aclList},
			aclChangeCommand("add", "Add ACLs", addACLs), aclChangeCommand("remove", "Remove ACLs that match in every field", removeACLs), aclCheckCommand(),
			{use: "report", short: "Show who would be refused if ACLs were enforced", long: enforcementHelp, args: exactly(0), connects: true, run: aclReport},
			aclEnforceCommand(),
		},
	}
}

// resourceFlags has a flag for each kind of resource.
type resourceFlags struct {
	kinds   []string
	names   [][]string // by kind
	cluster bool
}

func resourceFlag(kind string) string { return strings.ReplaceAll(kind, "_", "-") }

func (f *resourceFlags) register(fs *flagSet, moreKinds ...string) {
	f.kinds = append([]string{"topic", "group", "transactional_id", "subject"}, moreKinds...)
	f.names = make([][]string, len(f.kinds))
	for i, kind := range f.kinds {
		fs.StringArrayVar(&f.names[i], resourceFlag(kind), nil, "on the "+strings.ReplaceAll(kind, "_", " ")+" with this name")
	}
	fs.BoolVar(&f.cluster, "cluster", false, "on the cluster")
}

// each returns a copy of an ACL for each resource.
func (f *resourceFlags) each(acl client.ACL) (all []client.ACL) {
	for i, kind := range f.kinds {
		for _, name := range f.names[i] {
			acl.Resource, acl.Name = kind, name
			all = append(all, acl)
		}
	}
	if f.cluster {
		acl.Resource, acl.Name, acl.Prefixed = "cluster", "", false
		all = append(all, acl)
	}
	return all
}

func aclUser(arg string) string { return strings.TrimPrefix(arg, policy.UserPrefix) }

// invalidAsUsage turns the server's refusal of a value into a usage error.
func invalidAsUsage(err error) error {
	if e, ok := errors.AsType[*galgo.Error](err); ok && e.Code == galgo.CodeInvalidFormat {
		return usagef("%s", e.Detail)
	}
	return err
}

func aclList(ctx context.Context, e *env, args []string) error {
	var principal string
	if len(args) > 0 {
		principal = policy.UserPrefix + aclUser(args[0])
	}
	return e.with(ctx, func(ctx context.Context, c *client.Client) error {
		acls, err := c.Admin().ACLs(ctx, principal)
		if err != nil {
			return err
		}
		return printACLs(e, acls)
	})
}

func printACLs(e *env, acls []client.ACL) error {
	t := table{{"Principal", "Effect", "Operation", "Resource", "Pattern", "Name", "Host", "Warning"}}
	effects, patterns := map[bool]string{false: "allow", true: "deny"}, map[bool]string{false: "literal", true: "prefix"}
	for _, a := range acls {
		t.add(a.Principal, effects[a.Deny], a.Operation, a.Resource, patterns[a.Prefixed], a.Name, orElse(a.Host, "*"), orElse(a.Warning, "-"))
	}
	return e.print(append([]client.ACL{}, acls...), t)
}

func aclChangeCommand(verb, short string, change func(context.Context, *env, client.Admin, []client.ACL) error) *command {
	var on resourceFlags
	var acl client.ACL
	var hosts []string
	var principalType string
	return &command{
		use: verb + " USER OPERATION[,OPERATION...]", short: short, args: exactly(2), connects: true,
		long:    short + ": one for each operation, resource and host.\n\n" + aclHelp,
		example: fmt.Sprintf("  galgo acl %s app read --topic shop.orders --group billing\n  galgo acl %[1]s '*' write --topic shop. --prefix --deny --host 10.1.0.0/16", verb),
		flags: func(fs *flagSet) {
			on.register(fs)
			fs.BoolVar(&acl.Prefixed, "prefix", false, "on all names that begin with the given ones")
			fs.BoolVar(&acl.Deny, "deny", false, "deny instead of allow")
			fs.StringArrayVar(&hosts, "host", []string{"*"}, "only for clients at this IP address or in this network (repeat)")
			fs.StringVar(&principalType, "principal-type", "User", "the type of the principal; no client has another one")
		},
		run: func(ctx context.Context, e *env, args []string) error {
			hosts = strings.Split(strings.Join(hosts, ","), ",")
			if slices.Contains(hosts, "") { // An unset variable must not open the ACL to all hosts.
				return usagef("--host is empty; want an IP address, a network, or '*'")
			}
			var acls []client.ACL
			acl.Principal = principalType + ":" + strings.TrimPrefix(args[0], principalType+":")
			for acl.Operation = range strings.SplitSeq(args[1], ",") {
				for _, acl.Host = range hosts {
					acls = append(acls, on.each(acl)...)
				}
			}
			if len(acls) == 0 {
				return usagef("want --topic, --group, --transactional-id, --subject or --cluster")
			}
			return e.with(ctx, func(ctx context.Context, c *client.Client) error {
				return invalidAsUsage(change(ctx, e, c.Admin(), acls))
			})
		},
	}
}

func addACLs(ctx context.Context, e *env, admin client.Admin, acls []client.ACL) error {
	added, err := admin.AddACLs(ctx, acls...)
	if err != nil {
		return err
	}
	for _, a := range added {
		if a.Warning != "" {
			e.say("Warning: %s on %s %q: %s.", a.Operation, a.Resource, a.Name, a.Warning)
		}
	}
	return printACLs(e, added)
}

func removeACLs(ctx context.Context, e *env, admin client.Admin, acls []client.ACL) error {
	removed, err := admin.RemoveACLs(ctx, acls...)
	if err != nil {
		return err
	}
	e.say("Removed %s.", human.Count(uint64(len(removed)), "ACL"))
	for _, a := range removed {
		// The check fails where there is no single answer, as for all users.
		d, err := admin.CheckAccess(ctx, client.AccessCheck{User: aclUser(a.Principal), Operation: a.Operation, Resource: a.Resource, Name: a.Name, Host: a.Host})
		if err == nil && d.Allowed && !a.Deny {
			e.say("%s on %s %q is still allowed: %s.", a.Operation, a.Resource, a.Name, d.Reason)
		}
	}
	return printIfJSON(e, removed)
}

// aclCommandLine returns the command that adds or removes an ACL of a user.
func aclCommandLine(verb string, a client.ACL) string {
	words := []string{"galgo acl", verb, shellWord(a.Principal), a.Operation, "--" + resourceFlag(a.Resource)}
	if a.Resource != "cluster" {
		words = append(words, shellWord(a.Name))
	}
	if a.Prefixed {
		words = append(words, "--prefix")
	}
	if a.Deny {
		words = append(words, "--deny")
	}
	if a.Host != "" {
		words = append(words, "--host", shellWord(a.Host))
	}
	return strings.Join(words, " ")
}

func aclCheckCommand() *command {
	var on resourceFlags
	var host string
	return &command{
		use: "check USER OPERATION|PERMISSION", short: "Say whether a user may do something, and why", args: exactly(2), connects: true,
		long: `Say whether a user may do something, by its permissions and ACLs, and why. Give an operation
of galgo acl add, or one of Iggy's permissions. The resource need not exist, and is the
cluster if none is given. The exit status is 0 if the user may, and 9 if it may not.`,
		example: "  galgo acl check app read --group billing --host 10.1.2.3\n  galgo acl check app send_messages --topic shop.orders",
		flags: func(fs *flagSet) {
			on.register(fs, "stream")
			fs.StringVar(&host, "host", "", "the IP address of the user's client")
		},
		run: func(ctx context.Context, e *env, args []string) error {
			check := client.AccessCheck{User: aclUser(args[0]), Operation: args[1], Resource: "cluster", Host: host}
			if given := on.each(client.ACL{}); len(given) > 1 {
				return usagef("%d resources are given; check one at a time", len(given))
			} else if len(given) == 1 {
				check.Resource, check.Name = given[0].Resource, given[0].Name
			}
			return e.with(ctx, func(ctx context.Context, c *client.Client) error {
				d, err := c.Admin().CheckAccess(ctx, check)
				if err != nil {
					return invalidAsUsage(err)
				}
				return printDecision(e, d)
			})
		},
	}
}

func printDecision(e *env, d client.AccessDecision) error {
	verdict := map[bool]string{true: "allowed", false: "refused"}[d.Allowed]
	if err := e.print(d, table{{verdict + ": " + d.Reason}}); err != nil {
		return err
	}
	if len(d.ACLs) > 0 && e.globals.output != outputJSON {
		if err := printACLs(e, d.ACLs); err != nil {
			return err
		}
	}
	if !d.Allowed {
		return errRefused
	}
	return nil
}
