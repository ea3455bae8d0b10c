//go:build linux

package test

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"galgo"
	"galgo/client"
	"galgo/internal/backup/archive"
	"galgo/internal/cluster/peer"
	"galgo/internal/config"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/objstore"
	"galgo/internal/storage/objstore/memstore"
	"galgo/internal/sys/clock"
	"galgo/internal/testutil/testenv"
)

// tiered is a cluster in virtual time, with all protocols and a store in memory.
type tiered struct {
	*virtual
	store    *memstore.Store
	own      *client.Client
	replicas string // of the topic of fill; "" means 1
}

type bucketInMemory struct{ *memstore.Store }

func (bucketInMemory) String() string { return "s3://memory" }

func withTiered(t *testing.T, size int, encrypted bool, test func(*tiered)) {
	const key = "a2tra2tra2tra2tra2tra2tra2tra2tra2tra2tra2s="
	keyFile := filepath.Join(t.TempDir(), "key")
	check(t, os.WriteFile(keyFile, []byte(key), 0o600))
	startIndexCodec(t)
	synctest.Test(t, func(t *testing.T) {
		v := &tiered{virtual: newVirtual(t, 1, size), store: memstore.New(clock.System{}, rand.Uint64)}
		v.extras.OpenS3 = func(config.Store, string, string) (objstore.Store, error) { return bucketInMemory{v.store}, nil }
		for i, n := range v.nodes {
			c := &n.cfg
			c.Store.URL, c.Kafka.AnonymousUser, c.Kafka.Address = bucketInMemory{}.String(), "iggy", n.name+":9092"
			c.HTTP.Enabled, c.HTTP.Address = true, n.name+":3000"
			c.Cluster.Nodes[i].Ports.Kafka, c.Cluster.Nodes[i].Ports.HTTP = 9092, 3000
			c.Cluster.Auth = config.ClusterAuth{Enabled: true, SharedSecret: strings.Repeat("s", peer.SecretMin)}
			if encrypted {
				c.System.Encryption, c.Store.KeyFile = config.Encryption{Enabled: true, Key: key}, keyFile
			}
		}
		t.Cleanup(func() {
			for i := range v.nodes {
				v.leave(i)
			}
			time.Sleep(time.Minute) // Virtual time stops with the test, and some goroutines end with a pause.
		})
		for i := range v.nodes {
			v.start(i)
		}
		for i := range v.nodes {
			v.serves(i)
		}
		v.own = v.dialOnly(v.nodes[0])
		test(v)
	})
}

// startIndexCodec makes zstd create its channels, which the whole process shares, outside virtual time.
func startIndexCodec(t *testing.T) {
	store, index := memstore.New(clock.System{}, nil), archive.Object{Number: 1}
	check(t, archive.Create(t.Context(), store, 1, nil, nil))
	series, err := archive.Open(t.Context(), store, 1, nil)
	check(t, errors.Join(err, series.WriteIndex(t.Context(), index, &archive.Index{Time: 1, State: make([]byte, 4096)})))
	_, err = series.ReadIndex(t.Context(), index)
	check(t, err)
}

func (v *tiered) kafka(options ...kgo.Opt) *kgo.Client {
	k, err := kgo.NewClient(append(options, kgo.SeedBrokers("n0:9092"), kgo.Dialer(v.net.Host("client").Dial))...)
	check(v.t, err)
	v.t.Cleanup(k.Close)
	return k
}

// tieredEpoch is the producer's time of the first message. A second lies between any two.
var tieredEpoch = time.Unix(9e8, 0)

