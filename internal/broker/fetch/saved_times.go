package fetch

import (
	"cmp"
	"encoding/binary"
	"errors"
	"slices"
	"sort"

	"github.com/zeebo/xxh3"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
)

// The node keeps the TimeIndex in a file, so that a start does not cost another scan. The file has the magic "galgotm1",
// an entry for each block, and the XXH3-64 of both. The entries of a log are in order.
//
//	off  size  field
//	  0     8  group
//	  8     8  generation  of the last purge
//	 16     8  flags       bit 0 LogAppendTime, bit 1 read_uncommitted
//	 24    16  from, to    Kafka's offsets
//	 40    16  newest      offset, and timestamp in ms
//	 56     8  stamp       the server's timestamp of the batch that ends the block, µs
const (
	savedTimesMagic = "galgotm1"
	savedBlockSize  = 64
	// SavedTimesMax limits what Save writes, in bytes.
	SavedTimesMax = len(savedTimesMagic) + blocksMax*savedBlockSize + 8
)

type savedBlock struct {
	log indexedLog
	block
}

func encodeTimes(all []savedBlock) []byte {
	b := []byte(savedTimesMagic)
	for _, e := range all {
		var flags uint64
		if e.log.appendTime {
			flags |= 1
		}
		if e.log.uncommitted {
			flags |= 2
		}
		for _, field := range [...]uint64{e.log.group, e.log.generation, flags, e.from, e.to, uint64(e.newest.offset), uint64(e.newest.time), e.stamp} {
			b = binary.LittleEndian.AppendUint64(b, field)
		}
	}
	return binary.LittleEndian.AppendUint64(b, xxh3.Hash(b))
}

var errSavedTimes = errors.New("the file is corrupt, or of another release")

func decodeTimes(b []byte) (all []savedBlock, _ error) {
	start, end := len(savedTimesMagic), len(b)-8
	if end < start || (end-start)%savedBlockSize != 0 || string(b[:start]) != savedTimesMagic || binary.LittleEndian.Uint64(b[end:]) != xxh3.Hash(b[:end]) {
		return nil, errSavedTimes
	}
	for e := range slices.Chunk(b[start:end], savedBlockSize) {
		at := func(off int) uint64 { return binary.LittleEndian.Uint64(e[off:]) }
		if at(16) > 3 || at(24) >= at(32) {
			return nil, errSavedTimes
		}
		all = append(all, savedBlock{indexedLog{at(0), at(8), at(16)&1 != 0, at(16)&2 != 0, 0}, block{at(24), at(32), timedOffset{int64(at(40)), int64(at(48))}, at(56)}})
	}
	return all, nil
}

// Load takes what Save has written in an earlier process. It must precede the first search.
func (x *TimeIndex) Load(b []byte) error {
	all, err := decodeTimes(b)
	x.mu.Lock()
	defer x.mu.Unlock()
	x.loaded = map[indexedLog][]block{}
	for _, e := range all {
		x.loaded[e.log] = append(x.loaded[e.log], e.block)
	}
	return err
}

// Save writes what searches by time have scanned in the logs that still exist, unless they have added nothing since
// the last successful write. Calls must not overlap.
func (x *TimeIndex) Save(exists func(group, generation uint64) bool, write func([]byte) error) error {
	b, added := x.encodeUnsaved(exists)
	if b == nil {
		return nil
	}
	if err := write(b); err != nil {
		return err
	}
	x.saved = added
	return nil
}

func (x *TimeIndex) encodeUnsaved(exists func(group, generation uint64) bool) (_ []byte, added uint64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.added == x.saved {
		return nil, 0
	}
	var all []savedBlock
	for _, logs := range []map[indexedLog][]block{x.logs, x.loaded} {
		for l, blocks := range logs {
			if exists(l.group, l.generation) {
				for _, b := range blocks {
					all = append(all, savedBlock{l, b})
				}
			}
		}
	}
	return encodeTimes(all[:min(len(all), blocksMax)]), x.added
}

// confirmLoaded indexes the blocks of an earlier process that still describe the log. A crash or a recovery may have given
// their offsets to other records since. No two batches have the same server timestamp, so a block that still ends with
// its stamp confirms all before it.
func (s *timeSearch) confirmLoaded(x *TimeIndex, l indexedLog, first uint64) (code galgo.Code) {
	x.mu.Lock()
	all := x.loaded[l]
	x.mu.Unlock()
	all = all[sort.Search(len(all), func(i int) bool { return all[i].to > first }):]
	confirmed := sort.Search(len(all), func(i int) bool {
		stamp, failure := s.stampOf(all[i])
		code = cmp.Or(code, failure)
		return stamp == 0 || stamp != all[i].stamp
	})
	if code == galgo.CodeTransientNotAccepted {
		return code
	}
	x.mu.Lock()
	delete(x.loaded, l)
	x.mu.Unlock()
	for _, b := range all[:confirmed] {
		x.add(l, b)
	}
	return galgo.CodeOK
}

// stampOf reads the server's timestamp at the end of a block. It is 0 if the log ends earlier.
func (s *timeSearch) stampOf(b block) (stamp uint64, code galgo.Code) {
	log := *s.log
	log.PassThrough = compression.All
	_, code = s.fetcher.ReadLog(s.ctx, &log, galgo.FromOffset(b.to-1), 1, 0, func(m *Messages) { stamp = batch.Batch(m.Chunks[0]).BaseTimestamp() })
	return stamp, code
}
