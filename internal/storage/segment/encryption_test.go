package segment

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/zeebo/xxh3"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/cipher/ciphertest"
	"galgo/internal/storage/disk/memdisk"
)

// encrypted makes all rigs of the test encrypt their segments.
func encrypted(t testing.TB) {
	testVault = ciphertest.Ring(1).Vault([16]byte{9})
	t.Cleanup(func() { testVault = nil })
}

// decrypted decrypts the content of a log if r encrypts. It returns that of other files as it is.
func decrypted(t tb, r *rig, name string, content []byte) []byte {
	n, _ := ParseName(path.Base(name))
	if r.cfg.Vault == nil || n.Index {
		return content
	}
	w := walker{
		seg: newSegment(&r.st.cfg, n.Generation, n.Base, n.Edition), file: bytes.NewReader(content), partition: testPartition, end: uint64(len(content)), next: n.Base,
		encryptor: r.cfg.encryptor(n.Generation), readSize: windowMin, buffer: func(n int) []byte { return make([]byte, n) },
	}
	var out []byte
	for {
		b, _, err := w.record()
		if b != nil && err == nil {
			b, err = w.decrypt(b)
		}
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if b == nil {
			return out
		}
		out = append(out, b...)
	}
}

// TestEncryptedSegments runs the tests of this package that touch segments with encryption.
func TestEncryptedSegments(t *testing.T) {
	encrypted(t)
	for name, test := range map[string]func(*testing.T){
		"garbage": TestGarbageBehindTheFilesIsCut, "torn": TestTornWriteBehindTheRecoveryPoint,
		"index": TestIndexIsRebuiltWhateverIsWrongWithIt, "flipped bits": TestFlippedBitsAreNeverServed, "wrong place": TestMisdirectedWritesAreDetected,
		"refusals": TestRefusals, "without log": TestOpenWithoutLog,
		"bytes of a reply": TestReplyKeepsToItsBytes, "plans": TestPlansOutliveWhatHappens, "write under way": TestReadWhileTheWriteIsUnderWay,
		"tiny batches": TestManyTinyBatchesInOneWrite, "readers": TestReadersBesideTheLoop, "few entries": TestSearchReadsFewEntries,
		"whole records": TestWholeRecordsAreServedAsStored, "length": TestLengthOfARecordIsBounded,
	} {
		t.Run(name, test)
	}
}

// savedRig has a checkpoint with all messages on disk, and keeps no written batch in memory.
func savedRig(t testing.TB) (*rig, *memdisk.Disk) {
	t.Helper()
	d := newDisk()
	cfg := smallConfig(d)
	cfg.TailBytes = -1
	r := newRig(t, cfg)
	for i := range 40 {
		r.send(1+i%3, 200)
	}
	r.must(r.save())
	return r, d
}

// TestEncryptedBatchGolden pins the format of an encrypted batch. It is as long as the batch.
func TestEncryptedBatchGolden(t *testing.T) {
	const golden = "03000000000000000900000000000000870000000000000000401e18240a06003801000000000000" + "SUM" + "01000000" + "7365616c" + "5a04d7392599e0b1"
	v := ciphertest.Ring(1).Vault([16]byte{9})
	s := &encryptor{vault: v, group: testGroup, generation: 2}
	batch := makeBatch(t, 5, 1, 8)
	stampRecord(batch, testPartition, 9, 135)
	b := s.append(make([]byte, 0, len(batch)+cipher.TagSize), batch)
	sum := hex.EncodeToString(binary.LittleEndian.AppendUint64(nil, encryptedSum(b)))
	if got := hex.EncodeToString(b[:64]); len(b) != len(batch) || got != strings.Replace(golden, "SUM", sum, 1) {
		t.Errorf("a batch of %d bytes is sealed as %d:\n%s", len(batch), len(b), got)
	}
	const whole = "7e16d0b67a512404da3443a62ad10d64"
	if got := hex.EncodeToString(checksumBytes(b)); got != whole {
		t.Errorf("the format changed: %s", got)
	}
	if err := checkEncrypted(b); err != nil {
		t.Error(err)
	}
	if err := s.decrypt(b); err != nil || !bytes.Equal(b, batch) {
		t.Errorf("opened: %v", err)
	}
}

