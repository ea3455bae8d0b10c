package replica

import (
	"bytes"
	"encoding/hex"
	"errors"
	"io"
	"math/rand/v2"
	"testing"

	"galgo/internal/storage/cipher/ciphertest"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
)

func anOffer(content []byte) vsr.Offer {
	o := vsr.Offer{Op: 9, Identity: vsr.Identity{1, 2}, Timestamp: 1000, Size: uint64(len(content))}
	o.Sum, _ = Checksum(bytes.NewReader(content), o.Size)
	return o
}

// Golden bytes: a later version may finish what this one has begun to stage.
func TestOfferGolden(t *testing.T) {
	o := vsr.Offer{Op: 9, Identity: vsr.Identity{1, 2}, Timestamp: 1000, Sum: [16]byte{3, 4}, Size: 5}
	const want = "47504f4646455231" + "0900000000000000" + "01020000000000000000000000000000" + "e803000000000000" +
		"03040000000000000000000000000000" + "0500000000000000" + "b57c6d8033db43f6"
	b := appendOffer(nil, o)
	if got := hex.EncodeToString(b); got != want {
		t.Errorf("encodes to %s, want %s", got, want)
	}
	if got, ok := decodeOffer(b); !ok || got != o {
		t.Errorf("decodes to %+v, %v", got, ok)
	}
}

func TestOfferRefusals(t *testing.T) {
	good := appendOffer(nil, anOffer([]byte("content")))
	for n := range len(good) {
		if _, ok := decodeOffer(good[:n]); ok {
			t.Errorf("%d of %d bytes decode", n, len(good))
		}
		for bit := range 8 {
			bad := bytes.Clone(good)
			bad[n] ^= 1 << bit
			if _, ok := decodeOffer(bad); ok {
				t.Errorf("byte %d with bit %d flipped decodes", n, bit)
			}
		}
	}
	if _, ok := decodeOffer(append(good, 0)); ok {
		t.Error("a byte more decodes")
	}
}

func FuzzDecodeOffer(f *testing.F) {
	f.Add(appendOffer(nil, anOffer([]byte("content"))))
	f.Fuzz(func(t *testing.T, b []byte) {
		o, ok := decodeOffer(b)
		if ok && !bytes.Equal(appendOffer(nil, o), b) {
			t.Fatalf("accepted %x, encodes to %x", b, appendOffer(nil, o))
		}
	})
}

// Staged bytes serve the next attempt at the same offer, and no other.
func TestStagingResumes(t *testing.T) {
	content := []byte("0123456789")
	o := anOffer(content)
	place := NewStaging(memdisk.New(memdisk.Options{}), "transfer", 3, testVault)
	begin := func(o vsr.Offer, want uint64) {
		t.Helper()
		if stored, err := place.Begin(o); err != nil || stored != want {
			t.Fatalf("%d bytes are there, %v, want %d", stored, err, want)
		}
	}
	begin(o, 0)
	if err := place.Write(o, 0, content[:4]); err != nil {
		t.Fatal(err)
	}
	begin(o, 4)
	if err := place.Finish(o); !errors.Is(err, ErrStaged) {
		t.Errorf("a part is taken for the whole: %v", err)
	}
	if err := errors.Join(place.Write(o, 4, content[4:]), place.Finish(o)); err != nil {
		t.Fatal(err)
	}
	if got, ok, err := place.Finished(); got != o || !ok || err != nil {
		t.Errorf("sealed is %+v, %v, %v", got, ok, err)
	}
	begin(o, 10)
	other := o
	other.Op++
	begin(other, 0)
	if _, ok, err := place.Finished(); ok || err != nil {
		t.Errorf("an offer without bytes is sealed: %v", err)
	}
}

// Staged files that are not what was offered are never taken for a checkpoint.
func TestStagingCorruption(t *testing.T) {
	content := []byte("0123456789")
	o := anOffer(content)
	for name, damage := range map[string]func(d *memdisk.Disk, place Staging){
		"part with a flipped bit":  func(d *memdisk.Disk, p Staging) { d.FlipBit(p.DataFile(), 5, 0) },
		"part cut short":           func(d *memdisk.Disk, p Staging) { d.Put(p.DataFile(), content[:9]) },
		"part too long":            func(d *memdisk.Disk, p Staging) { d.Put(p.DataFile(), append(bytes.Clone(content), 'x')) },
		"no part":                  func(d *memdisk.Disk, p Staging) { _ = d.Remove(p.DataFile()) },
		"offer with a flipped bit": func(d *memdisk.Disk, p Staging) { d.FlipBit(p.OfferFile(), 12, 3) },
		"offer cut short":          func(d *memdisk.Disk, p Staging) { d.Put(p.OfferFile(), appendOffer(nil, o)[:71]) },
		"offer too long":           func(d *memdisk.Disk, p Staging) { d.Put(p.OfferFile(), append(appendOffer(nil, o), 0)) },
		"offer of a larger size": func(d *memdisk.Disk, p Staging) {
			huge := o
			huge.Size = 1 << 63
			d.Put(p.OfferFile(), appendOffer(nil, huge))
		},
		"no offer": func(d *memdisk.Disk, p Staging) { _ = d.Remove(p.OfferFile()) },
	} {
		t.Run(name, func(t *testing.T) {
			d := memdisk.New(memdisk.Options{})
			place := stage(t, d, 3, o, content)
			damage(d, place)
			if _, ok, err := place.Finished(); ok || err != nil {
				t.Errorf("sealed: %v, %v", ok, err)
			}
			stored, err := place.Begin(o)
			if err != nil {
				t.Fatal(err)
			}
			if err := place.Write(o, stored, content[stored:]); err != nil {
				t.Fatal(err)
			}
			if err := place.Finish(o); err != nil && !errors.Is(err, ErrStaged) {
				t.Error(err)
			}
		})
	}
}

