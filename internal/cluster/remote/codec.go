package remote

import (
	"encoding/binary"
	"errors"
	"slices"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/message/compression"
	"galgo/internal/partition"
	"galgo/internal/vsr/membership"
)

// A request with peer.SubjectReads is a sequence of reads, and its
// response has a result for each, in the same order. An empty response refuses them all.

var (
	le           = binary.LittleEndian
	errMalformed = errors.New("remote: another node sent a malformed request or response")
)

const (
	// readsMax limits the reads of one request.
	readsMax = 1024

	readSize     = 80
	resultSize   = 156
	consumerSize = 22
	messagesSize = 36
	timesSize    = 36
	forecastSize = 25
)

// isAlone reports whether a read must have a request to itself, because it waits or has a long result.
func isAlone(what backend.ReadKind) bool { return what >= backend.ReadConsumers }

// appendRead encodes a read. Fields that its kind does not use are 0.
//
//	off  size  field
//	  0     1  kind           1 to 10, plus 128 for a poll that includes uncommitted messages, and from level 7 plus 64
//	                          for one that skips the remains of thinning
//	  1     1  consumer kind
//	  2     1  strategy       of a poll
//	  3     1  pass through   a bit for each codec that stays compressed
//	  4     4  key            of the consumer
//	  8     8  group
//	 16     8  op             that the replica must have applied
//	 24     8  generation     of the purge that it must have applied
//	 32     8  deleted below  with the next field, the segments that it must have dropped since
//	 40     8  deleted until
//	 48     8  value          depends on the kind
//	 56     8  from           the value of the strategy
//	 64     8  below          of a poll of the last messages
//	 72     4  count          of messages, at most
//	 76     4  bytes          of batches, at most, except for the first message
//	 80     n  change         only with kind 9: the body of an op that alters the topic
func appendRead(b []byte, r *backend.Read) []byte {
	b = le.AppendUint32(append(b, byte(r.What)|bit(r.Uncommitted, flagUncommitted)|bit(r.SkipRemains, flagSkipRemains), byte(r.Kind), byte(r.Strategy.Kind), byte(r.PassThrough)), r.Key)
	for _, n := range [...]uint64{r.Group, r.After.Op, r.After.Generation, r.After.Deleted.Below, r.After.Deleted.Until, r.Value, r.Strategy.Value, r.Below} {
		b = le.AppendUint64(b, n)
	}
	return append(le.AppendUint32(le.AppendUint32(b, r.Count), uint32(r.Bytes)), r.Change...)
}

func decodeRequest(b []byte) (reads []backend.Read, _ error) {
	change := ""
	if len(b) > readSize && backend.ReadKind(b[0]) == backend.ReadForecast {
		b, change = b[:readSize], string(b[readSize:])
	}
	if len(b) == 0 || len(b)%readSize != 0 || len(b) > readsMax*readSize {
		return nil, errMalformed
	}
	for e := range slices.Chunk(b, readSize) {
		r := backend.Read{What: backend.ReadKind(e[0] &^ (flagUncommitted | flagSkipRemains)), Change: change}
		r.Uncommitted, r.SkipRemains = e[0]&flagUncommitted != 0, e[0]&flagSkipRemains != 0
		r.Kind, r.Strategy.Kind, r.PassThrough, r.Key = galgo.ConsumerKind(e[1]), galgo.PollingKind(e[2]), compression.Codecs(e[3]), le.Uint32(e[4:])
		for i, n := range [...]*uint64{&r.Group, &r.After.Op, &r.After.Generation, &r.After.Deleted.Below, &r.After.Deleted.Until, &r.Value, &r.Strategy.Value, &r.Below} {
			*n = le.Uint64(e[8+8*i:])
		}
		r.Count, r.Bytes = le.Uint32(e[72:]), int(min(le.Uint32(e[76:]), pollBytesMax+1))
		if r.What < backend.ReadStats || r.What > backend.ReadTimes || isAlone(r.What) && len(b) > readSize || r.Bytes > pollBytesMax ||
			r.What.IsPoll() && r.Bytes == 0 {
			return nil, errMalformed
		}
		reads = append(reads, r)
	}
	return reads, nil
}

