package data

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"galgo/internal/replica"
	"galgo/internal/shard/datadir"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/snapshot"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// A table is the checkpoint file of a shard. It has one section, with a row for each group that has
// ever had an op, by ascending group id.
//
//	off  size  field
//	  0     4  rows
//	row
//	  0     8  group
//	  8     8  incarnation
//	 16   192  header       of the op that the checkpoint covers
//	208     4  length       n; the highest bit is set if the member id or the epoch is not 0, and the rest follows
//	212     n  checkpoint   of the partition, see partition.Checkpoint
//	        8  member id    of the replica; for a peer, the XXH3 of the membership, or 0
//	        2  length       m
//	        m  membership   at that op; see vsr.Membership.Append
const (
	sectionTable = 4
	rowHead      = 212
	rowExtended  = 1 << 31
	rowExtension = 10
)

type tableRow struct {
	id          vsr.GroupID
	incarnation uint64
	memberID    uint64
	groupCheckpoint
	leftOut segment.LeftOut // only in a peerCheckpoint
}

// sizeOfRows leaves out the memberships, which few rows have.
func sizeOfRows(rows []tableRow) (size int) {
	for i := range rows {
		size += rowHead + len(rows[i].blob)
	}
	return size
}

// ownPieceFrom is the size in bytes from which the checkpoint of a row is not copied for a write.
const ownPieceFrom = 16 << 10

// tablePieces encodes a table. The pieces share the memory of its large rows.
func tablePieces(rows []tableRow) (pieces [][]byte) {
	le, copied := binary.LittleEndian, sizeOfRows(rows)
	for i := range rows {
		if n := len(rows[i].blob); n >= ownPieceFrom {
			copied -= n
		}
	}
	b := le.AppendUint32(make([]byte, 0, 4+copied), uint32(len(rows))) // Growing row by row would leave five times the table as garbage.
	for i := range rows {
		r := &rows[i]
		length, extended := uint32(len(r.blob)), r.memberID != 0 || r.membership != nil
		if extended {
			length |= rowExtended
		}
		b = le.AppendUint64(le.AppendUint64(b, uint64(r.id)), r.incarnation)
		b = le.AppendUint32(r.head.AppendHeader(b), length)
		if len(r.blob) >= ownPieceFrom {
			pieces, b = append(pieces, slices.Clip(b), r.blob), b[len(b):]
		} else {
			b = append(b, r.blob...)
		}
		if extended {
			membership := r.membership.Append(nil)
			b = append(le.AppendUint16(le.AppendUint64(b, r.memberID), uint16(len(membership))), membership...)
		}
	}
	return append(pieces, b)
}

func appendTable(b []byte, rows []tableRow) []byte {
	for _, piece := range tablePieces(rows) {
		b = append(b, piece...)
	}
	return b
}

func decodeTable(b []byte) ([]tableRow, error) {
	rows, rest, err := cutTable(b)
	if len(rest) > 0 {
		return nil, fmt.Errorf("%w: row %d: bytes after the last row", snapshot.ErrMalformed, len(rows))
	}
	return rows, err
}

// cutTable also returns the bytes after the table.
func cutTable(b []byte) ([]tableRow, []byte, error) {
	bad := func(i uint32, what string) error {
		return fmt.Errorf("%w: row %d: %s", snapshot.ErrMalformed, i, what)
	}
	le := binary.LittleEndian
	if len(b) < 4 {
		return nil, nil, bad(0, "no count")
	}
	count := le.Uint32(b)
	b = b[4:]
	var rows []tableRow
	for i := range count {
		if len(b) < rowHead {
			return nil, nil, bad(i, "cut short")
		}
		r := tableRow{id: vsr.GroupID(le.Uint64(b)), incarnation: le.Uint64(b[8:])}
		head, err := vsr.DecodeHeader(b[16:])
		if err != nil {
			return nil, nil, fmt.Errorf("%w: row %d: %w", snapshot.ErrMalformed, i, err)
		}
		n, extended := le.Uint32(b[208:])&^rowExtended, le.Uint32(b[208:])&rowExtended != 0
		switch {
		case uint64(n) > uint64(len(b)-rowHead):
			return nil, nil, bad(i, "checkpoint truncated")
		case head.Group != r.id || head.Incarnation != r.incarnation:
			return nil, nil, bad(i, "header of another group")
		case i > 0 && r.id <= rows[i-1].id:
			return nil, nil, bad(i, "out of order")
		}
		r.head, r.blob = head, b[rowHead:rowHead+int(n)]
		if b = b[rowHead+int(n):]; extended {
			if b, err = r.decodeExtension(b); err != nil {
				return nil, nil, bad(i, err.Error())
			}
		}
		rows = append(rows, r)
	}
	return rows, b, nil
}