// The sync of the staging directory fails once. Bytes that are finished all the same survive
// a power loss.
func TestStagingWhoseNameIsInDoubt(t *testing.T) {
	for at := 1; at <= 3; at++ {
		disk := memdisk.New(memdisk.Options{})
		content := []byte("a checkpoint")
		o := anOffer(content)
		place := NewStaging(disk, "transfer", 3, testVault)
		disk.Inject(memdisk.Fault{Class: memdisk.SyncFailure, Ops: memdisk.OpSyncDir, Match: memdisk.Named("transfer"), At: at})
		for range 4 { // the transfer tries again
			if _, err := place.Begin(o); err == nil {
				break
			}
		}
		if err := place.Write(o, 0, content); err != nil {
			t.Fatal(err)
		}
		if err := place.Finish(o); err != nil {
			continue // the checkpoint would be requested again
		}
		after := NewStaging(disk.PowerLoss(nil), "transfer", 3, testVault)
		if _, ok, err := after.Finished(); !ok || err != nil {
			t.Errorf("sync %d of the directory: it was sealed, and is gone: %v, %v", at, ok, err)
		}
	}
}

// The sync of the staged bytes fails. A later process takes them for finished only if they
// survive a power loss.
func TestStagingWhoseBytesAreInDoubt(t *testing.T) {
	for _, how := range []string{"start", "transfer"} {
		disk := memdisk.New(memdisk.Options{})
		content := []byte("a checkpoint")
		o := anOffer(content)
		place := NewStaging(disk, "transfer", 3, testVault)
		if _, err := place.Begin(o); err != nil {
			t.Fatal(err)
		}
		if err := place.Write(o, 0, content); err != nil {
			t.Fatal(err)
		}
		disk.Inject(memdisk.Fault{Class: memdisk.SyncFailure, KeepCache: true, Match: memdisk.Named(place.DataFile())})
		if err := place.Finish(o); err == nil {
			t.Fatal("no fault")
		}
		place.disk = disk.Kill() // before it is discarded
		if how == "transfer" {
			stored, err := place.Begin(o)
			if err != nil {
				t.Fatal(err)
			}
			if err := place.Write(o, stored, content[stored:]); err != nil {
				t.Fatal(err)
			}
		}
		if _, ok, err := place.Finished(); !ok || err != nil {
			continue // the checkpoint would be requested again
		}
		place.disk = place.disk.(*memdisk.Disk).PowerLoss(nil)
		if _, ok, err := place.Finished(); !ok || err != nil {
			t.Errorf("%s: it was sealed, and is gone: %v, %v", how, ok, err)
		}
	}
}

// bigOffer has two full chunks and a shorter one.
func bigOffer() (vsr.Offer, []byte) {
	content := make([]byte, 2*ChunkSize+100)
	for i := range content {
		content[i] = byte(i % 251)
	}
	return anOffer(content), content
}