// fill creates the topic s.t with one replica, and uploads some segments with transactions. It returns the marks of the committed messages.
func (v *tiered) fill(localRetention string) (marks []string) {
	t, ctx := v.t, v.t.Context()
	option := func(key, value string) galgo.Header { return client.TopicOption(key, galgo.StringValue(value)) }
	_, err := v.own.CreateStream(ctx, "s")
	check(t, err)
	_, err = v.own.CreateTopic(ctx, loadStream, client.TopicSpec{Name: "t", Partitions: 1, Options: []galgo.Header{
		option(galgo.OptionLocalRetention, localRetention), option("segment_size", "1MiB"), option("replicas", cmp.Or(v.replicas, "1")),
	}})
	check(t, err)
	k := v.kafka(kgo.TransactionalID("fill"), kgo.ProducerBatchCompression(kgo.NoCompression()))
	sealAfter(t, k, "s.t", time.Second)
	for i := range 30 {
		n, mark, commit := len(marks), "mark-aborted", i%10 != 3
		if commit {
			mark = fmt.Sprint("mark-", n)
			marks = append(marks, mark)
		}
		value := fmt.Appendf(nil, `{"n":%d,"mark":%q,"text":"%s"}`, n, mark, testenv.Noise(80_000))
		check(t, k.BeginTransaction())
		check(t, k.ProduceSync(ctx, &kgo.Record{Topic: "s.t", Value: value, Timestamp: tieredEpoch.Add(time.Duration(n) * time.Second)}).FirstErr())
		check(t, k.EndTransaction(ctx, kgo.TransactionEndTry(commit)))
	}
	v.awaitSizes("t", "the segments are uploaded", func(s client.TierSizes) bool { return s.Backlog == 0 })
	return marks
}

// sealAfter lets even a small segment leave the disk. A node checks that age once a minute.
func sealAfter(t *testing.T, k *kgo.Client, topic string, age time.Duration) {
	altered, err := kadm.NewClient(k).AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "segment.ms", Value: new(fmt.Sprint(age.Milliseconds()))}}, topic)
	check(t, err)
	check(t, altered[0].Err)
}

func (v *tiered) awaitSizes(topic, what string, holds func(client.TierSizes) bool) {
	v.t.Helper()
	until(v.t, what, func() bool {
		r, err := v.own.TopicRetention(v.t.Context(), loadStream, galgo.NamedID(topic))
		return err == nil && r.Tier != nil && holds(*r.Tier)
	})
}

func (v *tiered) wantMarks(topic string, want []string) {
	v.t.Helper()
	if got, err := collectMarks(v.t.Context(), len(want), iggyReader(v.t.Context(), v.own, topic, galgo.FromFirst())); err != nil || !slices.Equal(got, want) {
		v.t.Fatalf("s.%s has %v and %v, want %v", topic, got, err, want)
	}
}

func TestARestoredTopicOpensBeforeItsHistoryIsCopied(t *testing.T) {
	t.Parallel()
	withTiered(t, 1, false, func(v *tiered) {
		t, marks := v.t, v.fill("1s")
		v.awaitSizes("t", "all is cold", func(s client.TierSizes) bool { return s.Local == 0 })
		if b := awaitBackup(t, v.own, requestBackup(t, v.own), false); b.Uploaded > 50_000 {
			t.Errorf("the backup has packed cold messages: %+v", b)
		}
		before := v.store.Counts()
		check(t, v.own.DeleteTopic(t.Context(), loadStream, loadTopic))
		_, err := v.own.Admin().StartRestore(t.Context(), client.RestoreRequest{Stream: "s", Topic: "t", AsTopic: "again"})
		check(t, err)
		awaitRestore(t, v.own)
		if now := v.store.Counts(); now.BytesRead-before.BytesRead > 50_000 || now.BytesPut-before.BytesPut > 50_000 {
			t.Errorf("the restore has copied messages: from %+v to %+v", before, now)
		}
		v.wantMarks("again", marks)
	})
}

// backUpColdTopic returns the marks of a topic that is all cold, and in a backup.
func (v *tiered) backUpColdTopic() []string {
	marks := v.fill("1s")
	v.awaitSizes("t", "all is cold", func(s client.TierSizes) bool { return s.Local == 0 })
	awaitBackup(v.t, v.own, requestBackup(v.t, v.own), false)
	return marks
}

