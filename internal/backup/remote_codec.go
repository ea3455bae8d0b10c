package backup

import (
	"galgo"
	"galgo/internal/partition"
	"galgo/internal/replica"
)

// markRequest is a release that first makes the node keep the states of partitions at the heads that it has reported. Its
// response is a holdResponse. Without heads it ends the marks of the cut instead, and the response is empty.
//
//	size  field
//	   1  kind   3
//	   8  token  of the cut; not 0
//	      heads  to the end; each: group u64, view u32, epoch u32, op u64, identity 16 bytes, members u8
type markRequest struct {
	token uint64
	heads []replica.Head
}

func (r markRequest) encode() []byte {
	return appendHeads(le.AppendUint64([]byte{kindMark}, r.token), r.heads)
}

func decodeMarkRequest(b []byte) (markRequest, error) {
	if len(b) < 9 || (len(b)-9)%headSize != 0 || b[0] != kindMark || le.Uint64(b[1:]) == 0 {
		return markRequest{}, errMalformed
	}
	return markRequest{le.Uint64(b[1:]), decodeHeads(b[9:])}, nil
}

// stateRequest asks for the states of at most groupsAtOnce partitions, and renews the marks of its cut. The response has
// a remoteState for each, or for as many as fit.
//
//	size  field
//	   1  kind    4
//	   8  token   of the cut; 0 for the current states
//	      groups  to the end; u64 each
type stateRequest struct {
	token  uint64
	groups []uint64
}

func (r stateRequest) encode() []byte {
	b := le.AppendUint64([]byte{kindState}, r.token)
	for _, group := range r.groups {
		b = le.AppendUint64(b, group)
	}
	return b
}

func decodeStateRequest(b []byte) (r stateRequest, _ error) {
	if len(b) < 9 || len(b)%8 != 1 || len(b) > 9+8*groupsAtOnce || b[0] != kindState {
		return r, errMalformed
	}
	for r.token, b = le.Uint64(b[1:]), b[9:]; len(b) > 0; b = b[8:] {
		r.groups = append(r.groups, le.Uint64(b))
	}
	return r, nil
}

const (
	stateMissing = iota
	statePending
	statePresent
	stateWithUploads // only as it is encoded
	stateThinned     // likewise
	stateShrunk      // likewise
)

// remoteState is what a backup needs of a partition.Export, without the batches.
//
//	size  field
//	   9  thinned   from level 7, only if it is not 0: a byte 4, and the offset as u64
//	   1  status    0 the node cannot give it; 1 the replica has yet to reach its mark; 2 the state follows; 3 with uploads;
//	                5, from level 7, with uploads and shrinkages
//	  32  counters  purge generation, first offset, next offset, time of the last batch: u64 each
//	   4  segments  count
//	   4  offsets   count
//	      segments  each: base, last offset, bytes, edition, removed messages: u64 each; sealed u8
//	      offsets   each: consumer kind u8, key u32, offset u64
//	      transactions  as partition.TransactionState.Append says
//	      uploads   only with status 3 or 5; for each segment: time, indexed: u64 each; entries u32; its upload, or zeros: 72 bytes
//	      shrinkages  only with status 5; u64 for each segment
type remoteState struct {
	status   uint8
	manifest partition.Manifest
	first    uint64
	offsets  []partition.ConsumerOffset

	transactions partition.TransactionState
	thinned      uint64
}

const (
	stateSize   = 40
	segmentSize = 41
	offsetSize  = 13
	uploadSize  = 20 + partition.UploadSize
)

func appendAll(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = le.AppendUint64(b, n)
	}
	return b
}

func (s *remoteState) append(b []byte) []byte {
	if s.thinned > 0 {
		b = le.AppendUint64(append(b, stateThinned), s.thinned)
	}
	b = append(b, s.status)
	if s.status != statePresent {
		return b
	}
	m := &s.manifest
	uploads := m.HasUploads()
	shrunk := uploads && (&partition.Manifest{Segments: m.Segments}).HasShrinkage() // A restore counts it again in the batches that it reads.
	switch {
	case shrunk:
		b[len(b)-1] = stateShrunk
	case uploads:
		b[len(b)-1] = stateWithUploads
	}
	b = appendAll(b, m.Generation, s.first, m.Next, m.Time)
	b = le.AppendUint32(le.AppendUint32(b, uint32(len(m.Segments))), uint32(len(s.offsets)))
	for _, e := range m.Segments {
		b = append(appendAll(b, e.Base, e.Last, e.Size, e.Edition, e.Removed), 0)
		if e.Sealed {
			b[len(b)-1] = 1
		}
	}
	for _, o := range s.offsets {
		b = le.AppendUint64(le.AppendUint32(append(b, byte(o.Kind)), o.Key), o.Offset)
	}
	b = s.transactions.Append(b)
	for i := 0; uploads && i < len(m.Segments); i++ {
		e := &m.Segments[i]
		b = e.Upload.Append(le.AppendUint32(appendAll(b, e.Time, e.Indexed), e.Entries))
	}
	for i := 0; shrunk && i < len(m.Segments); i++ {
		b = le.AppendUint64(b, m.Segments[i].Shrinkage)
	}
	return b
}