func checksumBytes(b []byte) []byte {
	sum := xxh3.Hash128(b).Bytes()
	return sum[:]
}

// If any bit of an encrypted batch is flipped, its checksum is wrong. If the checksum is made right
// again, the batch does not decrypt. Neither does it decrypt for another group, generation or node.
func TestEncryptedBatchRefusesEveryFlippedBit(t *testing.T) {
	s := &encryptor{vault: ciphertest.Ring(1).Vault([16]byte{9}), group: testGroup, generation: 2}
	batch := makeBatch(t, 5, 2, 8)
	stampRecord(batch, testPartition, 9, 135)
	good := s.append(make([]byte, 0, len(batch)+cipher.TagSize), batch)
	for bit := range 8 * len(good) {
		b := append(make([]byte, 0, len(good)+cipher.TagSize), good...)
		b[bit/8] ^= 1 << (bit % 8)
		if checkEncrypted(b) == nil {
			t.Fatalf("bit %d: the checksum holds", bit)
		}
		if at := bit / 8; at >= batchChecksum && at < batchCount {
			continue
		}
		binary.LittleEndian.PutUint64(b[batchChecksum:], encryptedSum(b))
		if checkEncrypted(b) == nil && s.decrypt(b) == nil {
			t.Fatalf("bit %d: it opens", bit)
		}
	}
	for name, other := range map[string]*encryptor{
		"group": {s.vault, testGroup + 1, 2}, "generation": {s.vault, testGroup, 3}, "node": {ciphertest.Ring(1).Vault([16]byte{8}), testGroup, 2},
	} {
		if err := other.decrypt(append(make([]byte, 0, len(good)+cipher.TagSize), good...)); !errors.Is(err, cipher.ErrDecrypt) {
			t.Errorf("of another %s: %v", name, err)
		}
	}
}

// No file has the payload, the headers or the id of a message, nor a checksum of them, by which
// equal messages could be recognised.
func TestEncryptedSegmentsLeakNothing(t *testing.T) {
	encrypted(t)
	d := newDisk()
	r := newRig(t, smallConfig(d))
	secrets := [][]byte{[]byte("nobody else may read"), []byte("a header of users"), bytes.Repeat([]byte{0xa7}, 16)}
	for range 30 {
		b, err := batch.Append(nil, []galgo.Message{{ID: galgo.MessageID(secrets[2]), Payload: bytes.Repeat(secrets[0], 5), UserHeaders: secrets[1], Timestamp: startTime}})
		r.must(err)
		e := r.stamp(b)
		secrets = append(secrets, b[batchChecksum:batchCount:batchCount], b[batch.HeaderSize:batch.HeaderSize+8:batch.HeaderSize+8])
		r.apply(e)
		r.must(r.write(true))
	}
	r.must(r.save())
	for name, b := range d.Files() {
		for _, s := range secrets {
			if bytes.Contains(b, s) {
				t.Errorf("%s holds %q", name, s)
			}
		}
	}
}

