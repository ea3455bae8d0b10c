package partition

import (
	"errors"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/storage/cipher/ciphertest"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/testutil/testenv"
)

// Open refuses a checkpoint that does not fit the settings, before it changes any file.
func TestRefusals(t *testing.T) {
	for name, tc := range map[string]struct {
		want   error
		says   string
		change func(cfg *Config, c *Checkpoint)
	}{
		"checkpoint of another group":       {ErrForeign, "group 8", func(cfg *Config, _ *Checkpoint) { cfg.Group, cfg.Dir = 8, testDir }},
		"checkpoint of another incarnation": {ErrForeign, "incarnation 12", func(cfg *Config, _ *Checkpoint) { cfg.Incarnation = 12 }},
		"fewer producers allowed": {nil, "must not shrink", func(cfg *Config, c *Checkpoint) {
			c.producers, cfg.Producers = make([]producerState, 2), 1
		}},
		"fewer numbers allowed": {nil, "must not shrink", func(cfg *Config, c *Checkpoint) {
			c.producers, cfg.ProducerRing = []producerState{{ring: make([]sent, 3)}}, 2
		}},
		"fewer consumers allowed": {nil, "must not shrink", func(cfg *Config, c *Checkpoint) {
			c.consumers, cfg.Consumers = append(c.consumers, storedOffset{2, 9, 1, 0, 0}), 1
		}},
	} {
		r, d := checkpointedRig(t)
		c, logFrom := r.recovered()
		tc.change(&r.cfg, c)
		before := d.Clone()
		_, err := Open(r.cfg, c, logFrom)
		if err == nil || tc.want != nil && !errors.Is(err, tc.want) || !strings.Contains(err.Error(), tc.says) {
			t.Errorf("%s: %v, want %v with %q", name, err, tc.want, tc.says)
		}
		if diff := memdisk.Diff(before, d); diff != "" {
			t.Errorf("%s: the refusal changed the disk: %s", name, diff)
		}
	}
}

// TestEncryptedSegments repeats the tests that touch segment files with encryption.
func TestEncryptedSegments(t *testing.T) {
	testenv.Long(t)
	testVault = ciphertest.Ring(1).Vault([16]byte{9})
	t.Cleanup(func() { testVault = nil })
	for name, test := range map[string]func(*testing.T){
		"crash at every call": TestCrashAtEveryCall, "crash during recovery": TestCrashDuringRecovery, "faults": TestFaultsOfTheDisk,
		"remove": TestRemoveAtEveryCall, "refusals": TestRefusals, "polls": TestPollsEveryStart, "histories": TestRandomHistories,
		"purge": TestPurgeRestartsAtOffsetZero, "aborted block": TestPollOfABlockThatBeginsAtAnAbortedOffset,
	} {
		t.Run(name, test)
	}
}

// A checkpoint is the state at its beginning: operations applied while its segments are
// synced, or before the shard takes it, are not in it.
//
// It fails without any of these:
//   - segments that the checkpoint itself writes are synced
//   - the directory is synced if that write has made a log or an index
//   - a log that exists, or that the checkpoint names, is opened, not made
func TestCheckpointIsOfItsBeginning(t *testing.T) {
	d := newDisk()
	r := newRig(t, smallConfig(d))
	r.send(3, 100)
	op := r.m.Op()
	j := r.m.BeginCheckpoint()
	r.send(2, 100)
	r.store(galgo.ConsumerSingle, 1, 4, false)
	err := j.Run()
	r.send(1, 100)
	r.m.SyncDone(j, err)
	r.must(err)
	r.send(1, 100)
	c := j.Checkpoint()
	if c.Op != op || c.Next != 3 || len(c.consumers) != 0 || c.Segments[0].Last != 2 {
		t.Errorf("checkpoint at op %d of %d messages and %d consumers, want op %d, 3 and none", c.Op, c.Next, len(c.consumers), op)
	}
	r.checkpoint, r.freed = c.Append(nil), c.Op
	r.must(r.reopen(d.PowerLoss(nil)))
	mustEqual(t, "after a power loss", r, r.twin())
}

func TestCheckpointAboveAppliedOpPanics(t *testing.T) {
	r := newRig(t, smallConfig(newDisk()))
	r.send(1, 8)
	defer func() {
		if recover() == nil {
			t.Error("a checkpoint above the last applied operation was settled")
		}
	}()
	r.m.CheckpointDurable(r.m.Op() + 1)
}
