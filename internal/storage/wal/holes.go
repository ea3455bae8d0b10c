package wal

import (
	"fmt"
	"slices"

	"galgo/internal/storage/cipher"
	"galgo/internal/vsr"
)

// A hole is a prepare that was durable, whose header can be read and whose body is damaged. With
// Options.Mend it stays in the log: Header returns it, Read fails with ErrDamaged, and Mend fills it.

// Hole says where Open has found one. Its op may have been released or truncated since it was written.
type Hole struct {
	File     string
	Group    vsr.GroupID
	Op       vsr.Op
	Identity vsr.Identity
}

// passHole takes the fault of a body, and returns nil if reading goes on behind it.
func (s *scanner) passHole(f *file, r *record, fault error) error {
	if fault == nil || !(Position{f.sequence, r.at}).Less(s.durable) {
		return fault
	}
	if h := (Hole{f.name, r.group, r.header.Op, r.header.Identity}); len(s.holes) == 0 || s.holes[len(s.holes)-1] != h {
		s.holes = append(s.holes, h) // the first record of a file is read twice
	}
	return nil
}

// passSealedHole is passHole for a sealed payload that does not match its checksum.
func (s *scanner) passSealedHole(f *file, r *record, payload []byte, fault error) error {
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

// peekHeader reads the header of a sealed prepare without its body. The identity verifies it.
func peekHeader(v *cipher.Vault, payload []byte) (vsr.Header, bool) {
	if v == nil {
		return vsr.Header{}, false
	}
	b, err := v.Peek(payload[sealedHead:sealedPrefix])
	if err != nil {
		return vsr.Header{}, false
	}
	h, err := vsr.DecodeHeader(b)
	return h, err == nil
}

// Repair writes the body of a prepare over the damaged one, and syncs it. It belongs to the writer. The error
// is ErrNotFound if the log does not have that prepare, and ErrPoisoned after a failed sync. After any other
// the hole is still there.
func (l *Log) Repair(p *vsr.Prepare) error {
	l.syncing.Lock() // the error of a sync is reported once, to whoever comes first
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
		return fmt.Errorf("wal: mend group %d op %d: %w", p.Group, p.Op, err)
	}
	if err := f.f.Sync(); err != nil {
		return l.poison(err)
	}
	return nil
}

// storedBody returns what the record of p had behind its head.
func (l *Log) storedBody(f *file, at location, p *vsr.Prepare) (patch, error) {
	r, b, err := readFrame(f, at, min(at.size, sealedPrefix))
	if err != nil {
		return patch{}, err
	}
	if r.kind != KindPrepare {
		return patch{}, fmt.Errorf("%w: a record of kind %v has no body", errPayload, r.kind)
	}
	if !r.sealed {
		return patch{r.at + r.headBytes(), p.Body}, p.CheckBody(p.Body)
	}
	payload := slices.Concat(p.AppendHeader(b[frameSize:frameSize+sealedHead+cipher.HeadSize]), p.Body, make([]byte, cipher.TagSize))
	if err := l.o.Vault.Reencrypt(payload[sealedHead:], cipher.KindRecord, uint64(r.kind), uint64(r.group)); err != nil {
		return patch{}, err
	}
	return patch{r.at + r.headBytes(), payload[sealedPrefix:]}, checkSealed(payload)
}
