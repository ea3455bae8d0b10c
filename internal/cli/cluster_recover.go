package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
	"galgo/internal/cluster/recovery"
	"galgo/internal/config"
	"galgo/internal/node"
	"galgo/internal/node/extras"
	"galgo/internal/storage/layout"
)

func recoverCommand() *command {
	var s serverInput
	var r recovery.Request
	return &command{
		use: "recover [ADDRESS...]", short: "Go on without a majority that is lost for good, which may lose messages", args: atLeast(0),
		long: `Make a cluster run again whose metadata or partitions have lost their majority for good. First restart
every surviving node with --await-recovery. Then run this command with the settings of one of them:
its configuration file, environment and flags, such as --host. ADDRESS is the peer address of a
survivor that has moved, or that the others do not know yet.

Each consensus group without a quorum goes on from its best copy. What was acknowledged after that
copy's end is lost, and the lost nodes are refused for ever.
Without --yes the command only prints what it would do. It may be interrupted, and run again.`,
		example: "  galgo cluster recover --config galgo.toml --lost n1,n2\n  galgo cluster recover --config galgo.toml --lost n1,n2 --empty shop.orders:3 --yes",
		flags: func(fs *flagSet) {
			s.register(fs)
			for _, f := range config.ServerFlags() { // They are accepted, so that the flags of a server can be pasted.
				fs.Lookup(f.Name).Hidden = f.Name != "config" && f.Name != "host" && f.Name != "replica-id" && !f.Many
			}
			fs.StringSliceVar(&r.Lost, "lost", nil, "the names of the nodes that will never return")
			fs.StringSliceVar(&r.Empty, "empty", nil, "TOPIC or TOPIC:PARTITION: let these partitions begin again without messages if they have no copy")
			fs.BoolVar(&r.AcceptCorruption, "accept-corruption", false, "let a log end at a corrupt op, even if later ones were committed")
			fs.BoolVar(&r.Cancel, "cancel", false, "drop an unfinished recovery that has changed nothing yet, and let the survivors start")
			fs.BoolVar(&r.Yes, "yes", false, "do it")
		},
		run: func(ctx context.Context, e *env, args []string) error {
			switch {
			case r.Cancel && !r.Yes:
				return usagef("--cancel needs --yes")
			case !r.Cancel && !r.AcceptCorruption && len(r.Lost)+len(r.Empty) == 0:
				return usagef("name the nodes that will never return with --lost")
			}
			cfg, _, err := config.Load(s.load(e))
			if err != nil {
				return asUsage(err)
			}
			r.Addresses = args
			report, err := node.Recover(ctx, cfg, nil, extras.All(), r)
			if report.Metadata != nil || err == nil {
				if err := printRecovery(e, &report); err != nil {
					return err
				}
			}
			if err == nil {
				e.say("%s", recoveryEndings[report.Outcome])
			}
			return err
		},
	}
}

var recoveryEndings = map[recovery.Outcome]string{
	recovery.Planned:         "Nothing has changed. To do this, repeat the command with --yes.",
	recovery.Unfinished:      "An earlier run has committed this recovery. To let the survivors start, repeat the command with --yes.",
	recovery.Cancelled:       "The recovery is cancelled, and the survivors are starting as they were.",
	recovery.NothingToCancel: "None of these nodes has a plan to drop, so nothing is undone: a recovery that they have committed stays in effect. They are starting.",
	recovery.Recovered: "The survivors are starting. Remove --await-recovery before their next start, and restart all consumers.\n" +
		"Restart Kafka's idempotent producers too: one whose records are lost gets OUT_OF_ORDER_SEQUENCE_NUMBER, which is fatal in librdkafka.\n" +
		"Add nodes with empty data directories and --join; galgo cluster moves shows the partitions grow again.\n" +
		"A survivor keeps its copies that were not chosen in " + layout.Displaced + "/ of its data directory; delete that when you have checked the topics.",
}

