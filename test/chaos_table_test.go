//go:build linux

package test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/message/batch"
	"galgo/internal/storage/segment"
)

// chaosTablePartitions is the number of partitions of the compacted topic.
const chaosTablePartitions = 2

var chaosTable = galgo.NamedID("table")

// prepareTable creates a compressed topic that is compacted all the time.
func (l *chaosLoad) prepareTable(c *client.Client) {
	spec := client.TopicSpec{Name: "table", Partitions: chaosTablePartitions}
	for _, o := range [][2]string{
		{galgo.OptionSegmentSize, "1 MiB"}, {galgo.OptionCompressionAlgorithm, "gzip"},
		{galgo.OptionCompaction, "true"}, {galgo.OptionCompactionMaxLag, "500ms"}, {galgo.OptionTombstoneRetention, "1s"},
	} {
		spec.Options = append(spec.Options, client.TopicOption(o[0], galgo.StringValue(o[1])))
	}
	_, err := c.CreateTopic(context.Background(), chaosStream, spec)
	check(l.t, err)
}

// changeTable sets and deletes keys of a partition. It moves on to new keys, because a later message would hide that
// an old key was lost or has come back.
func (l *chaosLoad) changeTable(c *client.Client, partition uint32) {
	rng, table := rand.New(rand.NewPCG(l.seed, 400+uint64(partition))), map[string]string{}
	l.tables[partition] = table
	for n, last := 0, false; !last; n++ {
		last = l.stopped()
		messages := make([]galgo.Message, 1+rng.IntN(8))
		for i := range messages {
			key, value := fmt.Sprint("key ", n/4+rng.IntN(30)), payload(rng, fmt.Sprintf("value %d %d ", n, i))
			if rng.IntN(4) == 0 && !last { // A tombstone would stay if it were the newest message.
				messages[i], _ = client.Tombstone([]byte(key))
				delete(table, key)
			} else {
				messages[i], _ = client.KeyedMessage([]byte(key), value)
				table[key] = string(value)
			}
		}
		if _, err := c.SendMessages(context.Background(), chaosStream, chaosTable, galgo.ToPartition(partition), messages); err != nil {
			l.fail(context.Background(), "table, partition %d, batch %d: %v", partition, n, err)
			return
		}
		l.tableEnds[partition] += len(messages)
		l.pause(time.Duration(rng.IntN(20)) * time.Millisecond)
	}
}

// verifyTable waits until a node has only one message for each key that exists, and compares those with the acknowledgements.
// With default settings that takes many minutes, so after a gentle load it is enough that some messages are gone.
func (l *chaosLoad) verifyTable(c *client.Client, at int) {
	l.t.Helper()
	for p, want := range l.tables {
		until(l.t, fmt.Sprintf("node %d has all of partition %d of the table", at, p), func() bool {
			return count(l.t, c, chaosStream, chaosTable, uint32(p)) >= l.tableEnds[p]
		})
		var got map[string]string
		var left int
		until(l.t, fmt.Sprintf("node %d has compacted partition %d of the table", at, p), func() bool {
			got, left = l.readTable(c, uint32(p))
			return left == len(got) || l.gentle && left < l.tableEnds[p]
		})
		all := maps.Clone(got)
		maps.Copy(all, want)
		for key := range all {
			if got[key] != want[key] {
				l.t.Errorf("node %d, partition %d of the table: %s is %.30q, but %.30q was acknowledged", at, p, key, got[key], want[key])
			}
		}
		if end := count(l.t, c, chaosStream, chaosTable, uint32(p)); end != l.tableEnds[p] {
			l.t.Errorf("node %d, partition %d of the table ends at offset %d, but %d messages were acknowledged", at, p, end, l.tableEnds[p])
		}
		l.t.Logf("node %d, partition %d of the table: %d of %d messages are left", at, p, left, l.tableEnds[p])
	}
}

// readTable returns the last value of each key, and the number of messages.
func (l *chaosLoad) readTable(c *client.Client, partition uint32) (table map[string]string, messages int) {
	table = map[string]string{}
	for next := uint64(0); ; {
		b, err := c.Poll(context.Background(), client.PollRequest{
			Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}, Stream: chaosStream, Topic: chaosTable,
			Partition: partition, Strategy: galgo.FromOffset(next), Count: 100,
		})
		if err == nil {
			err = b.Verify()
		}
		if err != nil {
			l.t.Fatal(err)
		}
		if b.Len() == 0 {
			return table, messages
		}
		for m := range b.Messages() {
			if table[string(client.Key(m))] = string(m.Payload); client.IsTombstone(m) {
				delete(table, string(client.Key(m)))
			}
			next, messages = m.Offset+1, messages+1
		}
	}
}

// replacedFiles returns the files of a node whose first offset is in a segment of a later edition. A node does not sync
// their removal, so they stay on a forgetful disk until its next start. No pass of compaction may be running.
func (c *chaos) replacedFiles(i int) []string {
	return slices.DeleteFunc(c.names(i, "groups/*/*"), func(name string) bool {
		old, ok := segment.ParseName(path.Base(name))
		return !ok || !slices.ContainsFunc(c.names(i, path.Dir(name)+"/*.*.log"), func(other string) bool {
			n, _ := segment.ParseName(path.Base(other))
			return n.Edition > old.Edition && n.Base <= old.Base && old.Base < endOfSegment(c.file(i, other))
		})
	})
}

// endOfSegment returns the offset after the last complete record.
func endOfSegment(records []byte) (end uint64) {
	for {
		b, rest, err := batch.Split(records)
		if err != nil {
			return end
		}
		end, records = b.BaseOffset()+uint64(b.MessageCount()), rest
	}
}

// removeReplacedFiles does what the next start of a stopped node would do.
func (c *chaos) removeReplacedFiles(i int) {
	for _, name := range c.replacedFiles(i) {
		c.must(os.Remove(filepath.Join(c.f[i].dir, name)))
	}
}