const (
	flagPrimary = 1 << iota
	flagImported
	flagRanges
	flagLosses
	flagTier
	flagShrinkage

	flagSkipRemains = 1 << 6
	flagUncommitted = 1 << 7
)

// The lengths of the fields that flagTier and flagShrinkage announce.
const (
	tierSize      = 40
	shrinkageSize = 8
)

// counters lists the numbers of a result that are plain fields of the statistics, in their order on the wire.
func counters(s *partition.Snapshot) [16]*uint64 {
	return [...]*uint64{
		&s.Applied, &s.Generation, &s.FirstOffset, &s.EndOffset, &s.SizeBytes, &s.Messages, &s.Segments, &s.Arrived, &s.CleanedBelow, &s.CleanedAt, &s.Offsets, &s.Held,
		&s.Beyond.Aborted, &s.Beyond.Unstable, &s.OldestOpen, &s.AbortedBefore,
	}
}

// appendResult encodes a result. The batches of a poll are the chunks, and not r.Messages.Batches.
//
//	off  size  field
//	  0     1  outcome   0 absent, 1 behind, 2 served
//	  1     1  flags     1: the replica has heard the primary recently; 2: an import has filled the partition;
//	                     4: it has ranges of open or aborted transactions; 8: it has had a gap;
//	                     16: it has sealed segments; 32, from level 7: it has batches that a node has compressed
//	  2     1  primary   its node id
//	  3     1  reserved  0
//	  4     4  view
//	  8   128  counters  16 statistics, u64 each
//	136     8  purged    the generation that the last purge of any messages has ended
//	144     8  end       of that generation; 0 if the replica knows of no such purge
//	152     4  length    of the body, which follows
//	156    40  losses    only with flag 8, and counted in the length: the end of the gap before the last, the start and end of the last,
//	                     the end of thinning, and its last time
//	       40  tier      only with flag 16, and counted in the length: the bytes that are uploaded, cold, and sealed but not uploaded;
//	                     the offsets after the last uploaded and the last cold segment
//	        8  shrinkage only with flag 32, and counted in the length
//
// Only a served read has a body. Its content depends on the kind:
//
//	kind 2  the offset u64. If none is stored: nothing, or from level 7 a byte 1 and what purges have taken from the consumer, u64
//	kind 3  below u64, until u64
//	kind 5  for each: kind u8, key u32, offset u64, held bytes u64, abandoned u8
//	kind 6  code u32, messages u32, selected u32, first u64, last u64, earliest u64, then the batches;
//	        code 58 means that the node is loading the first message from the object store
//	kind 8  nothing; only release 0.5.0 asks for it
//	kind 9  the messages that limits would delete u64, those that compaction would u64, the displaced ones u64, at most u8
//	kind 10 code u32, as in kind 6; from u64, to u64, passed i64, scanned u64
func appendResult(b []byte, what backend.ReadKind, r *backend.ReadResult, chunks [][]byte) []byte {
	s := &r.Stats
	sealed := s.UploadedBytes|s.BacklogBytes != 0
	b = append(b, byte(r.Outcome), bit(s.Primary.Known, flagPrimary)|bit(s.Imported, flagImported)|bit(s.Ranges > 0, flagRanges)|bit(s.Losses.Any(), flagLosses)|bit(sealed, flagTier)|bit(s.Shrinkage > 0, flagShrinkage), byte(s.Primary.Node), 0)
	b = le.AppendUint32(b, s.Primary.View)
	for _, n := range counters(s) {
		b = le.AppendUint64(b, *n)
	}
	var purged partition.PurgedLog
	if s.Purged != nil {
		purged = *s.Purged
	}
	b = le.AppendUint32(le.AppendUint64(le.AppendUint64(b, purged.Generation), purged.End), 0)
	body := len(b)
	if s.Losses.Any() {
		b = s.Losses.Append(b)
	}
	if sealed {
		b = le.AppendUint64(le.AppendUint64(le.AppendUint64(b, s.UploadedBytes), s.ColdBytes), s.BacklogBytes)
		b = le.AppendUint64(le.AppendUint64(b, s.UploadedEnd), s.ColdEnd)
	}
	if s.Shrinkage > 0 {
		b = le.AppendUint64(b, s.Shrinkage)
	}
	if r.Outcome == backend.ReadServed {
		b = appendBody(b, what, r, chunks)
	}
	le.PutUint32(b[body-4:], uint32(len(b)-body))
	return b
}