func decodeStates(b []byte) (all []remoteState, _ error) {
	for len(b) > 0 {
		var s remoteState
		if b[0] == stateThinned && len(b) > 9 && le.Uint64(b[1:]) > 0 {
			s.thinned, b = le.Uint64(b[1:]), b[9:]
		}
		s.status, b = b[0], b[1:]
		ok := s.status < statePresent
		shrunk := s.status == stateShrunk
		uploads := shrunk || s.status == stateWithUploads
		if uploads || s.status == statePresent {
			s.status = statePresent
			b, ok = s.cut(b)
		}
		if ok && uploads {
			b, ok = s.cutUploads(b)
		}
		if ok && shrunk {
			b, ok = s.cutShrinkages(b)
		}
		if !ok || len(all) == groupsAtOnce || s.thinned > s.manifest.Next {
			return nil, errMalformed
		}
		all = append(all, s)
	}
	return all, nil
}

// cut decodes what follows the status, and returns the rest.
func (s *remoteState) cut(b []byte) (rest []byte, ok bool) {
	if len(b) < stateSize {
		return nil, false
	}
	n := func(i int) uint64 { return le.Uint64(b[8*i:]) }
	s.manifest, s.first = partition.Manifest{Generation: n(0), Next: n(2), Time: n(3)}, n(1)
	segments, offsets := uint64(le.Uint32(b[32:])), uint64(le.Uint32(b[36:]))
	b = b[stateSize:]
	if segments*segmentSize+offsets*offsetSize > uint64(len(b)) {
		return nil, false
	}
	for range segments {
		if b[segmentSize-1] > 1 {
			return nil, false
		}
		s.manifest.Segments = append(s.manifest.Segments, partition.SegmentInfo{Base: n(0), Last: n(1), Size: n(2), Edition: n(3), Removed: n(4), Sealed: b[segmentSize-1] == 1})
		b = b[segmentSize:]
	}
	for range offsets {
		s.offsets = append(s.offsets, partition.ConsumerOffset{Kind: galgo.ConsumerKind(b[0]), Key: le.Uint32(b[1:]), Offset: le.Uint64(b[5:])})
		b = b[offsetSize:]
	}
	s.transactions, rest, ok = partition.CutTransactionState(b, s.manifest.Next)
	return rest, ok
}

func (s *remoteState) cutUploads(b []byte) (rest []byte, ok bool) {
	if len(b) < uploadSize*len(s.manifest.Segments) {
		return nil, false
	}
	for i := range s.manifest.Segments {
		e := &s.manifest.Segments[i]
		u, err := partition.DecodeUpload(b[20:uploadSize])
		if err != nil {
			return nil, false
		}
		e.Time, e.Indexed, e.Entries, e.Upload, b = le.Uint64(b), le.Uint64(b[8:]), le.Uint32(b[16:]), u, b[uploadSize:]
	}
	return b, s.manifest.HasUploads()
}

func (s *remoteState) cutShrinkages(b []byte) (rest []byte, ok bool) {
	if len(b) < 8*len(s.manifest.Segments) {
		return nil, false
	}
	for i := range s.manifest.Segments {
		s.manifest.Segments[i].Shrinkage, b = le.Uint64(b), b[8:]
	}
	return b, s.manifest.HasShrinkage()
}

// readRequest asks for the batches of a range. The response has them as they are stored, but not encrypted. It ends
// early after 4 MiB, or before a batch that the node cannot read.
//
//	size  field
//	   1  kind   5
//	   8  token  of the cut; 0 for the current state
//	  56  range  as in a request for hashes
type readRequest struct {
	token uint64
	blockRange
}

func (r readRequest) encode() []byte {
	return r.blockRange.append(le.AppendUint64([]byte{kindRead}, r.token))
}

func decodeReadRequest(b []byte) (readRequest, error) {
	if len(b) != 9+rangeSize || b[0] != kindRead {
		return readRequest{}, errMalformed
	}
	return readRequest{le.Uint64(b[1:]), decodeRange(b[9:])}, nil
}

// contestRequest says that another replica has other batches in a range than this node has sent. The response is empty.
//
//	size  field
//	   1  kind   6
//	  56  range  as in a request for hashes
type contestRequest blockRange

func (r contestRequest) encode() []byte { return blockRange(r).append([]byte{kindContest}) }

func decodeContestRequest(b []byte) (contestRequest, error) {
	if len(b) != 1+rangeSize || b[0] != kindContest {
		return contestRequest{}, errMalformed
	}
	return contestRequest(decodeRange(b[1:])), nil
}
