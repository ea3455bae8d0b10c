package cli

import (
	"context"
	"fmt"
	"strings"

	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
	"galgo/internal/cli/inspect"
	"galgo/internal/verify"
)

func verifyCommand() *command {
	keyFile, repair := "", false
	return &command{
		use: "verify DIRECTORY...", short: "Verify the data directories of stopped nodes, and compare them", args: atLeast(1),
		long: `Verify the data directories of one or more stopped nodes of a cluster. It checks the checksums
of all files, and that offsets have no gaps, no idempotent send is stored twice, and consumer offsets
are within the log. With several directories it also checks that all replicas have the same committed
operations, the same state at the same operation, and the same messages, byte for byte. It needs as
much memory as starting all these nodes. Log entries that no directory knows to be committed are not
checked. Encrypted data is decrypted with the keys in --key-file, which may have those of several
nodes, or in GALGO_SYSTEM_ENCRYPTION_KEY and _OLDER_KEYS. The exit status is 1 if any check fails.

Nothing is changed without --repair. With it, corrupt messages, indexes, log records and small
files are first repaired from the other directories or from second copies; where messages differ,
the version on a majority of the replicas wins. Run it as the server's user.`,
		example: "  galgo verify /var/lib/galgo\n  galgo verify a/data b/data c/data --output json",
		flags: func(fs *flagSet) {
			keyFileFlag(fs, &keyFile)
			fs.BoolVar(&repair, "repair", false, "first repair corruption from the other directories")
		},
		run: func(ctx context.Context, e *env, args []string) error {
			keys, err := e.keys(keyFile)
			if err != nil {
				return err
			}
			examine := inspect.Verify
			if repair {
				examine = inspect.Repair
			}
			report, err := examine(ctx, args, keys)
			if err != nil {
				return err
			}
			return e.printReport(report)
		},
	}
}

func (e *env) printReport(r *verify.Report) error {
	for _, d := range r.Directories {
		owner := fmt.Sprintf("replica %d of %d", d.Replica, d.Replicas)
		if d.Node != "" || d.Replicas == 0 {
			owner = strings.TrimSpace(fmt.Sprint("node ", d.Replica, " ", escape.Text(d.Node)))
		}
		e.say("%s: %s, view %d, metadata up to op %d, %s, %s in %s", d.Name, owner, d.View, d.Op, human.Count(uint64(d.Groups), "partition"), human.Count(d.Messages, "message"), human.Size(d.Bytes))
	}
	t := table{{consensusGroupColumn, "Stream", "Topic", "Partition", "Op", "Held by", "Messages", dualCell{"Bytes", "Size"}, "Verdict"}}
	for _, g := range r.Groups {
		held := fmt.Sprintf("%d of %d", g.Held, g.Of)
		if g.Group == 0 {
			t.add(g.Group, "-", "-", "-", g.Op, held, "-", "-", g.Verdict)
			continue
		}
		t.add(g.Group, g.Stream, g.Topic, g.Partition, g.Op, held, numberCell(g.Messages), sizeCell(g.Bytes), g.Verdict)
	}
	if err := e.print(r, t); err != nil {
		return err
	}
	for _, m := range r.Repaired {
		e.say("Repaired: %s", escape.Text(m.String()))
	}
	if r.ColdBytes > 0 {
		e.say("Not verified: %s in the cold tier, which galgo backup verify --read checks.", human.Size(r.ColdBytes))
	}
	if r.Elsewhere > 0 {
		e.say("Not verified: %s that only other nodes have.", human.Count(uint64(r.Elsewhere), "partition"))
	}
	if r.Sound {
		e.say("Nothing is wrong.")
		return nil
	}
	for _, p := range r.Problems {
		e.say("%s", escape.Text(p.String()))
	}
	return fmt.Errorf("%d problems; the first: %s", len(r.Problems), escape.Text(r.Problems[0].String()))
}