func TestARehearsalReadsColdDataWhereItIs(t *testing.T) {
	t.Parallel()
	withTiered(t, 1, false, func(v *tiered) {
		t, marks := v.t, v.backUpColdTopic()
		v.replaceCluster(func(c *config.Config) { c.Store.ReadOnly, c.Backup.Interval = true, 0 })
		before := v.store.Counts()
		_, err := v.own.Admin().StartRestore(t.Context(), client.RestoreRequest{})
		check(t, err)
		awaitRestore(t, v.own)
		v.awaitSizes("t", "the history is cold", func(s client.TierSizes) bool { return s.Local == 0 && s.Cold > 0 })
		v.wantMarks("t", marks)
		time.Sleep(5 * time.Minute)
		s, err := v.own.Admin().Backups(t.Context())
		check(t, err)
		if now := v.store.Counts(); now.Puts != before.Puts || now.Deletes != before.Deletes || s.Failure != nil || s.BorrowedBytes != s.Tier.Cold {
			t.Errorf("the requests have gone from %+v to %+v, and the status is %+v", before, now, s)
		}
		v.wantProblem("tier_failing", false)
	})
}

func TestAStartFindsWhatAMovedStoreLacks(t *testing.T) {
	t.Parallel()
	withTiered(t, 1, false, func(v *tiered) {
		v.backUpColdTopic()
		names := v.store.Names()
		v.store.Remove(names[slices.IndexFunc(names, func(name string) bool { return strings.HasSuffix(name, ".map") })])
		v.restartAll()
		time.Sleep(time.Minute) // No backup is due.
		v.wantProblem("tier_segments_lost", true)
	})
}

func TestALostSegmentBecomesAGapOnlyOnRequest(t *testing.T) {
	t.Parallel()
	for name, replicas := range map[string]string{"one replica": "1", "three": "3"} {
		t.Run(name, func(t *testing.T) {
			withTiered(t, 3, false, func(v *tiered) {
				v.replicas = replicas
				skipLostSegment(v)
			})
		})
	}
}

func skipLostSegment(v *tiered) {
	t, ctx, marks := v.t, v.t.Context(), v.backUpColdTopic()
	time.Sleep(time.Minute) // Each replica evicts by itself.
	topic := client.TopicRef{Name: "s.t", Stream: "s", Topic: "t"}
	refused := func(c *client.Client, offset uint64, why string) {
		t.Helper()
		if _, _, err := c.Admin().SkipLost(ctx, topic, 0, offset); err == nil || !strings.Contains(err.Error(), why) {
			t.Fatalf("got %v, want %q", err, why)
		}
	}
	for _, n := range v.nodes {
		refused(v.dialOnly(n), 0, "the store has all")
	}
	refused(v.own, 1e6, "no uploaded segment")
	v.store.SetFaults(memstore.Faults{Empty: true})
	refused(v.own, 0, "may not be lost")
	v.store.SetFaults(memstore.Faults{})

	_, err := v.own.Queue("s.t", "earlier").Create(ctx, client.Beginning(), client.QueueOptions{})
	check(t, err)
	time.Sleep(time.Minute) // It scans all messages.
	pieces := slices.DeleteFunc(v.store.Names(), func(name string) bool { return !strings.HasSuffix(name, ".0") })
	lost := pieces[1] // Earlier messages must stay too.
	offset, err := strconv.ParseUint(strings.Split(path.Base(lost), "-")[1], 10, 64)
	check(t, err)
	v.store.Remove(lost)
	awaitBackup(t, v.own, requestBackup(t, v.own), true)
	if v.replicas == "3" {
		v.leave(2)
		time.Sleep(10 * time.Second)
		refused(v.own, offset, "down or behind")
		v.start(2)
		v.serves(2)
		time.Sleep(10 * time.Second)
	}
	first, last, err := v.own.Admin().SkipLost(ctx, topic, 0, offset)
	if err != nil || first != offset {
		t.Fatalf("offsets %d to %d are skipped: %v", first, last, err)
	}
	// Every message has one offset, and every tenth from the fourth on is aborted.
	committedBelow := func(offset uint64) int { return int(offset - (offset+6)/10) }
	marks = slices.Delete(marks, committedBelow(first), committedBelow(last+1))
	awaitBackup(t, v.own, requestBackup(t, v.own), false)
	v.restartAll()
	v.own = v.dialOnly(v.nodes[0])
	v.wantMarks("t", marks)
	if d, err := v.own.Topic(ctx, loadStream, loadTopic); err != nil || d.MessagesCount != 30-(last+1-first) { // Aborted ones count.
		t.Errorf("the topic counts %d messages without the offsets %d to %d: %v", d.MessagesCount, first, last, err)
	}
	for name, next := range map[string]func() (string, error){
		"Kafka": v.kafkaReader(ctx, kgo.NewOffset().AtStart()), "a queue": queueReader(ctx, v.own.Queue("s.t", "q"), len(marks)),
		"an earlier queue": jobReader(ctx, v.own.Queue("s.t", "earlier"), len(marks)),
	} {
		if got, err := collectMarks(ctx, len(marks), next); err != nil || !slices.Equal(got, marks) {
			t.Errorf("%s gets %v and %v, want %v", name, got, err, marks)
		}
	}
	v.wantProblem("tier_segments_lost", false)
	_, err = v.own.Admin().StartRestore(ctx, client.RestoreRequest{Stream: "s", Topic: "t", AsTopic: "again"})
	check(t, err)
	awaitRestore(t, v.own)
	v.wantMarks("again", marks)
}