// decodeExtension decodes what follows the checkpoint in a row, and returns the rest of b.
func (r *tableRow) decodeExtension(b []byte) (rest []byte, err error) {
	le := binary.LittleEndian
	if len(b) < rowExtension || int(le.Uint16(b[8:])) > len(b)-rowExtension {
		return nil, errors.New("membership truncated")
	}
	end := rowExtension + int(le.Uint16(b[8:]))
	r.memberID = le.Uint64(b)
	r.membership, err = vsr.DecodeMembership(b[rowExtension:end])
	if err == nil && (r.membership == nil && r.memberID == 0 || r.membership != nil && r.membership.Op > r.head.Op) {
		err = errors.New("its membership is empty, or later than its op")
	}
	return b[end:], err
}

// pairing is the WAL record that names the current table.
//
//	off  size  field
//	  0     8  number
//	  8    16  checksum of the file
type pairing struct {
	number uint64
	sum    snapshot.Sum
}

const pairingSize = 24

func (p pairing) append(b []byte) []byte {
	return append(binary.LittleEndian.AppendUint64(b, p.number), p.sum[:]...)
}

func decodePairing(b []byte) (pairing, error) {
	if len(b) != pairingSize {
		return pairing{}, fmt.Errorf("the write-ahead log record that names the checkpoint has %d bytes, want %d", len(b), pairingSize)
	}
	p := pairing{number: binary.LittleEndian.Uint64(b)}
	copy(p.sum[:], b[8:])
	return p, nil
}

// tableStore holds the checkpoint tables of one shard.
type tableStore struct {
	*snapshot.Store
	cluster [16]byte
	shard   uint32
}

func tablesOf(cfg Config) tableStore {
	store := snapshot.NewStore(datadir.WithCopies(cfg.Disk, cfg.InCluster()), layout.ShardCheckpoints(cfg.Shard), snapshot.ExtPartition, cfg.Vault)
	return tableStore{store, cfg.Cluster, cfg.Shard}
}

func (t tableStore) write(number uint64, rows []tableRow) (snapshot.Sum, error) {
	// Use the time of the newest op instead of the clock, so that the same input gives the same
	// file.
	h := snapshot.Header{Cluster: t.cluster, Group: uint64(t.shard), Op: number}
	for i := range rows {
		h.CreatedAt = max(h.CreatedAt, rows[i].head.Timestamp)
	}
	section := snapshot.Section{Kind: sectionTable, Version: sectionVersion, Data: tablePieces(rows)}
	return t.Write(number, h, []snapshot.Section{section})
}

// read reads the table that a pairing names, and checks that it is that table.
func (t tableStore) read(p pairing) ([]tableRow, error) {
	name := t.Name(p.number)
	s, err := t.Read(p.number)
	if errors.Is(err, disk.ErrNotExist) {
		return nil, fmt.Errorf("%w: %s does not exist; restore it from a backup, or rebuild this replica from its peers", datadir.ErrCheckpointLost, name)
	}
	if err != nil {
		return nil, err
	}
	if err := s.CheckOwner(t.cluster, uint64(t.shard)); err != nil {
		return nil, err
	}
	if s.Sum != p.sum {
		return nil, fmt.Errorf("%w: %s has checksum %v, but the write-ahead log names %v; restore the file from a backup, or rebuild this replica from its peers", datadir.ErrCheckpointLost, name, s.Sum, p.sum)
	}
	b, err := s.Section(sectionTable, sectionVersion)
	if err != nil {
		return nil, err
	}
	rows, err := decodeTable(b)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return rows, nil
}

const sectionVersion = 1

// readPaired reads the table that the WAL names, and returns its number and its rows. The number is 0 if the WAL names
// no table.
func (t tableStore) readPaired(recovered *wal.Recovered) (uint64, map[vsr.GroupID]tableRow, error) {
	record := replica.RecoveredGroup(recovered, pairingGroup).State
	if record == nil {
		return 0, nil, nil
	}
	p, err := decodePairing(record)
	if err != nil {
		return 0, nil, err
	}
	rows, err := t.read(p)
	if err != nil {
		return 0, nil, err
	}
	byGroup := make(map[vsr.GroupID]tableRow, len(rows))
	for _, r := range rows {
		byGroup[r.id] = r
	}
	return p.number, byGroup, nil
}