func bit(set bool, value byte) byte {
	if set {
		return value
	}
	return 0
}

func appendBody(b []byte, what backend.ReadKind, r *backend.ReadResult, chunks [][]byte) []byte {
	switch m := &r.Messages; {
	case what == backend.ReadOffset && r.Found:
		b = le.AppendUint64(b, r.Stored)
	case what == backend.ReadOffset && r.Missed.Known:
		b = le.AppendUint64(append(b, 1), r.Missed.Count)
	case what == backend.ReadOldest:
		b = le.AppendUint64(le.AppendUint64(b, r.Oldest.Below), r.Oldest.Until)
	case what == backend.ReadConsumers:
		for _, c := range r.Consumers {
			b = le.AppendUint32(append(b, byte(c.Kind)), c.Key)
			b = append(le.AppendUint64(le.AppendUint64(b, c.Offset), c.Held), bit(c.Abandoned, 1))
		}
	case what == backend.ReadForecast:
		f := &r.Forecast
		b = append(le.AppendUint64(le.AppendUint64(le.AppendUint64(b, f.Limited), f.Compacted), f.Displaced), bit(f.AtMost, 1))
	case what == backend.ReadTimes:
		b = le.AppendUint64(le.AppendUint64(le.AppendUint64(appendPollCode(b, r), m.Times.From), m.Times.To), uint64(m.Times.Passed))
		b = le.AppendUint64(b, m.Times.Scanned)
	case what == backend.ReadMessages:
		b = le.AppendUint32(le.AppendUint32(appendPollCode(b, r), m.Count), m.Selected)
		b = le.AppendUint64(le.AppendUint64(le.AppendUint64(b, m.First), m.Last), m.Earliest)
		for _, chunk := range chunks {
			b = append(b, chunk...)
		}
	}
	return b
}

// cutResult decodes the first result of a response, and returns the rest. The batches of a poll share the memory of b.
func cutResult(b []byte, what backend.ReadKind) (r backend.ReadResult, rest []byte, _ error) {
	if len(b) < resultSize || b[0] > byte(backend.ReadServed) || b[1]&^(flagPrimary|flagImported|flagRanges|flagLosses|flagTier|flagShrinkage) != 0 || b[2] >= membership.NodesMax || b[3] != 0 {
		return r, nil, errMalformed
	}
	s := &r.Stats
	r.Outcome, s.Imported = backend.ReadOutcome(b[0]), b[1]&flagImported != 0
	s.Primary = partition.Primary{View: le.Uint32(b[4:]), Node: membership.NodeID(b[2]), Known: b[1]&flagPrimary != 0}
	for i, n := range counters(s) {
		*n = le.Uint64(b[8+8*i:])
	}
	s.Ranges = uint64(bit(b[1]&flagRanges != 0, 1))
	s.CurrentOffset = max(s.EndOffset, 1) - 1
	if purged := (partition.PurgedLog{Generation: le.Uint64(b[136:]), End: le.Uint64(b[144:])}); purged != (partition.PurgedLog{}) {
		s.Purged = &purged
	}
	length, rest := uint64(le.Uint32(b[152:])), b[resultSize:]
	if b[1]&flagLosses != 0 {
		if min(length, uint64(len(rest))) < partition.LossesSize || !partition.ReadLosses(rest).Any() {
			return backend.ReadResult{}, nil, errMalformed
		}
		s.Losses, length, rest = partition.ReadLosses(rest), length-partition.LossesSize, rest[partition.LossesSize:]
	}
	if b[1]&flagTier != 0 {
		if min(length, uint64(len(rest))) < tierSize || le.Uint64(rest)|le.Uint64(rest[16:]) == 0 {
			return backend.ReadResult{}, nil, errMalformed
		}
		s.UploadedBytes, s.ColdBytes, s.BacklogBytes = le.Uint64(rest), le.Uint64(rest[8:]), le.Uint64(rest[16:])
		s.UploadedEnd, s.ColdEnd = le.Uint64(rest[24:]), le.Uint64(rest[32:])
		length, rest = length-tierSize, rest[tierSize:]
	}
	if b[1]&flagShrinkage != 0 {
		if min(length, uint64(len(rest))) < shrinkageSize || le.Uint64(rest) == 0 {
			return backend.ReadResult{}, nil, errMalformed
		}
		s.Shrinkage, length, rest = le.Uint64(rest), length-shrinkageSize, rest[shrinkageSize:]
	}
	if length > uint64(len(rest)) || !decodeBody(rest[:length:length], what, &r) {
		return backend.ReadResult{}, nil, errMalformed
	}
	return r, rest[length:], nil
}