func TestASegmentThatAReplicaHasIsNotSkipped(t *testing.T) {
	t.Parallel()
	withTiered(t, 1, false, func(v *tiered) {
		v.fill("unlimited")
		names := v.store.Names()
		v.store.Remove(names[slices.IndexFunc(names, func(name string) bool { return strings.HasSuffix(name, ".map") })])
		_, _, err := v.own.Admin().SkipLost(v.t.Context(), client.TopicRef{Name: "s.t"}, 0, 0)
		if err == nil || !strings.Contains(err.Error(), "a replica has the file") {
			v.t.Errorf("got %v", err)
		}
	})
}

func TestACorruptFileIsSkippedOnlyOnceItIsRemoved(t *testing.T) {
	t.Parallel()
	withTiered(t, 1, false, func(v *tiered) {
		const file = "groups/00000000000000000001/00000000000000000000.log"
		t, n := v.t, v.nodes[0]
		skip := func() error {
			_, _, err := v.own.Admin().SkipLost(t.Context(), client.TopicRef{Name: "s.t"}, 0, 0)
			return err
		}
		v.fill("unlimited")
		v.leave(0)
		n.disk.FlipBit(file, 100_000, 0)
		v.removeUploads()
		v.start(0)
		v.serves(0)
		_, err := v.own.Poll(t.Context(), client.PollRequest{Stream: loadStream, Topic: loadTopic, Strategy: galgo.FromOffset(1), Count: 1})
		if err == nil {
			t.Fatal("the corrupt batch was read")
		}
		time.Sleep(time.Minute)
		if err := skip(); err == nil || !strings.Contains(err.Error(), file) {
			t.Fatalf("got %v", err)
		}
		v.leave(0)
		check(t, n.disk.Remove(file))
		v.start(0)
		v.serves(0)
		time.Sleep(time.Minute)
		check(t, skip())
	})
}

func (v *tiered) removeUploads() {
	for _, name := range v.store.Names() {
		if strings.HasSuffix(name, ".0") {
			v.store.Remove(name)
		}
	}
}