// A batch with a right checksum that does not decrypt is a CorruptionError that names the file and
// says what to do. A batch that was encrypted with an older key decrypts if that key is known.
func TestBatchThatCannotBeDecrypted(t *testing.T) {
	encrypted(t)
	r, d := savedRig(t)
	poll := func(v *cipher.Vault) ([]polled, error) {
		cfg := r.cfg
		cfg.Vault, cfg.Disk, cfg.Files = v, d, nil
		c, _ := r.recovered()
		m, err := open(cfg, c, r.freed, 0)
		r.must(err)
		return pollStore(m, Query{From: 20, Count: 5})
	}
	want, err := poll(testVault)
	r.must(err)
	for _, c := range []struct {
		name string
		with *cipher.Vault
		want error
		says string
	}{
		{"another key", ciphertest.Ring(2).Vault([16]byte{9}), cipher.ErrKeyUnknown, "system.encryption.older_keys"},
		{"another node", ciphertest.Ring(1).Vault([16]byte{8}), cipher.ErrDecrypt, "restore"},
		{"no key", nil, ErrCorrupt, "reserved"},
	} {
		_, err := poll(c.with)
		e, ok := errors.AsType[*CorruptionError](err)
		if !ok || !errors.Is(err, c.want) || !strings.Contains(err.Error(), c.says) || !strings.HasSuffix(e.File, logSuffix) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
	if got, err := poll(ciphertest.Ring(2, 1).Vault([16]byte{9})); err != nil || !slices.Equal(got, want) {
		t.Errorf("with the older key: %v, %v", got, err)
	}
}

// A poll decrypts only the batches that it returns, not those before them.
func TestPollDecryptsOnlyWhatItReturns(t *testing.T) {
	encrypted(t)
	r, d := savedRig(t)
	name := r.st.segments[0].logName
	b := d.Bytes(name)
	b[encryptedOverhead+40] ^= 1 // the tag of the first batch
	n := batch.Batch(b).Length()
	binary.LittleEndian.PutUint64(b[batchChecksum:], encryptedSum(b[:n]))
	d.Put(name, b)
	r.must(r.reopen(d))
	first := uint64(batch.Batch(b).MessageCount())
	if got := r.poll(first, 2); len(got) != 2 || got[0].offset != first {
		t.Errorf("behind it: %v", got)
	}
	if _, err := pollStore(r.st, Query{From: 0, Count: 2}); !errors.Is(err, cipher.ErrDecrypt) {
		t.Errorf("from it on: %v", err)
	}
}

// bytesOf returns the decrypted files of a checkpoint, back to back.
func bytesOf(t testing.TB, r *rig, d *memdisk.Disk) []byte {
	t.Helper()
	c, _ := r.recovered()
	var all []byte
	for _, f := range c.Files(r.st.cfg.Dir) {
		part := d.Bytes(f.Name)[:f.Size]
		view, err := c.Decrypted(r.cfg, f)
		if err != nil {
			t.Fatal(err)
		}
		if view != nil {
			part = make([]byte, f.Size)
			if _, err := view.ReadAt(part, 0); err != nil {
				t.Fatal(err)
			}
		}
		all = append(all, part...)
	}
	return all
}

// Decrypted, the checkpoint of a replica that encrypts is equal to that of a replica that does
// not, from whatever byte on it is read, and also if its index is corrupt. Each replica can
// restore the checkpoint of the other.
func TestCheckpointsAreEqualWithAndWithoutEncryption(t *testing.T) {
	clear, clearDisk := savedRig(t)
	encrypted(t)
	r, d := savedRig(t)
	want := bytesOf(t, clear, clearDisk)
	if got := bytesOf(t, r, d); !bytes.Equal(got, want) || !reflect.DeepEqual(r.checkpoint, clear.checkpoint) {
		t.Fatal("opened, the files are not those of a replica in the clear")
	}
	c, _ := r.recovered()
	rng := seeded(7)
	for _, f := range c.Files(r.st.cfg.Dir) {
		view, err := c.Decrypted(r.cfg, f)
		r.must(err)
		whole := clearDisk.Bytes(f.Name)
		for i := 0; view != nil && i < 50; i++ {
			if i == 40 {
				d.FlipBit(strings.TrimSuffix(f.Name, logSuffix)+indexSuffix, indexHeaderSize+10, 1)
			}
			if i == 45 { // points at no batch
				name := strings.TrimSuffix(f.Name, logSuffix) + indexSuffix
				s := r.st.segments[r.st.Find(f.log.Base)]
				wrong := indexEntry{offset: s.base, time: s.time, pos: 3}.append(nil, s.indexIdentity(r.cfg.IndexInterval).seed(), 0)
				d.Put(name, slices.Concat(d.Bytes(name)[:indexHeaderSize], wrong, d.Bytes(name)[indexHeaderSize+indexEntrySize:]))
			}
			off := rng.Int64N(f.Size)
			b := make([]byte, 1+rng.Int64N(f.Size-off))
			if n, err := view.ReadAt(b, off); err != nil || !bytes.Equal(b[:n], whole[off:off+int64(len(b))]) {
				t.Fatalf("%s: %d of %d bytes at %d: %v", f.Name, n, len(b), off, err)
			}
		}
	}
	for name, v := range map[string]*cipher.Vault{"in the clear": nil, "sealed": testVault, "sealed by another": ciphertest.Ring(2).Vault([16]byte{3})} {
		into := newDisk()
		cfg := r.cfg
		cfg.Vault, cfg.Disk, cfg.Files = v, into, nil
		_, err := stageAll(cfg, &Manifest{}, c, want)
		r.must(err)
		r.must(Install(cfg, c))
		m, err := open(cfg, c, r.freed, 0)
		r.must(err)
		all := Query{From: 0, Count: 1000}
		got, err := pollStore(m, all)
		wanted, _ := pollStore(clear.st, all)
		if err != nil || !slices.Equal(got, wanted) {
			t.Errorf("%s: %d messages of %d, %v", name, len(got), len(wanted), err)
		}
	}
}

// If power fails at any write of a restore, the checkpoint that the replica had before can
// still be read: batches that it has already are not written again.
func TestEncryptedRestoreKeepsOldCheckpoint(t *testing.T) {
	encrypted(t)
	old, _ := savedRig(t)
	oldCheckpoint := old.checkpoint
	before := old.poll(0, 1000)
	disk := old.cfg.Disk.(*memdisk.Disk).PowerLoss(nil)
	young := old.twin()
	young.sent = old.sent
	young.time = old.time
	for i := range 30 {
		young.send(1+i%2, 300)
	}
	young.must(young.save())
	src := bytesOf(t, young, young.cfg.Disk.(*memdisk.Disk))
	c, _ := young.recovered()
	for k := 1; ; k++ {
		d := disk.Clone()
		d.Inject(memdisk.Fault{Class: memdisk.ShortWrite, Keep: 700, At: k, Ops: memdisk.OpWrite})
		cfg := young.cfg
		cfg.Disk, cfg.Files = d, nil
		local, _ := old.recovered()
		_, err := stageAll(cfg, local, c, src)
		if err == nil {
			err = Install(cfg, c)
		}
		for seed := range uint64(8) {
			after := d.PowerLoss(seeded(0x9e3779b97f4a7c15 * (uint64(k)<<8 + seed + 1)))
			cfg.Disk, cfg.Files = after, nil
			from, polledFrom := oldCheckpoint, before
			if err == nil {
				from, polledFrom = young.checkpoint, young.poll(0, 1000)
			}
			m, openErr := open(cfg, from, 0, 1)
			if openErr != nil {
				t.Fatalf("call %d, %v: %v", k, err, openErr)
			}
			if got, err := pollStore(m, Query{From: 0, Count: 1000}); err != nil || !slices.Equal(got, polledFrom) {
				t.Fatalf("call %d: %d messages of %d, %v", k, len(got), len(polledFrom), err)
			}
		}
		if err == nil {
			return
		}
	}
}

// Inspect verifies an encrypted log without a key and decrypts it with one.
func TestInspectEncryptedSegment(t *testing.T) {
	encrypted(t)
	r, d := savedRig(t)
	name, key := r.st.segments[0].logName, ciphertest.Ring(1).Current()
	for what, v := range map[string]*cipher.Vault{"none": nil, "its own": testVault, "another": ciphertest.Ring(2).Vault([16]byte{9})} {
		report, err := Inspect(d, name, v, nil)
		if err != nil || report.ValidBytes != report.Size || report.Keys[key] != report.Records || report.IndexProblem != "" {
			t.Errorf("key %s: %+v, %v", what, report, err)
		}
		if another := what == "another"; errors.Is(report.Problem, cipher.ErrKeyUnknown) != another || report.Problem == nil == another {
			t.Errorf("key %s: %v", what, report.Problem)
		}
	}
	d.FlipBit(name, 400, 3)
	if report, err := Inspect(d, name, nil, nil); err != nil || !errors.Is(report.Problem, ErrCorrupt) || report.ValidBytes != 0 {
		t.Errorf("rotten: %+v, %v", report, err)
	}
}
