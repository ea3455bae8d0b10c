package cli

import (
	"context"
	"slices"

	"galgo/client"
	"galgo/internal/cli/escape"
)

const enforcementHelp = `A new cluster enforces ACLs, and galgo cluster upgrade does so for good. Before that upgrade, ACLs
may allow more than they do in Kafka. galgo acl report lists what each user would lose, and the
requests that have depended on it since each node started. galgo acl enforce tries the enforcement
while it can still be undone. While ACLs are enforced, a name that an ACL allows something becomes
a user at its first login with a certificate or an issuer's token.`

func aclReport(ctx context.Context, e *env, _ []string) error {
	return e.with(ctx, func(ctx context.Context, c *client.Client) error {
		r, err := c.Admin().ACLReport(ctx)
		if err != nil {
			return err
		}
		if !r.Enforced {
			defer e.say("ACLs are not enforced. Once all programs have run and none lacks an ACL: galgo acl enforce")
		}
		if err := showACLReport(e, r); err != nil {
			return err
		}
		return printIfJSON(e, r)
	})
}

// showACLReport leaves JSON output to its caller.
func showACLReport(e *env, r client.ACLReport) error {
	if r.Enforced {
		e.say("ACLs are enforced.")
		return nil
	}
	for _, lost := range r.Lost {
		e.say("User %s would lose:", escape.Text(lost.User))
		for _, access := range lost.Access {
			e.say("  %s", escape.Text(access))
		}
	}
	sayMissingNodes(e, r.Nodes)
	if len(r.Missing) == 0 {
		e.say("No request since the start of the nodes would have been refused.")
		return nil
	}
	if e.globals.output == outputJSON {
		return nil
	}
	e.say("Enforcement refuses these requests. The name * stands for more names than a node keeps.")
	t := table{{"User", "Last request", "From", "To allow it"}}
	for _, m := range r.Missing {
		t.add(aclUser(m.ACL.Principal), dateCell(uint64(m.LastTime.UnixMicro())), orElse(m.LastHost, "-"), aclCommandLine("add", m.ACL))
	}
	return e.print(nil, t)
}

func aclEnforceCommand() *command {
	var off, yes bool
	return &command{
		use: "enforce", short: "Let ACLs allow only what they allow in Kafka", long: enforcementHelp, args: exactly(0), connects: true,
		flags: func(fs *flagSet) {
			fs.BoolVar(&off, "off", false, "end the enforcement; refused after galgo cluster upgrade")
			fs.BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation; implied without a terminal")
		},
		run: func(ctx context.Context, e *env, _ []string) error {
			return e.with(ctx, func(limited context.Context, c *client.Client) error {
				if off { // The way back must not depend on the report.
					return setEnforcement(limited, e, c, client.ACLReport{})
				}
				r, err := c.Admin().ACLReport(limited)
				if err == nil && !r.Enforced {
					err = showACLReport(e, r)
				}
				if err != nil {
					return err
				}
				lost := "the access that galgo acl report lists"
				incomplete := !r.Enforced && slices.ContainsFunc(r.Nodes, func(n client.ReportingNode) bool { return !n.Answered })
				if incomplete {
					lost += ", and any that only the missing nodes know of"
				}
				loss := func(context.Context) (string, error) { return lost, nil }
				return e.confirmThen(ctx, limited, yes || len(r.Missing)+len(r.Lost) == 0 && !incomplete, loss, func(ctx context.Context) error {
					r.Enforced, r.Lost = true, nil
					return setEnforcement(ctx, e, c, r)
				})
			})
		},
	}
}

// setEnforcement makes r.Enforced the state of the cluster, and prints the result.
func setEnforcement(ctx context.Context, e *env, c *client.Client, r client.ACLReport) error {
	if err := c.Admin().EnforceACLs(ctx, r.Enforced); err != nil {
		return err
	}
	if r.Enforced {
		e.say("ACLs are enforced. Until galgo cluster upgrade, galgo acl enforce --off undoes that.")
	} else {
		e.say("ACLs are not enforced.")
	}
	return printIfJSON(e, r)
}
