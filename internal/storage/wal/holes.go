package wal

import (
	"fmt"
	"slices"

	"galgo/internal/storage/cipher"
	"galgo/internal/vsr"
)

// A hole is a prepare that was durable, and whose header is intact but whose body is corrupt.
// Truncating the log there would make the replica forget ops that it has acknowledged, and refusing
// to start would take down every group for one bad sector. So with Options.Repairable the op stays
// in the log: Header returns its header, Read fails with ErrDamaged, and Repair writes the body
// that a peer has supplied.

// Hole is a hole that Open has found. Its op may have been released or truncated by a later record.
type Hole struct {
	File     string
	Group    vsr.GroupID
	Op       vsr.Op
	Identity vsr.Identity
}

// passHole takes the result of checking a body. If the body is corrupt and was durable, it records
// a hole and returns nil, so that the scan continues.
func (s *scanner) passHole(f *file, r *record, fault error) error {
	if fault == nil || !(Position{f.sequence, r.at}).Less(s.durable) {
		return fault
	}
	if h := (Hole{f.name, r.group, r.header.Op, r.header.Identity}); len(s.holes) == 0 || s.holes[len(s.holes)-1] != h {
		s.holes = append(s.holes, h) // the first record of a file is read twice
	}
	return nil
}

// passEncryptedHole is passHole for an encrypted payload that does not match its checksum.
func (s *scanner) passEncryptedHole(f *file, r *record, payload []byte, fault error) error {
	if r.kind != KindPrepare {
		return fault
	}
	h, ok := peekHeader(s.vault, payload)
	if !ok || h.Group != r.group || h.Cluster != s.cluster {
		return fault
	}
	r.header = h
	return s.passHole(f, r, fault)
}

// peekHeader decrypts the header of an encrypted prepare without authenticating the body. The
// header's identity verifies it instead.
func peekHeader(v *cipher.Vault, payload []byte) (vsr.Header, bool) {
	if v == nil {
		return vsr.Header{}, false
	}
	b, err := v.Peek(payload[encryptedHead:encryptedPrefix])
	if err != nil {
		return vsr.Header{}, false
	}
	h, err := vsr.DecodeHeader(b)
	return h, err == nil
}

// Repair overwrites the corrupt body of a prepare and syncs it. Only the writer may call it. It
// returns ErrNotFound if the log does not have that prepare, and ErrPoisoned after a failed fsync.
// After any other error the hole remains.
func (l *Log) Repair(p *vsr.Prepare) error {
	l.syncing.Lock() // the kernel reports a writeback error to only one fsync, so they must not overlap
	defer l.syncing.Unlock()
	if err := l.poisoned(); err != nil {
		return err
	}
	f, e, err := l.lockOp(p.Group, p.Op, false)
	if err != nil {
		return err
	}
	defer f.readers.RUnlock()
	if e.id != p.Identity {
		return fmt.Errorf("%w: group %d op %d %v", ErrNotFound, p.Group, p.Op, p.Identity)
	}
	body, err := l.storedBody(f, e.at, p)
	if err != nil {
		return readError(f, e.at, p.Group, p.Op, err)
	}
	if err := f.f.WriteAt(body.bytes, body.at); err != nil {
		return fmt.Errorf("wal: repair group %d op %d: %w", p.Group, p.Op, err)
	}
	if err := f.f.Sync(); err != nil {
		return l.poison(err)
	}
	return nil
}

// storedBody returns the bytes that originally followed the head of p's record.
func (l *Log) storedBody(f *file, at location, p *vsr.Prepare) (patch, error) {
	r, b, err := readFrame(f, at, min(at.size, encryptedPrefix))
	if err != nil {
		return patch{}, err
	}
	if r.kind != KindPrepare {
		return patch{}, fmt.Errorf("%w: a record of kind %v has no body", errPayload, r.kind)
	}
	if !r.encrypted {
		return patch{r.at + r.headBytes(), p.Body}, p.CheckBody(p.Body)
	}
	payload := slices.Concat(p.AppendHeader(b[frameSize:frameSize+encryptedHead+cipher.HeadSize]), p.Body, make([]byte, cipher.TagSize))
	if err := l.o.Vault.Reencrypt(payload[encryptedHead:], cipher.KindRecord, uint64(r.kind), uint64(r.group)); err != nil {
		return patch{}, err
	}
	return patch{r.at + r.headBytes(), payload[encryptedPrefix:]}, checkEncrypted(payload)
}