func TestTheNewestMessageIsNotSkipped(t *testing.T) {
	t.Parallel()
	withTiered(t, 1, false, func(v *tiered) {
		t, topic := v.t, client.TopicRef{Name: "s.t"}
		v.backUpColdTopic()
		v.removeUploads()
		if _, _, err := v.own.Admin().SkipLost(t.Context(), topic, 0, 29); err == nil || !strings.Contains(err.Error(), "send a message") {
			t.Fatalf("got %v", err)
		}
		check(t, v.kafka().ProduceSync(t.Context(), &kgo.Record{Topic: "s.t", Value: []byte("new")}).FirstErr())
		_, _, err := v.own.Admin().SkipLost(t.Context(), topic, 0, 29)
		check(t, err)
	})
}

func TestARunningBackupSaysWhyItWaits(t *testing.T) {
	t.Parallel()
	withTiered(t, 1, false, func(v *tiered) {
		v.store.SetFaults(memstore.Faults{Away: true})
		requestBackup(v.t, v.own)
		time.Sleep(5 * time.Second)
		if s, err := v.own.Admin().Backups(v.t.Context()); err != nil || s.Running == nil || s.Running.StoreFailure == "" {
			v.t.Errorf("the attempt is %+v: %v", s.Running, err)
		}
	})
}

func TestASingleNodeRepairsFromTheStore(t *testing.T) {
	t.Parallel()
	withTiered(t, 1, false, func(v *tiered) {
		const file = "groups/00000000000000000001/00000000000000000000.log"
		marks, n := v.fill("unlimited"), v.nodes[0]
		v.leave(0)
		sound := slices.Clone(n.disk.Bytes(file))
		n.disk.FlipBit(file, 100_000, 0)
		v.start(0)
		v.serves(0)
		v.wantMarks("t", marks)
		until(v.t, "the file is repaired", func() bool { return bytes.Equal(n.disk.Bytes(file), sound) })
		v.store.SetFaults(memstore.Faults{Away: true})
		v.wantMarks("t", marks)
	})
}

// createWide creates the topic s.t, whose segments leave the disks after a second.
func (v *tiered) createWide(partitions uint32) {
	_, err := v.own.CreateStream(v.t.Context(), "s")
	check(v.t, err)
	_, err = v.own.CreateTopic(v.t.Context(), loadStream, client.TopicSpec{Name: "t", Partitions: partitions, Options: []galgo.Header{
		client.TopicOption(galgo.OptionLocalRetention, galgo.StringValue("1s")),
	}})
	check(v.t, err)
	sealAfter(v.t, v.kafka(), "s.t", time.Second)
}

// sendCold gives each partition a cold segment with two messages, and returns a time between those.
func (v *tiered) sendCold(partitions uint32) (between time.Time) {
	for range 2 {
		time.Sleep(time.Millisecond)
		between = time.Now()
		for p := range partitions {
			_, err := v.own.SendMessages(v.t.Context(), loadStream, loadTopic, galgo.ToPartition(p), messagesOf(1))
			check(v.t, err)
		}
	}
	v.awaitSizes("t", "all is cold", func(s client.TierSizes) bool { return s.Cold > 0 && s.Local == 0 })
	return between
}

func TestEachNodeUploadsWhatItLeads(t *testing.T) {
	t.Parallel()
	withTiered(t, 3, false, func(v *tiered) {
		const partitions, objectsOfAnUpload = 6, 2
		t := v.t
		v.createWide(partitions)
		awaitBackup(t, v.own, requestBackup(t, v.own), false)
		time.Sleep(time.Second) // Each node records its place in the series.
		before, err := v.own.Admin().Backups(t.Context())
		check(t, err)
		v.sendCold(partitions)
		after, err := v.own.Admin().Backups(t.Context())
		check(t, err)
		if len(after.Requests) != len(v.nodes) || len(after.Backups) != len(before.Backups) || after.Running != nil {
			t.Fatalf("want the requests of all nodes, and none of another backup: %+v", after)
		}
		for i, r := range after.Requests {
			if !r.Answered || r.Failed > 0 || r.Puts < before.Requests[i].Puts+objectsOfAnUpload {
				t.Errorf("the requests went from %+v to %+v, want an upload", before.Requests[i], r)
			}
		}
		v.leave(2)
		until(t, "the status says which counts are unknown", func() bool {
			s, err := v.own.Admin().Backups(t.Context())
			return err == nil && len(s.Requests) == len(v.nodes) && s.Requests[0].Answered && !s.Requests[2].Answered
		})
		v.start(2)
	})
}

