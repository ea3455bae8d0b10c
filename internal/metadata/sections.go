package metadata

import (
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// A snapshot of version 5 has sections between the coordinated groups and the created ops, so that a feature which a
// cluster does not use takes no space and needs no version of its own.
//
//	size  field
//	   1  count     at least 1; each, ascending by tag:
//	   1    tag
//	   n    content  as its encoder says
type section struct {
	tag    uint8
	used   func(*state) bool
	append func(*state, []byte) []byte
	decode func(*state, *stored.Reader)
}

var sections = []section{
	{1, func(s *state) bool { return s.backups.used() }, (*state).appendBackups, (*state).decodeBackups},
	{2, func(s *state) bool {
		return s.restore.last.Number > 0 || s.level >= schema.Level5 && cow.Len(s.restore.paused) > 0
	}, (*state).appendRestore, (*state).decodeRestore},
	{3, func(s *state) bool { return cow.Len(s.groups.unused) > 0 }, (*state).appendUnusedCopies, (*state).decodeUnusedCopies},
	{4, func(s *state) bool { return s.topology.HasFounders() },
		func(s *state, b []byte) []byte { return s.topology.AppendSection(b) },
		func(s *state, r *stored.Reader) { s.topology.DecodeSection(&s.catalog, s.level, s.applied, r) }},
	{5, func(s *state) bool { return s.balance.used() }, (*state).appendBalanceSection, (*state).decodeBalanceSection},
	{6, func(s *state) bool { return s.topology.HasPins() },
		func(s *state, b []byte) []byte { return s.topology.AppendPins(b) },
		func(s *state, r *stored.Reader) { s.topology.DecodePins(&s.catalog, r) }},
	{7, func(s *state) bool { return s.principals.Size(s.level) > 0 },
		func(s *state, b []byte) []byte { return s.principals.AppendSection(b) },
		func(s *state, r *stored.Reader) { s.principals.DecodeSection(r, StateMax) }},
	{8, func(s *state) bool { return s.transactions.Size() > 0 },
		func(s *state, b []byte) []byte { return s.transactions.AppendSection(b) },
		func(s *state, r *stored.Reader) { s.transactions.DecodeSection(s, r) }},
	{10, func(s *state) bool { return s.users.loginsSize() > 0 }, (*state).appendLogins, (*state).decodeLogins},
	{11, func(s *state) bool { return s.audit.used() }, (*state).appendAudit, (*state).decodeAudit},
	{13, func(s *state) bool { return cow.Len(s.restore.denials) > 0 }, (*state).appendRestoredDenials, (*state).decodeRestoredDenials},
	{14, func(s *state) bool { return cow.Len(s.consumers.owners) > 0 }, (*state).appendConsumerOwners, (*state).decodeConsumerOwners},
	{15, func(s *state) bool { return s.coordinated.quota.sharesSize > 0 }, (*state).appendGroupShares, (*state).decodeGroupShares},
	{16, func(s *state) bool { return s.configs.Len() > 0 }, (*state).appendConfigs, (*state).decodeConfigs},
	{17, func(s *state) bool { return s.registry.Size() > 0 },
		func(s *state, b []byte) []byte { return s.registry.AppendSection(b) }, (*state).decodeRegistry},
	{18, func(s *state) bool { return s.queues.Len() > 0 },
		func(s *state, b []byte) []byte { return s.queues.AppendSection(b) }, (*state).decodeQueues},
	{19, func(s *state) bool { return s.mirrors.Len() > 0 }, (*state).appendMirrors, (*state).decodeMirrors},
	{20, func(s *state) bool { return s.firstLevel > 0 }, (*state).appendFirstLevel, (*state).decodeFirstLevel},
	{21, func(s *state) bool { return s.mirrors.QueueBytes() > 0 },
		func(s *state, b []byte) []byte { return s.mirrors.AppendQueues(b) }, (*state).decodeCopiedQueues},
	{22, func(s *state) bool { return s.queues.DeletedBytes() > 0 },
		func(s *state, b []byte) []byte { return s.queues.AppendDeleted(b) }, (*state).decodeDeletedQueues},
	{23, func(s *state) bool { return s.groups.begun > 0 }, (*state).appendGroupCreators, (*state).decodeGroupCreators},
	{24, func(s *state) bool { return s.groups.starts.bytes > 0 }, (*state).appendGroupStarts, (*state).decodeGroupStarts},
}

// listSectionSize is the number of bytes that a section of Level5 adds to a snapshot, if it is one list with entries of so many bytes.
func listSectionSize(entries int) int {
	if entries == 0 {
		return 0
	}
	return 1 + 4 + entries
}

// encodeSections returns nothing if the state needs no section.
func (s *state) encodeSections() []byte {
	b := []byte{0}
	for _, section := range sections {
		if section.used(s) {
			b[0]++
			b = section.append(s, append(b, section.tag))
		}
	}
	if b[0] == 0 {
		return nil
	}
	return b
}

func (s *state) decodeSections(r *stored.Reader) {
	count, rest := r.Uint8(), sections
	if count == 0 {
		r.Fail(stored.ErrCorrupt, "a snapshot of version %d has no section", stateVersionSections)
	}
	for range count {
		tag := r.Uint8()
		for len(rest) > 0 && rest[0].tag != tag {
			rest = rest[1:]
		}
		if len(rest) == 0 {
			r.Fail(stored.ErrVersion, "section %d is unknown or out of order; start the version of galgo that wrote the snapshot", tag)
			return
		}
		rest[0].decode(s, r)
		if !rest[0].used(s) {
			r.Fail(stored.ErrCorrupt, "section %d is empty", tag)
		}
		rest = rest[1:]
	}
}
