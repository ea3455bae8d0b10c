//go:build linux

package test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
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
	"galgo/internal/storage/objstore"
	"galgo/internal/storage/objstore/memstore"
	"galgo/internal/sys/clock"
)

// tiered is a cluster in virtual time, with all protocols and a store in memory.
type tiered struct {
	*virtual
	store *memstore.Store
	own   *client.Client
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
		option(galgo.OptionLocalRetention, localRetention), option("segment_size", "1MiB"), option("replicas", "1"),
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
		value := fmt.Appendf(nil, `{"n":%d,"mark":%q,"text":"%s"}`, n, mark, strings.Repeat("x", 80_000))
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

func TestEachNodeUploadsWhatItLeads(t *testing.T) {
	t.Parallel()
	withTiered(t, 3, false, func(v *tiered) {
		const partitions = 6
		t, ctx := v.t, v.t.Context()
		_, err := v.own.CreateStream(ctx, "s")
		check(t, err)
		_, err = v.own.CreateTopic(ctx, loadStream, client.TopicSpec{Name: "t", Partitions: partitions, Options: []galgo.Header{
			client.TopicOption(galgo.OptionLocalRetention, galgo.StringValue("1s")),
		}})
		check(t, err)
		sealAfter(t, v.kafka(), "s.t", time.Second)
		for p := range uint32(partitions) {
			_, err := v.own.SendMessages(ctx, loadStream, loadTopic, galgo.ToPartition(p), messagesOf(1))
			check(t, err)
		}
		v.awaitSizes("t", "all is cold", func(s client.TierSizes) bool { return s.Cold > 0 && s.Local == 0 })
		status, err := v.own.Admin().Backups(ctx)
		check(t, err)
		if len(status.Requests) != len(v.nodes) || slices.ContainsFunc(status.Requests, func(r client.StoreRequests) bool { return r.Puts == 0 || r.Failed > 0 }) {
			t.Errorf("the requests to the store are %+v, want uploads of each node", status.Requests)
		}
	})
}
