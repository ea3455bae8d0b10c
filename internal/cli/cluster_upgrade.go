package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"galgo"
	"galgo/client"
	"galgo/internal/metadata/schema"
)

const upgradeHelp = `Finish an upgrade: raise a cluster or a single node to the highest level, once every node runs this
release and is up. That cannot be undone, and the previous release no longer opens the data.
Topics keep and accept the same messages as before; galgo topic get shows the settings for that.

ACLs are enforced from then on. If a user could lose access by that, the command shows who and
what, as galgo acl report does, and stops unless you accept it. Needs manage_servers, and
manage_users to accept lost access.`

func upgradeClusterCommand() *command {
	var u client.Upgrade
	return &command{
		use: "upgrade", short: "Finish an upgrade by raising the cluster to the highest level", long: upgradeHelp, args: exactly(0), connects: true,
		example: "  galgo cluster upgrade\n  galgo cluster upgrade --accept-lost-access",
		flags: func(fs *flagSet) {
			fs.IntVar(&u.Level, "level", 0, "the level to reach, instead of the highest; one that is reached changes nothing")
			fs.BoolVar(&u.AcceptLostAccess, "accept-lost-access", false, "go on although users lose what galgo acl report lists")
		},
		run: func(ctx context.Context, e *env, _ []string) error {
			if u.Level < 0 || u.Level > int(schema.LevelKnown) {
				return usagef("--level %d: the highest level is %d", u.Level, schema.LevelKnown)
			}
			u.Level = cmp.Or(u.Level, int(schema.LevelKnown))
			return e.with(ctx, func(limited context.Context, c *client.Client) error { return upgradeCluster(ctx, limited, e, c, u) })
		},
	}
}

// upgradeCluster uses ctx for the question, which the timeout of limited must not end.
func upgradeCluster(ctx, limited context.Context, e *env, c *client.Client, u client.Upgrade) error {
	before, err := c.Level(limited)
	if err != nil {
		return err
	}
	if before.Known < u.Level {
		return fmt.Errorf("this node is not upgraded yet: its release knows the levels up to %d, and not level %d; first run galgo %s on every node, one by one or all at once as docs/operate/upgrade.md says for your release",
			before.Known, u.Level, Version)
	}
	if before.Level < u.Level && u.Level == int(schema.LevelKnown) && !u.AcceptLostAccess {
		u.AcceptLostAccess, err = askAboutLostAccess(ctx, limited, e, c)
		if err != nil {
			return err
		}
	}
	limited, cancel := context.WithTimeout(ctx, e.globals.timeout)
	defer cancel()
	err = c.Admin().UpgradeClusterWith(limited, u)
	if err != nil {
		return err
	}
	e.say("The cluster is at level %d.", max(before.Level, u.Level))
	if max(before.Level, u.Level) < int(schema.LevelKnown) {
		e.say("The highest is %d. galgo cluster status names any node that keeps galgo cluster upgrade from reaching it.", schema.LevelKnown)
	}
	return nil
}

// askAboutLostAccess shows what the server would refuse the upgrade for, and returns true if the user accepts it.
func askAboutLostAccess(ctx, limited context.Context, e *env, c *client.Client) (accepted bool, _ error) {
	r, err := c.Admin().ACLReport(limited)
	if code, _ := galgo.CodeOf(err); code == galgo.CodeUnauthorized { // The server decides without it.
		return false, nil
	}
	if err != nil || len(r.Lost) == 0 {
		return false, err
	}
	err = cmp.Or(showACLReport(e, r), printIfJSON(e, r))
	if err != nil {
		return false, err
	}
	const effect = "The upgrade enforces ACLs for good, and these users lose that access"
	if !isTerminal(e.program.Stdin) || !isTerminal(e.program.Stderr) {
		return false, errors.New("nothing is upgraded, because the upgrade enforces ACLs for good; give these users what they need, then add --accept-lost-access")
	}
	err = e.confirm(ctx, effect, "nothing is upgraded")
	return err == nil, err
}