// On an encrypted disk, a transfer resumes after the last whole chunk, and the data reads back as
// it was received.
func TestEncryptedStagingResumes(t *testing.T) {
	encrypted(t)
	d := memdisk.New(memdisk.Options{})
	place := NewStaging(d, "transfer", 3, testVault)
	o, content := bigOffer()
	begin := func(want uint64) {
		t.Helper()
		if stored, err := place.Begin(o); err != nil || stored != want {
			t.Fatalf("%d bytes are there, %v, want %d", stored, err, want)
		}
	}
	write := func(from int) {
		t.Helper()
		chunk := content[from:min(from+ChunkSize, len(content))]
		if err := place.Write(o, uint64(from), chunk); err != nil {
			t.Fatal(err)
		}
	}
	begin(0)
	write(0)
	begin(ChunkSize)
	whole := d.Bytes(place.DataFile())
	d.Put(place.DataFile(), whole[:len(whole)-1]) // a write that was cut
	begin(0)
	write(0)
	write(ChunkSize)
	begin(2 * ChunkSize)
	if err := place.Finish(o); !errors.Is(err, ErrStaged) {
		t.Errorf("a part is taken for the whole: %v", err)
	}
	write(2 * ChunkSize)
	if err := place.Finish(o); err != nil {
		t.Fatal(err)
	}
	begin(o.Size)
	if got, ok, err := place.Finished(); got != o || !ok || err != nil {
		t.Errorf("sealed is %+v, %v, %v", got, ok, err)
	}
	if got, err := place.Bytes(o); err != nil || !bytes.Equal(got, content) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	for name, b := range d.Files() {
		for _, secret := range [][]byte{content[:32], o.Identity[:8], o.Sum[:8]} {
			if bytes.Contains(b, secret) {
				t.Errorf("%s holds %x", name, secret)
			}
		}
	}
	rng := rand.New(rand.NewPCG(4, 4))
	r := place.Open(o)
	defer r.Close()
	for range 30 {
		off := rng.IntN(len(content))
		b := make([]byte, rng.IntN(len(content)-off)+1)
		if n, err := r.ReadAt(b, int64(off)); err != nil && !errors.Is(err, io.EOF) || !bytes.Equal(b[:n], content[off:off+n]) {
			t.Fatalf("%d bytes at %d: %v", n, off, err)
		}
	}
}

// Encrypted chunks have a fixed size, so a partial chunk is requested again instead of being
// written.
func TestEncryptedStagingTakesWholeChunks(t *testing.T) {
	encrypted(t)
	o, content := bigOffer()
	place, clear := NewStaging(nil, "transfer", 3, testVault), NewStaging(nil, "transfer", 3, nil)
	for _, c := range []struct {
		off, n uint64
		fits   bool
	}{
		{0, ChunkSize, true}, {ChunkSize, ChunkSize, true}, {2 * ChunkSize, 100, true},
		{0, 100, false}, {ChunkSize, ChunkSize - 1, false}, {100, ChunkSize, false}, {2 * ChunkSize, 99, false}, {2*ChunkSize + 50, 50, false},
	} {
		if got := place.fits(o, c.off, content[c.off:c.off+c.n]); got != c.fits {
			t.Errorf("%d bytes at %d: %v", c.n, c.off, got)
		}
		if !clear.fits(o, c.off, content[c.off:c.off+c.n]) {
			t.Errorf("%d bytes at %d, in the clear, are not taken", c.n, c.off)
		}
	}
}

// Corrupt or swapped chunks are never accepted as a checkpoint, and do not prevent a start.
func TestEncryptedStagingCorruption(t *testing.T) {
	encrypted(t)
	o, content := bigOffer()
	swap := func(b []byte) {
		first := bytes.Clone(b[:encryptedChunkSize])
		copy(b, b[encryptedChunkSize:2*encryptedChunkSize])
		copy(b[encryptedChunkSize:], first)
	}
	for name, change := range map[string]func(d *memdisk.Disk, p *Staging){
		"key of a piece":      func(d *memdisk.Disk, p *Staging) { d.FlipBit(p.DataFile(), encryptedChunkSize+3, 0) },
		"text of a piece":     func(d *memdisk.Disk, p *Staging) { d.FlipBit(p.DataFile(), 500, 0) },
		"zeros":               func(d *memdisk.Disk, p *Staging) { d.Put(p.DataFile(), make([]byte, len(d.Bytes(p.DataFile())))) },
		"pieces swapped":      func(d *memdisk.Disk, p *Staging) { b := d.Bytes(p.DataFile()); swap(b); d.Put(p.DataFile(), b) },
		"key of the offer":    func(d *memdisk.Disk, p *Staging) { d.FlipBit(p.OfferFile(), 3, 0) },
		"text of the offer":   func(d *memdisk.Disk, p *Staging) { d.FlipBit(p.OfferFile(), 40, 0) },
		"offer in the clear":  func(d *memdisk.Disk, p *Staging) { d.Put(p.OfferFile(), appendOffer(nil, o)) },
		"of another group":    func(d *memdisk.Disk, p *Staging) { p.group++ },
		"under a key of past": func(d *memdisk.Disk, p *Staging) { p.vault = ciphertest.Ring(2).Vault([16]byte{9}) },
		"no key":              func(d *memdisk.Disk, p *Staging) { p.vault = nil },
	} {
		d := memdisk.New(memdisk.Options{})
		place := stage(t, d, 3, o, content)
		change(d, &place)
		if _, ok, err := place.Finished(); ok || err != nil {
			t.Errorf("%s: sealed: %v, %v", name, ok, err)
		}
		if stored, err := place.Begin(o); err != nil || stored > o.Size {
			t.Errorf("%s: begin: %d, %v", name, stored, err)
		}
	}
}
