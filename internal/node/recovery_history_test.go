package node

import (
	"fmt"
	"path"
	"strings"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/internal/cluster/recovery"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
)

func (d *disaster) backUp(c *client.Client) {
	d.Helper()
	number, err := c.Admin().RequestBackup(d.Context())
	d.must(nil, err)
	eventuallyNil(d.T, func() error {
		s, err := c.Admin().Backups(d.Context())
		if n := len(s.Backups); n == 0 || s.Backups[n-1].Number < number {
			return fmt.Errorf("backup %d is not made: %+v, %v", number, s, err)
		}
		return nil
	})
}

// resumes checks what a consumer of a partition gets from its own position, and returns its next one.
func (d *disaster) resumes(c *client.Client, partition uint32, position uint64, want string) uint64 {
	d.Helper()
	b, err := c.Poll(d.Context(), client.PollRequest{
		Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}, Stream: streamS, Topic: topicT, Partition: partition, Strategy: galgo.FromOffset(position), Count: 100,
	})
	d.must(nil, err)
	var got []byte
	for m := range b.Messages() {
		got, position = append(got, m.Payload[0]), m.Offset+1
	}
	if string(got) != want {
		d.Fatalf("the consumer gets %q up to offset %d, want %q", got, position, want)
	}
	return position
}

// keepsDisplaced checks that a stopped node has kept the messages of a copy that has lost in the only recovery.
func (d *disaster) keepsDisplaced(at int, group uint64) {
	d.Helper()
	recoveries, _ := disk.Names(d.disks[at], layout.Displaced)
	files, err := d.disks[at].List(path.Join(layout.Displaced, path.Join(recoveries...), path.Base(layout.Group(group))))
	if len(files) != 2 || files[1].Size == 0 {
		d.Errorf("node %d has kept %+v, %v; want a segment with its index", at, files, err)
	}
}

func TestConsumerSkipsNothingAfterARecoveryAndRestores(t *testing.T) {
	t.Parallel()
	d, store := newDisaster(t, members(t, 3)), t.TempDir()
	for i := range d.cfg {
		c := &d.cfg[i]
		c.System.Encryption.Enabled, c.System.Encryption.Key, c.Store.URL, c.Backup.Interval = false, "", store, 0
	}
	d.start(0, 1, 2)
	c := d.dial(1)
	d.createTopic(c, 1)
	d.send(c, 0, "ab")
	d.backUp(c)
	d.has(2, 0, "ab")
	d.kill(2)
	d.send(c, 0, "cd")
	d.backUp(c)
	position := d.resumes(c, 0, 0, "abcd")
	c.Close()
	d.kill(0, 1)

	d.await(true, 2)
	r, err := Recover(t.Context(), d.cfg[2], nil, Extras{}, recovery.Request{Lost: []string{"n0", "n1"}, Yes: true})
	if err != nil || r.Backup == nil || r.Backup.Ahead != 1 || r.Partitions[0].BackupEnd != 4 || r.Partitions[0].Time == 0 {
		t.Fatalf("the plan does not show that the backup has more: %+v, %v", r, err)
	}
	d.serve(2)
	e := d.nodes[2].node.engine
	if e.View().Backups().Series == r.Backup.Metadata.Backups().Series {
		t.Error("the recovery continues the series of the lost nodes")
	}
	if topic, _ := e.View().Topic(streamS, topicT); !topic.LostEpochs {
		t.Errorf("at level %d the recovery leaves the topic %+v", e.View().Level(), topic)
	}
	c = d.dial(2)
	d.send(c, 0, "Efg")
	d.resumes(c, 0, position, "Efg")
	d.resumes(c, 0, 1, "bEfg")
	eventuallyNil(t, func() error {
		if all, err := c.Admin().Problems(t.Context()); !strings.Contains(fmt.Sprint(all), "not redundant") {
			return fmt.Errorf("the only survivor does not warn of single copies: %v, %v", all, err)
		}
		return nil
	})

	for _, letters := range []string{"hij", "klmn"} { // The second restore must pass the offsets of the first.
		d.must(nil, c.DeleteTopic(t.Context(), streamS, topicT))
		d.must(c.Admin().StartRestore(t.Context(), client.RestoreRequest{Stream: "s", Topic: "t", Backup: r.Backup.ID}))
		d.has(2, 0, "abcd")
		d.send(c, 0, letters)
		position = d.resumes(c, 0, position, letters)
	}
}