// One partition after the other would wait for the store twice each, half of delayMax on average. The time is virtual.
func TestSearchesByTimeWaitForTheStoreTogether(t *testing.T) {
	t.Parallel()
	const partitions, delayMax = 40, 200 * time.Millisecond
	var ids []uint32
	for id := range uint32(partitions) {
		ids = append(ids, id)
	}
	for name, search := range map[string]func(*tiered, time.Time) (offsets []uint64, _ error){
		"server": func(v *tiered, at time.Time) (offsets []uint64, _ error) {
			var starts []client.PollStart
			for _, id := range ids {
				starts = append(starts, client.PollStart{Partition: id, From: galgo.FromTimestamp(uint64(at.UnixMicro()))})
			}
			found, err := v.own.Admin().LocateAll(v.t.Context(), loadStream, loadTopic, starts...)
			for _, r := range found {
				offsets = append(offsets, r.From)
			}
			return offsets, err
		},
		"record": func(v *tiered, at time.Time) (offsets []uint64, _ error) {
			found, err := v.own.Admin().LocateRecordTime(v.t.Context(), loadStream, loadTopic, at, ids...)
			for _, r := range found {
				offsets = append(offsets, r.Offset)
			}
			return offsets, err
		},
	} {
		withTiered(t, 1, false, func(v *tiered) {
			v.createWide(partitions)
			at := v.sendCold(partitions)
			forget := func() { // what is in memory
				v.leave(0)
				v.start(0)
				v.serves(0)
				v.awaitSizes("t", "the client is connected again", func(client.TierSizes) bool { return true })
			}
			forget()
			v.store.SetFaults(memstore.Faults{DelayMax: delayMax})
			began, before := time.Now(), v.store.Counts().Reads
			offsets, err := search(v, at)
			took, reads := time.Since(began), v.store.Counts().Reads-before
			if err != nil || !slices.Equal(offsets, slices.Repeat([]uint64{1}, partitions)) || reads < partitions || took > partitions*delayMax/4 {
				v.t.Errorf("by the %s time: %v and %v, after %d reads and %v", name, offsets, err, reads, took)
			}
			// The server refuses the first request, and the search must outlast that.
			forget()
			v.store.SetFaults(memstore.Faults{Away: true})
			time.AfterFunc(15*time.Second, func() { v.store.SetFaults(memstore.Faults{}) })
			if again, err := search(v, at); err != nil || !slices.Equal(again, offsets) {
				v.t.Errorf("by the %s time, across an outage of the store: %v and %v", name, again, err)
			}
		})
	}
}

// replaceCluster starts a new cluster on the same store.
func (v *tiered) replaceCluster(change func(*config.Config)) {
	v.own.Close()
	for i, n := range v.nodes {
		v.leave(i)
		n.disk = memdisk.New(memdisk.Options{})
		change(&n.cfg)
	}
	for i := range v.nodes {
		v.start(i)
	}
	v.serves(0)
	v.own = v.dialOnly(v.nodes[0])
}

func (v *tiered) wantProblem(code string, want bool) {
	v.t.Helper()
	all, err := v.dialOnly(v.nodes[0]).Admin().Problems(v.t.Context())
	if err != nil || slices.ContainsFunc(all, func(p client.Problem) bool { return p.Code == code }) != want {
		v.t.Errorf("the problems should have %s: %t; got %+v, %v", code, want, all, err)
	}
}
