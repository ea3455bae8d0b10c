package data

import (
	"bytes"
	"encoding/hex"
	"errors"
	"reflect"
	"strings"
	"testing"

	"galgo/internal/shard/datadir"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/snapshot"
	"galgo/internal/vsr"
)

func row(id vsr.GroupID, op vsr.Op, blob string) tableRow {
	p := vsr.Prepare{Header: vsr.Header{Group: id, Incarnation: 5, Op: op}}
	p.Finalize()
	return tableRow{id: id, incarnation: 5, groupCheckpoint: groupCheckpoint{head: p.Header, blob: []byte(blob)}}
}

func TestTableRoundTrip(t *testing.T) {
	rows := []tableRow{row(1, 7, "one"), row(3, 1, ""), row(1<<40, 9, "big")}
	b := appendTable(nil, rows)
	got, err := decodeTable(b)
	if err != nil {
		t.Fatal(err)
	}
	if len(got) != len(rows) || got[2].id != 1<<40 || string(got[0].blob) != "one" || got[1].head != rows[1].head {
		t.Errorf("decoded %+v", got)
	}
	if again := appendTable(nil, got); !bytes.Equal(again, b) {
		t.Error("decoded and encoded again, the table has other bytes")
	}
}

// A table is refused unless its rows are complete, in order, each with a valid header of its
// own group, and nothing follows the last one.
func TestTableRefusals(t *testing.T) {
	good := appendTable(nil, []tableRow{row(1, 7, "one"), row(3, 1, "three")})
	for n := range good {
		if _, err := decodeTable(good[:n]); !errors.Is(err, snapshot.ErrMalformed) {
			t.Fatalf("%d of %d bytes: %v", n, len(good), err)
		}
	}
	disordered := appendTable(nil, []tableRow{row(3, 1, ""), row(1, 1, "")})
	twice := appendTable(nil, []tableRow{row(3, 1, ""), row(3, 1, "")})
	foreign := appendTable(nil, []tableRow{row(3, 1, "")})
	foreign[4] = 9
	flipped := appendTable(nil, []tableRow{row(3, 1, "")})
	flipped[4+16+130] ^= 1 // in the header of the row
	for name, b := range map[string][]byte{
		"header with a flipped bit": flipped, "bytes behind": append(bytes.Clone(good), 0), "out of order": disordered, "a group twice": twice, "header of another group": foreign,
	} {
		if _, err := decodeTable(b); !errors.Is(err, snapshot.ErrMalformed) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := decodeTable(flipped); !errors.Is(err, vsr.ErrHeaderChecksum) {
		t.Errorf("header with a flipped bit: %v, want %v", err, vsr.ErrHeaderChecksum)
	}
}

// Golden bytes of the record that names a table; a record of another length is refused.
func TestPairingGolden(t *testing.T) {
	p := pairing{number: 3, sum: snapshot.Sum{1, 2, 3}}
	const want = "0300000000000000" + "01020300000000000000000000000000"
	if got := hex.EncodeToString(p.append(nil)); got != want {
		t.Errorf("encodes to %s, want %s", got, want)
	}
	for _, n := range []int{0, pairingSize - 1, pairingSize + 1} {
		if _, err := decodePairing(make([]byte, n)); err == nil {
			t.Errorf("a pairing of %d bytes decodes", n)
		}
	}
}

func FuzzDecodeTable(f *testing.F) {
	f.Add(appendTable(nil, []tableRow{row(1, 7, "one"), row(3, 1, "three")}))
	f.Add([]byte{255, 255, 255, 255})
	f.Fuzz(func(t *testing.T, b []byte) {
		rows, err := decodeTable(b)
		if err == nil && !bytes.Equal(appendTable(nil, rows), b) {
			t.Fatalf("accepted %x, encodes to %x", b, appendTable(nil, rows))
		}
	})
}

// The table counts that the log names, not a newer one whose checkpoint was cut short before
// that. The next table gets a number that no table has, also after a restart.
func TestTableThatWasNotPaired(t *testing.T) {
	disk := memdisk.New(memdisk.Options{})
	d, exec := newData(t, disk, nil)
	d.Create(spec(1))
	stored(t, d, exec, 1, 70<<10)
	if err := checkpointed(t, d, exec); err != nil {
		t.Fatal(err)
	}
	first := d.groups.byID[1].synced
	stored(t, d, exec, 1, 70<<10)
	if err := checkpointed(t, d, exec); err != nil {
		t.Fatal(err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	// What the first checkpoint said, under a number that is newer than both.
	if _, err := tablesOf(*d.cfg).write(3, []tableRow{{id: 1, incarnation: 0, groupCheckpoint: first}}); err != nil {
		t.Fatal(err)
	}
	again, exec := reopened(t, disk.PowerLoss(nil), spec(1))
	wantMessages(t, again, 1, 2)
	if again.ckpt.number != 2 {
		t.Errorf("goes on from table %d, the log names 2", again.ckpt.number)
	}
	stored(t, again, exec, 1, 10)
	if err := checkpointed(t, again, exec); err != nil || again.ckpt.number != 3 {
		t.Errorf("the next table has number %d, %v", again.ckpt.number, err)
	}
}

// tableStore.read accepts only the table of this cluster and shard with the checksum that the log
// names. For any other or a missing one, the error names the file.
func TestTableMustBeTheOneNamed(t *testing.T) {
	disk := memdisk.New(memdisk.Options{})
	d, _ := newData(t, disk, nil)
	sum, err := tablesOf(*d.cfg).write(7, []tableRow{row(1, 7, "one")})
	if err != nil {
		t.Fatal(err)
	}
	if rows, err := tablesOf(*d.cfg).read(pairing{7, sum}); err != nil || len(rows) != 1 {
		t.Fatalf("%d rows, %v", len(rows), err)
	}
	other := sum
	other[0] ^= 1
	foreignCluster, foreignShard := *d.cfg, *d.cfg
	foreignCluster.Cluster[0] ^= 1
	foreignShard.Shard = 1
	if err := disk.MkdirAll("shards/1/checkpoint"); err != nil {
		t.Fatal(err)
	}
	disk.Put(tablesOf(foreignShard).Name(7), disk.Bytes(tablesOf(*d.cfg).Name(7)))
	for name, c := range map[string]struct {
		cfg  Config
		p    pairing
		want error
	}{
		"no such file":     {*d.cfg, pairing{8, sum}, datadir.ErrCheckpointLost},
		"another checksum": {*d.cfg, pairing{7, other}, datadir.ErrCheckpointLost},
		"another cluster":  {foreignCluster, pairing{7, sum}, snapshot.ErrForeign},
		"another shard":    {foreignShard, pairing{7, sum}, snapshot.ErrForeign},
	} {
		if _, err := tablesOf(c.cfg).read(c.p); !errors.Is(err, c.want) || !strings.Contains(err.Error(), ".ckpt") {
			t.Errorf("%s: %v, want %v with the file", name, err, c.want)
		}
	}
}

func TestLargeRowsAreNotCopied(t *testing.T) {
	var rows []tableRow
	for i, size := range []int{ownPieceFrom, 10, ownPieceFrom + 1, ownPieceFrom} {
		rows = append(rows, row(vsr.GroupID(i+1), 1, strings.Repeat("x", size)))
		rows[i].memberID = uint64(i % 3)
	}
	pieces := tablePieces(rows)
	got, err := decodeTable(bytes.Join(pieces, nil))
	if err != nil || !reflect.DeepEqual(got, rows) || &pieces[1][0] != &rows[0].blob[0] {
		t.Errorf("%d rows come back from %d pieces, or they are copies: %v", len(got), len(pieces), err)
	}
}