func decodeBody(b []byte, what backend.ReadKind, r *backend.ReadResult) (ok bool) {
	switch {
	case r.Outcome != backend.ReadServed:
	case what == backend.ReadOffset && len(b) == 8:
		r.Stored, r.Found = le.Uint64(b), true
		return true
	case what == backend.ReadOffset && len(b) == 9:
		r.Missed = partition.Missed{Known: true, Count: le.Uint64(b[1:])}
		return b[0] == 1
	case what == backend.ReadOldest:
		if len(b) == 16 {
			r.Oldest = partition.Bound{Below: le.Uint64(b), Until: le.Uint64(b[8:])}
		}
		return len(b) == 16
	case what == backend.ReadConsumers:
		for ; len(b) >= consumerSize && b[consumerSize-1] <= 1; b = b[consumerSize:] {
			r.Consumers = append(r.Consumers, partition.Consumer{
				Kind: galgo.ConsumerKind(b[0]), Key: le.Uint32(b[1:]), Offset: le.Uint64(b[5:]), Held: le.Uint64(b[13:]), Abandoned: b[21] == 1,
			})
		}
	case what == backend.ReadForecast:
		if len(b) != forecastSize || b[24] > 1 {
			return false
		}
		r.Forecast = partition.Forecast{Limited: le.Uint64(b), Compacted: le.Uint64(b[8:]), Displaced: le.Uint64(b[16:]), AtMost: b[24] == 1}
		return true
	case what == backend.ReadTimes:
		if len(b) != timesSize {
			return false
		}
		r.Messages.Times = partition.TimeRange{From: le.Uint64(b[4:]), To: le.Uint64(b[12:]), Passed: int64(le.Uint64(b[20:])), Scanned: le.Uint64(b[28:])}
		decodePollCode(b, r)
		return r.Messages.Times.From <= r.Messages.Times.To
	case what == backend.ReadMessages:
		if len(b) < messagesSize {
			return false
		}
		r.Messages = partition.Received{
			Count: le.Uint32(b[4:]), Selected: le.Uint32(b[8:]), First: le.Uint64(b[12:]), Last: le.Uint64(b[20:]), Earliest: le.Uint64(b[28:]), Batches: b[messagesSize:],
		}
		decodePollCode(b, r)
		return (r.Messages.Count == 0) == (len(b) == messagesSize)
	}
	return len(b) == 0
}

func appendPollCode(b []byte, r *backend.ReadResult) []byte {
	if r.Messages.Pending {
		return le.AppendUint32(b, uint32(galgo.CodeTransientNotAccepted))
	}
	return le.AppendUint32(b, uint32(r.Code))
}

func decodePollCode(b []byte, r *backend.ReadResult) {
	r.Code = galgo.Code(le.Uint32(b))
	if r.Code == galgo.CodeTransientNotAccepted {
		r.Code, r.Messages.Pending = galgo.CodeOK, true
	}
}
