//go:build linux

package test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// A single node cannot repair a batch. The other partitions are still backed up, and no restore hides what is missing.
func TestACorruptBatchCostsOnlyItsPartition(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const messages, sound = 20, 5
	store, address := directoryStore(t), freeAddress(t)
	s := newServer(t, store.onRequest("GALGO_KAFKA_ADDRESS="+address, "GALGO_KAFKA_ANONYMOUS_USER=iggy")...)
	k, err := kgo.NewClient(kgo.SeedBrokers(address))
	check(t, err)
	defer k.Close()
	admin := kadm.NewClient(k)
	s.start()
	c := s.dial()
	stream, topic := createTopic(t, c, 2)
	for i := range uint32(2 * messages) {
		_, err := c.SendMessages(t.Context(), stream, topic, galgo.ToPartition(i%2), []galgo.Message{{Payload: testenv.Noise(10_000)}})
		check(t, err)
	}
	var commit kadm.Offsets
	commit.AddOffset("s.t", 0, messages, -1)
	check(t, admin.CommitAllOffsets(t.Context(), "g", commit))
	s.stop()
	flipByte(t, filepath.Join(s.dir, "groups/00000000000000000001/00000000000000000000.log"), sound*10_000+5000)
	s.start()
	c = s.dial()

	b := awaitBackup(t, c, requestBackup(t, c), false)
	status, err := c.Admin().Backups(t.Context())
	check(t, err)
	if !b.Partial || status.AgeSeconds != nil || !strings.Contains(status.Failure.Reason, `partition 0 of topic "s.t"`) {
		t.Fatalf("the backup is %+v, and the failure %+v", b, status.Failure)
	}
	if out, status := run(t, nil, "backup", "verify", "--read", store.url); status != 1 || !strings.Contains(out, "partial") {
		t.Errorf("verify ends with %d: %s", status, out)
	}
	req := client.RestoreRequest{Stream: "s", Topic: "t", AsTopic: "again"}
	if _, err := c.Admin().StartRestore(t.Context(), req); err == nil || !strings.Contains(err.Error(), "--allow-partial") {
		t.Fatalf("got %v, want a refusal that names the flag", err)
	}
	req.AllowPartial = true
	_, err = c.Admin().StartRestore(t.Context(), req)
	check(t, err)
	awaitRestore(t, c)
	for partition, want := range []int{sound, messages} {
		if got := count(t, c, stream, galgo.NamedID("again"), uint32(partition)); got != want {
			t.Errorf("partition %d has %d messages, want %d", partition, got, want)
		}
	}
	commits, err := admin.FetchOffsets(t.Context(), "g")
	if o, _ := commits.Lookup("s.again", 0); err != nil || o.At != sound {
		t.Errorf("the commit is at %d, and the partition ends at %d: %v", o.At, sound, err)
	}

	check(t, c.DeleteTopic(t.Context(), stream, topic))
	if b := awaitBackup(t, c, requestBackup(t, c), false); b.Partial {
		t.Errorf("without the corrupt topic the backup is %+v", b)
	}
}

// Backups recover from a store that has corrupted a pack.
func TestBackupsRecoverFromTheirStore(t *testing.T) {
	t.Parallel()
	store := directoryStore(t)
	objects := func(kind string) []string {
		names, _ := filepath.Glob(filepath.Join(strings.TrimPrefix(store.url, "file://"), "*", kind, "0*"))
		return names
	}
	s := newServer(t, store.onRequest()...)
	s.start()
	c := s.dial()
	stream, topic := createTopic(t, c, 1)
	_, err := c.SendMessages(t.Context(), stream, topic, galgo.ToPartition(0), []galgo.Message{{Payload: make([]byte, 1000)}})
	check(t, err)
	awaitBackup(t, c, requestBackup(t, c), false)
	flipByte(t, objects("packs")[0], 500)
	awaitBackup(t, c, requestBackup(t, c), false)
	if out, status := run(t, nil, "backup", "verify", "--read", store.url); status != 0 {
		t.Fatalf("the second backup depends on the corrupt pack: %s", out)
	}
}

// Many small extents are uploaded again as one. That must not give up a batch which only the store still has.
func TestABackupKeepsABatchThatTheDiskHasCorrupted(t *testing.T) {
	t.Parallel()
	store := directoryStore(t)
	s := newServer(t, store.onRequest()...)
	s.start()
	c := s.dial()
	stream, topic := createTopic(t, c, 1)
	for i := range 18 {
		if i == 2 {
			s.stop()
			flipByte(t, filepath.Join(s.dir, "groups/00000000000000000001/00000000000000000000.log"), 500)
			s.start()
			c = s.dial()
		}
		_, err := c.SendMessages(t.Context(), stream, topic, galgo.ToPartition(0), []galgo.Message{{Payload: testenv.Noise(10_000)}})
		check(t, err)
		if b := awaitBackup(t, c, requestBackup(t, c), false); b.Partial {
			t.Fatalf("backup %d is partial", b.Number)
		}
	}
	if out, status := run(t, nil, "backup", "verify", "--read", store.url); status != 0 {
		t.Error(out)
	}
}
