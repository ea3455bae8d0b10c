package cli

import (
	"context"

	"galgo/client"
)

const enforcementHelp = `In an upgraded cluster, ACLs allow what they did in earlier releases, which is more than in
Kafka. galgo acl report lists the requests that have depended on this since each node started,
and galgo acl enforce ends it. New clusters enforce ACLs from the start. While they are enforced,
a name with ACLs becomes a user at its first login with a certificate or an issuer's token.`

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
			fs.BoolVar(&off, "off", false, "allow again what earlier releases did")
			fs.BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation; implied without a terminal")
		},
		run: func(ctx context.Context, e *env, _ []string) error {
			return e.with(ctx, func(limited context.Context, c *client.Client) error {
				r, err := c.Admin().ACLReport(limited)
				if err == nil && !off && !r.Enforced {
					err = showACLReport(e, r)
				}
				if err != nil {
					return err
				}
				loss := func(context.Context) (string, error) { return "the access that galgo acl report lists", nil }
				return e.confirmThen(ctx, limited, yes || off || len(r.Missing) == 0, loss, func(ctx context.Context) error {
					if err := c.Admin().EnforceACLs(ctx, !off); err != nil {
						return err
					}
					if r.Enforced = !off; off {
						e.say("ACLs are not enforced.")
					} else {
						e.say("ACLs are enforced. To undo it: galgo acl enforce --off")
					}
					return printIfJSON(e, r)
				})
			})
		},
	}
}
