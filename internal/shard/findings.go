package shard

import (
	"slices"

	"galgo/internal/vsr"
)

// DamageKind says what was found damaged. Operators read the words, and figures have them as labels.
type DamageKind string

// Kinds of damage.
const (
	DamagedSegment    DamageKind = "segment"
	DamagedIndex      DamageKind = "index"
	DamagedLog        DamageKind = "log"
	DamagedCheckpoint DamageKind = "checkpoint" // a table, or a snapshot of the metadata
	DamagedSuperblock DamageKind = "superblock" // also FORMAT and LIFE
	DamagedState      DamageKind = "state"      // in memory: it differs from that of other replicas
)

// DamageKinds lists them all.
var DamageKinds = [...]DamageKind{DamagedSegment, DamagedIndex, DamagedLog, DamagedCheckpoint, DamagedSuperblock, DamagedState}

// Finding is one damaged thing. Kind, Group and File tell it from others.
type Finding struct {
	Kind   DamageKind
	Group  vsr.GroupID // 0: the metadata, or a file that groups share
	File   string      // "" if it is in none
	Detail string      // what is wrong, or how it was mended
}

func (f Finding) same(o Finding) bool {
	return f.Kind == o.Kind && f.Group == o.Group && f.File == o.File
}

func (f Finding) tell(note func(string, ...any), msg string) {
	note(msg, "kind", string(f.Kind), "group", f.Group, "file", f.File, "detail", f.Detail)
}

// Bounds of the lists of Findings.
const (
	waitingMax = 1024
	latelyMax  = 16
)

// Findings is the damage that a shard has met since the start. The zero value has none.
type Findings struct {
	Waiting []Finding                // not mended yet, oldest first
	Lately  []Finding                // the last that were mended, oldest first
	Mended  [len(DamageKinds)]uint64 // how many, in the order of DamageKinds
}

// damaged notes that something waits to be mended. The log is told unless it knows.
func (s *Findings) damaged(note func(string, ...any), f Finding) {
	switch i := slices.IndexFunc(s.Waiting, f.same); {
	case i >= 0 && s.Waiting[i] == f:
		return
	case i >= 0:
		s.Waiting[i] = f
	case len(s.Waiting) < waitingMax:
		s.Waiting = append(s.Waiting, f)
	}
	f.tell(note, "damage found")
}

// mended notes that something is whole again, whether or not it has waited.
func (s *Findings) mended(note func(string, ...any), f Finding) {
	s.forget(f.same)
	s.Lately = append(s.Lately[max(0, len(s.Lately)+1-latelyMax):], f)
	s.Mended[slices.Index(DamageKinds[:], f.Kind)]++
	f.tell(note, "damage mended")
}

// forget drops what waits no longer, as it was deleted.
func (s *Findings) forget(gone func(Finding) bool) { s.Waiting = slices.DeleteFunc(s.Waiting, gone) }

// clone returns a copy for another goroutine.
func (s *Findings) clone() Findings {
	return Findings{slices.Clone(s.Waiting), slices.Clone(s.Lately), s.Mended}
}
