//go:build linux

package test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"galgo"
	"galgo/client"
	"galgo/internal/storage/objstore/storetest"
	"galgo/internal/testutil/testenv"
)

// testStore is the place of a test's backups.
type testStore struct {
	url string
	env []string // with which a node or a command reaches it
}

func directoryStore(t testing.TB) testStore {
	return testStore{url: "file://" + filepath.Join(t.TempDir(), "backups")}
}

func s3Store(endpoint string) testStore {
	return testStore{"s3://" + storetest.Bucket + "/galgo", []string{
		"GALGO_STORE_ENDPOINT=" + endpoint, "GALGO_STORE_ACCESS_KEY_ID=" + storetest.AccessKeyID, "GALGO_STORE_SECRET_ACCESS_KEY=" + storetest.SecretAccessKey,
	}}
}

// onRequest returns the environment of a node that makes backups only when it is asked to.
func (s testStore) onRequest(env ...string) []string {
	return append(append(env, s.env...), "GALGO_STORE_URL="+s.url, "GALGO_BACKUP_INTERVAL=0")
}

func requestBackup(t testing.TB, c *client.Client) (number uint64) {
	t.Helper()
	number, err := c.Admin().RequestBackup(t.Context())
	check(t, err)
	return number
}

// awaitBackup returns the first backup with at least a number. It requests another after a failure, if retry is set.
func awaitBackup(t testing.TB, c *client.Client, number uint64, retry bool) client.Backup {
	t.Helper()
	for ; ; time.Sleep(10 * time.Millisecond) {
		status, err := c.Admin().Backups(t.Context())
		check(t, err)
		if n := len(status.Backups); n > 0 && status.Backups[n-1].Number >= number {
			return status.Backups[n-1]
		}
		if f := status.Failure; f != nil && f.Number >= number && !retry {
			t.Fatalf("attempt %d failed: %s", f.Number, f.Reason)
		} else if f != nil && f.Number >= number {
			t.Logf("attempt %d failed: %s", f.Number, f.Reason)
			number, retry = requestBackup(t, c), false
		}
	}
}

func awaitRestore(t testing.TB, c *client.Client) client.Restore {
	t.Helper()
	for ; ; time.Sleep(10 * time.Millisecond) {
		status, err := c.Admin().Restores(t.Context())
		check(t, err)
		if r := status.Restore; r != nil && r.Phase == client.RestoreDone {
			return *r
		} else if r != nil && (!r.EndedAt.IsZero() || r.Delay != "") {
			t.Fatalf("the restore does not complete: %+v", r)
		}
	}
}

// recordsOf returns the records that a topic has now.
func recordsOf(t testing.TB, c *client.Client, topic string) (records []galgo.Record) {
	t.Helper()
	r, err := client.NewReader(c, client.ReaderConfig{Topics: []string{topic}, End: client.End()})
	check(t, err)
	defer r.Close(t.Context())
	for record, err := range r.Records(t.Context()) {
		check(t, err)
		kept := *record // Its bytes are valid only until the next one.
		kept.Key, kept.Value, kept.Headers = bytes.Clone(kept.Key), bytes.Clone(kept.Value), slices.Clone(kept.Headers)
		for i := range kept.Headers {
			kept.Headers[i].Value = bytes.Clone(kept.Headers[i].Value)
		}
		records = append(records, kept)
	}
	return records
}

// pipeline is a producer of numbers, and two programs that copy them to other topics and then commit. One is a client of
// Iggy's protocol, whose commits are in the partitions. The commits of the other, a Kafka client, are in the metadata.
type pipeline struct {
	t       *testing.T
	running sync.WaitGroup
	commits [2]atomic.Int64

	mu           sync.Mutex
	acknowledged map[int]acknowledgement
}

type acknowledgement struct {
	client.Stored
	at time.Time
}

const pipelinePartitions = 4

// The groups of the copying programs. Each writes to the topic of its name.
var copiers = [2]string{"iggy", "kafka"}

func (p *pipeline) produce(ctx context.Context, c *client.Client) {
	w := client.NewWriter(c, client.WriterConfig{Topic: "s.in", BufferBytes: 256 << 10})
	var err error
	for i := 0; ctx.Err() == nil && err == nil; i++ {
		err = w.Send(context.Background(), galgo.Record{Key: fmt.Append(nil, i), Value: make([]byte, 500)}, func(at client.Stored, err error) {
			p.mu.Lock()
			defer p.mu.Unlock()
			if err == nil {
				p.acknowledged[i] = acknowledgement{at, time.Now()}
			}
		})
		if i%4 == 0 {
			time.Sleep(2 * time.Millisecond)
		}
	}
	if err := errors.Join(err, w.Close(context.Background())); err != nil {
		p.t.Error(err)
	}
}