func printRecovery(e *env, r *recovery.Report) error {
	m := r.Metadata
	if m == nil {
		return printIfJSON(e, r)
	}
	e.say("Survivors: %s. Lost for ever: %s.", escape.Text(strings.Join(r.Survivors, ", ")), escape.Text(cmp.Or(strings.Join(r.Lost, ", "), "none")))
	if m.Corrupt > 0 {
		e.say("Corruption makes the last %s of the metadata unusable.", human.Count(m.Corrupt, "op"))
	}
	if m.Action == recovery.Kept && m.Corrupt == 0 {
		e.say("The metadata has a quorum, and loses nothing.")
	} else {
		e.say("The metadata goes on from op %d on %s. Unknown: later changes of topics, users and Kafka's offsets, which are lost.", m.End, escape.Text(m.Winner))
		e.say("If a purge is among them, seek the Kafka consumers of that topic that keep their own positions, or they may skip to its end.")
	}
	t := table{{"Topic", "Partition", "Action", "Winner", "Copies", "End", "Lost", "Last write"}}
	for _, g := range r.Partitions {
		var written any = ""
		if g.Time > 0 {
			written = dateCell(g.Time)
		}
		t.add(g.Topic, g.Partition, string(g.Action), g.Winner, g.Copies, g.End, lossOf(&g), written)
	}
	if err := e.print(r, t); err != nil {
		return err
	}
	e.say("With a quorum, and so without a loss: %s.", human.Count(uint64(r.Kept), "partition"))
	sayBackup(e, r)
	for _, w := range skipWarnings(r) {
		e.say("Warning: %s", w)
	}
	if r.TransactionalIDs > 0 {
		e.say("Open transactions are aborted, and the producers of %s must start again. The last transactions before the loss may be committed only in part: "+
			"compare their output with their input.", human.Count(uint64(r.TransactionalIDs), "transactional id"))
	}
	return nil
}

// skipWarnings says why a consumer may miss the messages that are sent after a recovery.
func skipWarnings(r *recovery.Report) (warnings []string) {
	const skips = ", so a consumer that keeps its own position may skip them. "
	if r.ClockBehind {
		warnings = append(warnings, "the clock is behind the last write, and new messages may get the offsets of lost ones"+skips+
			"Correct the clocks before producers return, or reset such positions.")
	}
	if slices.ContainsFunc(r.Partitions, func(g recovery.Group) bool { return g.Action == recovery.Emptied }) {
		warnings = append(warnings, "if an emptied partition had gaps from earlier restores or recoveries, new messages may get lower offsets than the lost ones"+skips+
			"In that case, reset such positions before consumers return.")
	}
	return warnings
}

func sayBackup(e *env, r *recovery.Report) {
	if r.BackupError != "" {
		e.say("Warning: a backup may have more than the survivors; see galgo backup list. The search says: %s.", escape.Text(r.BackupError))
	}
	switch b := r.Backup; {
	case b == nil:
	case b.Ahead == 0:
		e.say("The newest backup, %s of %s, has no later messages than the survivors.", b.ID, human.DateOfTime(time.UnixMicro(int64(b.Time))))
	default:
		e.say("Warning: backup %s of %s has more than the survivors in %s. Restore it into a new cluster instead, or get single topics afterwards with "+
			"galgo restore --backup %[1]s --topic TOPIC --as NAME. The recovery leaves it in the store.", b.ID, human.DateOfTime(time.UnixMicro(int64(b.Time))), human.Count(uint64(b.Ahead), "partition"))
	}
}

func lossOf(g *recovery.Group) string {
	if g.BackupEnd > 0 {
		return fmt.Sprintf("%s; the backup reaches offset %d", lossAmongSurvivors(g), g.BackupEnd-1)
	}
	return lossAmongSurvivors(g)
}

func lossAmongSurvivors(g *recovery.Group) string {
	text := fmt.Sprintf("unknown: any message from offset %d on", g.End)
	switch {
	case g.Action == recovery.Emptied:
		return "all messages"
	case g.Action == recovery.Closed:
		return "all messages; closed until it is named with --empty, or its topic is deleted"
	case g.Lowered > 0:
		text = fmt.Sprintf("offsets %d to at least %d, which a consumer group had read", g.End, g.Lowered-1)
	}
	if g.Corrupt > 0 {
		text += fmt.Sprintf("; %s after corruption", human.Count(g.Corrupt, "op"))
	}
	if g.Disputed {
		text += fmt.Sprintf("; its state is disputed, and needs galgo trust for consensus group %d", g.Group)
	}
	return text
}
