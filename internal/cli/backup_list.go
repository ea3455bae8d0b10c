package cli

import (
	"cmp"
	"context"
	"fmt"

	"galgo/internal/api/topicname"
	"galgo/internal/backup/archive"
	"galgo/internal/backup/restore"
	"galgo/internal/cli/human"
)

func backupListCommand() *command {
	var f storeFlags
	return &command{
		use: "list [URL]", short: "List the backups in a store, oldest first", args: between(0, 1), flags: f.register,
		long: `List the backups in a store, oldest first. It needs no key. "Uploaded" is what a backup
added to the earlier ones. The exit status is 1 if a manifest is unreadable.` + storeSettingsHelp,
		example: "  galgo backup list\n  galgo backup list file:///mnt/backups --output json",
		run: func(ctx context.Context, e *env, args []string) error {
			b, err := f.backups(ctx, e, args)
			if err != nil {
				return err
			}
			t := table{{"Backup", "Time", "Cluster", "Topics", "Messages", inBytes("Size"), inBytes("Uploaded"), "Encrypted", "Partial", "Host", "Restored from"}}
			for _, m := range b.all {
				origin := ""
				if m.RestoredFrom != (archive.ID{}) {
					origin = m.RestoredFrom.String()
				}
				t.add(m.ID, dateCell(uint64(m.Time.UnixMicro())), m.Cluster, m.Topics, numberCell(m.Messages), sizeCell(m.Bytes), sizeCell(m.Uploaded), m.Encrypted, m.Partial > 0, m.Host, origin)
			}
			if err := e.print(append([]archive.Manifest{}, b.all...), t); err != nil {
				return err
			}
			if len(b.all)+len(b.unreadable) == 0 {
				e.say("%v has no backups.", b.store)
			}
			loans, err := archive.LoansTo(ctx, b.store, 0)
			sayLoans(e, loans)
			return cmp.Or(b.unreadableError(), err)
		},
	}
}

type backupContents struct {
	Backup archive.Manifest `json:"backup"`
	Users  uint32           `json:"users"`
	Topics []backedUpTopic  `json:"topics"`
}

type backedUpTopic struct {
	Stream     string `json:"stream"`
	Topic      string `json:"topic"`
	Partitions uint32 `json:"partitions"`
	Groups     uint32 `json:"groups"`
	Offsets    uint64 `json:"offsets"` // Compaction leaves fewer messages than offsets.
	Bytes      uint64 `json:"bytes"`
	Partial    bool   `json:"partial,omitempty"`
}

func backupShowCommand() *command {
	var f storeFlags
	var choice backupChoice
	return &command{
		use: "show [URL]", short: "Show the topics in a backup", args: between(0, 1),
		long: `Show the topics in a backup. "Offsets" counts those from the first to the last message of each
partition; a topic that was compacted or has skipped offsets has fewer messages.` + storeSettingsHelp,
		example: "  galgo backup show\n  galgo backup show s3://backups/galgo --backup 17",
		flags: func(fs *flagSet) {
			f.register(fs)
			choice.register(fs, false)
		},
		run: func(ctx context.Context, e *env, args []string) error {
			b, chosen, err := choice.open(ctx, e, &f, args)
			if err != nil {
				return err
			}
			m := &chosen[0]
			contents, err := b.contents(ctx, m)
			if err != nil {
				return fmt.Errorf("backup %v: %w", m.ID, err)
			}
			e.say("Backup %v of the cluster %s at %s, by galgo %s: %s, %s, %s in %s", m.ID, m.Cluster, human.DateOfTime(m.Time), m.Release,
				human.Count(uint64(contents.Users), "user"), human.Count(uint64(m.Streams), "stream"), human.Count(m.Messages, "message"), human.Size(m.Bytes))
			t := table{{"Stream", "Topic", "Partitions", "Groups", "Offsets", inBytes("Size"), "Partial"}}
			for _, x := range contents.Topics {
				t.add(x.Stream, dualCell{x.Topic, topicname.Join(x.Stream, x.Topic)}, x.Partitions, x.Groups, numberCell(x.Offsets), sizeCell(x.Bytes), x.Partial)
			}
			return e.print(contents, t)
		},
	}
}

func (b *storedBackups) contents(ctx context.Context, m *archive.Manifest) (*backupContents, error) {
	series, err := b.series(ctx, m, true)
	if err != nil {
		return nil, err
	}
	c, err := restore.ReadContents(ctx, series, m)
	if err != nil {
		return nil, err
	}
	contents := &backupContents{Backup: *m, Users: c.Counts().Users, Topics: []backedUpTopic{}}
	for s := range c.Streams() {
		for t := range c.CompleteTopics(s) {
			topic := backedUpTopic{Stream: s.Name, Topic: t.Name, Partitions: t.Partitions, Groups: t.ConsumerGroups, Partial: c.IsPartial(t)}
			topic.Offsets, topic.Bytes = c.Measure(t)
			contents.Topics = append(contents.Topics, topic)
		}
	}
	return contents, nil
}