// copy runs both programs until ctx ends.
func (p *pipeline) copy(ctx context.Context, c *cuttable) {
	reader, err := client.NewReader(c.dial(0), client.ReaderConfig{Topics: []string{"s.in"}, Group: copiers[0], ManualCommit: true})
	check(p.t, err)
	w := client.NewWriter(c.dial(len(c.fleet)-1), client.WriterConfig{Topic: "s." + copiers[0]})
	p.running.Go(func() {
		defer w.Close(context.Background())
		defer reader.Close(context.Background())
		err := reader.Run(ctx, func(ctx context.Context, r *galgo.Record) error {
			err := w.Send(ctx, galgo.Record{Key: r.Key}, nil)
			if err == nil && r.Offset%32 == 0 && w.Flush(ctx) == nil && reader.Commit(ctx) == nil {
				p.commits[0].Add(1)
			}
			return err
		})
		if ctx.Err() == nil {
			p.t.Error(err)
		}
	})
	k, err := kgo.NewClient(kgo.SeedBrokers(c.kafka...), kgo.SASL(plain.Auth{User: "iggy", Pass: "iggy"}.AsMechanism()),
		kgo.ConsumerGroup(copiers[1]), kgo.ConsumeTopics("s.in"), kgo.DisableAutoCommit(), kgo.DefaultProduceTopic("s."+copiers[1]), kgo.ProducerLinger(0))
	check(p.t, err)
	p.running.Go(func() { <-ctx.Done(); k.Close() }) // Only that ends a ProduceSync whose request is in flight.
	p.running.Go(func() {
		for ctx.Err() == nil {
			var copies []*kgo.Record
			k.PollFetches(ctx).EachRecord(func(r *kgo.Record) { copies = append(copies, &kgo.Record{Key: r.Key, Value: []byte{}}) })
			if err := k.ProduceSync(ctx, copies...).FirstErr(); err != nil && ctx.Err() == nil {
				p.t.Error(err)
			} else if err == nil && k.CommitUncommittedOffsets(ctx) == nil {
				p.commits[1].Add(1)
			}
		}
	})
}

func (p *pipeline) awaitCommits(n int64) {
	first, second := p.commits[0].Load(), p.commits[1].Load()
	until(p.t, "both programs copy", func() bool { return p.commits[0].Load() >= first+n && p.commits[1].Load() >= second+n })
}

func keysOf(t *testing.T, c *client.Client, topic string) map[string]bool {
	keys := make(map[string]bool)
	for _, r := range recordsOf(t, c, topic) {
		keys[string(r.Key)] = true
	}
	return keys
}

// verify compares a restored cluster with what the clients of the lost one have seen, and returns its input.
func (p *pipeline) verify(c *client.Client, instant time.Time) []galgo.Record {
	t, input := p.t, recordsOf(p.t, c, "s.in")
	t.Helper()
	restored := make(map[int]bool)
	for _, r := range input {
		i, _ := strconv.Atoi(string(r.Key))
		if ack := p.acknowledged[i]; restored[i] || ack.Partition != r.Partition || ack.Offset != r.Offset {
			t.Fatalf("message %d is at offset %d of partition %d, or there twice; its acknowledgement was %+v", i, r.Offset, r.Partition, ack)
		}
		restored[i] = true
	}
	for i, ack := range p.acknowledged {
		if ack.at.Before(instant) && !restored[i] {
			t.Fatalf("message %d is missing, which was acknowledged %v before the instant", i, instant.Sub(ack.at))
		}
	}
	for _, group := range copiers {
		copied, committed := keysOf(t, c, "s."+group), 0
		var next, end [pipelinePartitions]uint64
		for id := range next {
			o, found, err := c.Offset(t.Context(), galgo.Consumer{Kind: galgo.ConsumerGroup, ID: galgo.NamedID(group)}, galgo.NamedID("s"), galgo.NamedID("in"), uint32(id))
			if check(t, err); found {
				next[id] = o.Stored + 1
			}
		}
		for _, r := range input {
			if end[r.Partition] = r.Offset + 1; r.Offset < next[r.Partition] && !copied[string(r.Key)] {
				t.Fatalf("group %s has committed message %s, and its copy is missing", group, r.Key)
			}
			delete(copied, string(r.Key))
		}
		for id := range next {
			if committed += int(next[id]); next[id] > end[id] {
				t.Fatalf("group %s goes on at offset %d of partition %d, which ends at %d", group, next[id], id, end[id])
			}
		}
		if len(copied) > 0 || committed == 0 {
			t.Fatalf("group %s has committed %d messages, and has %d copies without an original", group, committed, len(copied))
		}
		t.Logf("%d of %d messages are restored, and group %s has committed %d", len(input), len(p.acknowledged), group, committed)
	}
	return input
}

// Three nodes make backups under load, and lose the node that uploads. Then the whole cluster is lost, and comes back
// as one node and as five.
func TestBackupUnderLoadRestoresIntoAnySize(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for name, open := range map[string]func(testing.TB) testStore{
		"directory": directoryStore, "SeaweedFS": func(t testing.TB) testStore { return s3Store(storetest.SeaweedFS(t).Endpoint) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			store := open(t)
			p, backups := backUpUnderLoad(t, store)
			if out, status := run(t, append(os.Environ(), store.env...), "backup", "verify", store.url, "--all", "--read"); status != 0 {
				t.Fatalf("verify: %s", out)
			}
			restoreInto(t, 1, store, p, backups[0])
			restoreInto(t, 5, store, p, backups[1])
		})
	}
}

// backUpUnderLoad returns the backup whose first node was killed, and one that has taken over most of it.
func backUpUnderLoad(t *testing.T, store testStore) (p *pipeline, backups [2]client.Backup) {
	c := newCuttableOn(t, nil, 3, store.onRequest("GALGO_STORE_RATE=2 MiB")...)
	c.start()
	admin := c.dial(0)
	_, err := admin.CreateStream(t.Context(), "s")
	check(t, err)
	for _, topic := range append(copiers[:], "in", "ballast") {
		_, err := admin.CreateTopic(t.Context(), galgo.NamedID("s"), client.TopicSpec{Name: topic, Partitions: pipelinePartitions})
		check(t, err)
	}
	ballast := client.NewWriter(admin, client.WriterConfig{Topic: "s.ballast"}) // so that a backup and a restore last
	for range 64 {
		check(t, ballast.Send(t.Context(), galgo.Record{Value: testenv.Noise(128 << 10)}, nil))
	}
	check(t, ballast.Close(t.Context()))

	ctx, stop := context.WithCancel(t.Context())
	p = &pipeline{t: t, acknowledged: make(map[int]acknowledgement)}
	defer func() {
		stop()
		p.running.Wait()
		for _, s := range c.fleet {
			s.kill()
		}
	}()
	producer := c.dial(1)
	p.running.Go(func() { p.produce(ctx, producer) })
	p.copy(ctx, c)
	p.awaitCommits(20)

	for number := requestBackup(t, admin); backups[0].Number == 0; {
		status, err := admin.Admin().Backups(ctx)
		check(t, err)
		if len(status.Backups) > 0 || status.Failure != nil {
			t.Fatalf("no node was killed during the backup: %+v", status)
		}
		if status.Running != nil && status.Running.BytesDone > 0 {
			uploader, _ := strconv.Atoi(strings.TrimPrefix(status.Node, "n"))
			c.fleet[uploader].kill()
			backups[0] = awaitBackup(t, admin, number, true)
			c.fleet[uploader].start()
		}
		time.Sleep(10 * time.Millisecond)
	}
	p.awaitCommits(20)
	backups[1] = awaitBackup(t, admin, requestBackup(t, admin), true)
	p.awaitCommits(5)
	if backups[0].Number < 2 || backups[1].Uploaded >= backups[1].Bytes {
		t.Errorf("got the backups %+v; want a second attempt, and then an increment", backups)
	}
	return p, backups
}

// restoreInto restores into a new cluster, kills one of its nodes meanwhile, and lets the copying programs go on.
func restoreInto(t *testing.T, nodes int, store testStore, p *pipeline, b client.Backup) {
	c := newCuttableOn(t, nil, nodes, append([]string{fmt.Sprint("GALGO_STORE_RATE=", 4<<20/nodes)}, store.env...)...)
	c.start()
	admin := c.dial(0)
	_, err := admin.Admin().StartRestore(t.Context(), client.RestoreRequest{URL: store.url, Backup: b.ID})
	check(t, err)
	until(t, "the import has begun", func() bool {
		status, err := admin.Admin().Restores(t.Context())
		check(t, err)
		return status.Restore.BytesDone > 0
	})
	c.fleet[0].kill()
	c.fleet[0].start()
	awaitRestore(t, admin)
	input := p.verify(admin, b.Time)

	ctx, stop := context.WithCancel(t.Context())
	p.copy(ctx, c)
	for _, group := range copiers {
		until(t, "group "+group+" has copied the rest", func() bool {
			time.Sleep(100 * time.Millisecond)
			return len(keysOf(t, admin, "s."+group)) == len(input)
		})
	}
	stop()
	p.running.Wait()
	for _, s := range c.fleet {
		s.kill()
	}
}
