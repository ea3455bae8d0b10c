package router

import (
	"encoding/binary"
	"errors"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/cluster/peer"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// All integers are little-endian, and the encodings are part of the version of the peer protocol (internal/cluster/peer).

// writeSubjects has the subject under which each operation of backend.Write is forwarded.
var writeSubjects = [...]uint8{
	backend.StoreOffset:    peer.SubjectStoreOffset,
	backend.DeleteOffset:   peer.SubjectDeleteOffset,
	backend.Fence:          peer.SubjectFence,
	backend.DeleteRecords:  peer.SubjectDeleteRecords,
	backend.ReadBarrier:    peer.SubjectReadBarrier,
	backend.EndTransaction: peer.SubjectEndTransaction,
}

// errMalformed means that a request or response from another node has an impossible length or
// value.
var errMalformed = errors.New("router: another node sent a malformed request or response")

// refusalSize is the length of a response that says why a request was not executed. The only reason
// is reasonBusy: the node is the primary, and its queue is full. An empty response gives no reason.
const refusalSize = 1

const reasonBusy = 1

// refusalOf decodes a response of at most refusalSize bytes.
func refusalOf(response []byte) outcome {
	if len(response) == refusalSize && response[0] == reasonBusy {
		return outcomeBusy
	}
	return outcomeNotLeader
}

// attemptSize is the length of the header that keeps forwarded writes in order: 8 bytes identify
// the forwarding process, and 8 the attempt.
const attemptSize = 16

func appendAttempt(b []byte, process, attempt uint64) []byte {
	b = binary.LittleEndian.AppendUint64(b, process)
	return binary.LittleEndian.AppendUint64(b, attempt)
}

// cutAttempt decodes the header of appendAttempt and returns the rest.
func cutAttempt(b []byte) (process, attempt uint64, rest []byte, err error) {
	if len(b) < attemptSize {
		return 0, 0, nil, errMalformed
	}
	return binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[8:]), b[attemptSize:], nil
}

const (
	metadataSize      = 53
	metadataReplySize = 31
	sendSize          = 57
	sendReplySize     = 20
	offsetSize        = 90
	offsetReplySize   = 29
	freshnessSize     = 8
)

const (
	flagNoAck = 1 << iota // Earlier releases set it. No release acts on it.
	flagMonotone
)

// appendMetadata encodes a request without its body, which follows on the wire. The fields and
// their bytes: 1 operation, 16 client, 8 session, 8 request, 16 request checksum, 4 user.
func appendMetadata(b []byte, r *metadata.Request) []byte {
	le := binary.LittleEndian
	b = append(b, byte(r.Operation))
	b = append(b, r.Client[:]...)
	b = le.AppendUint64(b, r.Session)
	b = le.AppendUint64(b, r.Request)
	b = append(b, r.RequestSum[:]...)
	return le.AppendUint32(b, r.User)
}

func decodeMetadata(b []byte) (r metadata.Request, err error) {
	if len(b) < metadataSize {
		return r, errMalformed
	}
	le := binary.LittleEndian
	r = metadata.Request{
		Operation: schema.Operation(b[0]), Session: le.Uint64(b[17:]), Request: le.Uint64(b[25:]), User: le.Uint32(b[49:]), Body: b[metadataSize:],
	}
	copy(r.Client[:], b[1:])
	copy(r.RequestSum[:], b[33:])
	return r.SplitAudit(), nil
}

// appendMetadataReply: 1 outcome, 1 operation, 1 reason, 8 op, 8 born, 8 timestamp,
// 4 code, then the body.
func appendMetadataReply(b []byte, r *metadata.Response) []byte {
	le := binary.LittleEndian
	b = append(b, byte(r.Outcome), byte(r.Operation), byte(r.Reason))
	b = le.AppendUint64(b, r.Op)
	b = le.AppendUint64(b, r.Born)
	b = le.AppendUint64(b, r.Timestamp)
	b = le.AppendUint32(b, uint32(r.Code))
	return append(b, r.Body...)
}

func decodeMetadataReply(b []byte) (r metadata.Response, err error) {
	if len(b) < metadataReplySize || metadata.Outcome(b[0]) > metadata.OutcomeDrop {
		return r, errMalformed
	}
	le := binary.LittleEndian
	return metadata.Response{
		Outcome: metadata.Outcome(b[0]), Operation: schema.Operation(b[1]), Reason: schema.SessionEnd(b[2]), Op: le.Uint64(b[3:]),
		Born: le.Uint64(b[11:]), Timestamp: le.Uint64(b[19:]), Code: galgo.Code(le.Uint32(b[27:])), Body: b[metadataReplySize:],
	}, nil
}

// appendSend encodes a produce request without its batch, which follows on the wire. The fields and
// their bytes: 8 group, 16 client, 8 request, 4 user, 4 purge generation, 8 op that created the user,
// 8 metadata op that the primary needs to check the permission, 1 kind. For a batch of a transaction, the two ops of its
// proof follow, with 8 bytes each.
func appendSend(b []byte, r *partition.SendRequest, seen uint64) []byte {
	le := binary.LittleEndian
	b = le.AppendUint64(b, r.Group)
	b = append(b, r.Client[:]...)
	b = le.AppendUint64(b, r.Request)
	b = le.AppendUint32(b, r.User)
	b = le.AppendUint32(b, r.Generation)
	b = le.AppendUint64(b, r.Born)
	b = le.AppendUint64(b, seen)
	if r.Transaction.Begun == 0 {
		return append(b, kindOf(r))
	}
	return le.AppendUint64(le.AppendUint64(append(b, kindOf(r)|sendTransactional), r.Transaction.Begun), r.Transaction.Seen)
}

// The kinds of produce requests. A release that does not check sequence numbers refuses the last
// two.
const (
	sendPlain = iota
	sendIdempotent
	sendSequenced
	sendFollowing

	sendTransactional = 1 << 7 // a flag on the last two, from feature level 3 on
)

func kindOf(r *partition.SendRequest) byte {
	switch {
	case !r.Idempotent:
		return sendPlain
	case !partition.ProducerOf(r.Client).Sequenced():
		return sendIdempotent
	case r.Follows:
		return sendFollowing
	}
	return sendSequenced
}

func decodeSend(b []byte) (r partition.SendRequest, seen uint64, err error) {
	if len(b) < sendSize {
		return r, 0, errMalformed
	}
	le, kind := binary.LittleEndian, b[56]&^sendTransactional
	r = partition.SendRequest{
		Group: le.Uint64(b), Request: le.Uint64(b[24:]), User: le.Uint32(b[32:]), Born: le.Uint64(b[40:]), Batch: b[sendSize:],
		Generation: le.Uint32(b[36:]), Idempotent: kind != sendPlain, Follows: kind == sendFollowing,
	}
	copy(r.Client[:], b[8:])
	if kind != b[56] && kind >= sendSequenced && len(r.Batch) >= 16 {
		r.Transaction, r.Batch = partition.TransactionProof{Begun: le.Uint64(r.Batch), Seen: le.Uint64(r.Batch[8:])}, r.Batch[16:]
	}
	if kind != kindOf(&r) || kind != b[56] && r.Transaction.Begun == 0 {
		return r, 0, errMalformed
	}
	return r, le.Uint64(b[48:]), nil
}

// appendSendReply: 4 code, 8 base offset, 8 op.
func appendSendReply(b []byte, r *partition.SendReply) []byte {
	le := binary.LittleEndian
	b = le.AppendUint32(b, uint32(r.Code))
	b = le.AppendUint64(b, r.Base)
	return le.AppendUint64(b, r.Op)
}

func decodeSendReply(b []byte) (r partition.SendReply, err error) {
	if len(b) != sendReplySize {
		return r, errMalformed
	}
	le := binary.LittleEndian
	return partition.SendReply{Code: galgo.Code(le.Uint32(b)), Base: le.Uint64(b[4:]), Op: le.Uint64(b[12:])}, nil
}

// appendOffset encodes an offset write. The fields and their bytes: 8 group, 1 kind, 4 key, 8
// offset, 1 flags, 16 client, 8 request, 4 user, 8 op that created the user, 16 member, 8 last
// metadata op applied by the forwarding node, 8 owner epoch. From feature level 3 on, 8 bytes of
// purge generation may follow, or the 17 bytes of the end of a transaction.
func appendOffset(b []byte, r *partition.OffsetRequest) []byte {
	le := binary.LittleEndian
	b = append(le.AppendUint64(b, r.Group), byte(r.Kind))
	b = le.AppendUint32(b, r.Key)
	b = le.AppendUint64(b, r.Offset)
	var flags byte
	if r.Monotone {
		flags |= flagMonotone
	}
	b = append(b, flags)
	b = append(b, r.Client[:]...)
	b = le.AppendUint64(b, r.Request)
	b = le.AppendUint32(b, r.User)
	b = le.AppendUint64(b, r.Born)
	b = append(b, r.Member[:]...)
	b = le.AppendUint64(b, r.Seen)
	b = le.AppendUint64(b, r.OwnerEpoch)
	if r.End.Begun > 0 {
		return r.End.Append(b)
	}
	if r.HasGeneration {
		b = le.AppendUint64(b, r.Generation)
	}
	return b
}

func decodeOffset(b []byte) (r partition.OffsetRequest, err error) {
	var end partition.TransactionEnd
	if len(b) == offsetSize+partition.TransactionEndSize {
		if end, err = partition.DecodeTransactionEnd(b[offsetSize:]); err != nil || end.Begun == 0 {
			return r, errMalformed
		}
		b = b[:offsetSize]
	}
	if len(b) != offsetSize && len(b) != offsetSize+8 || b[21]&^(flagNoAck|flagMonotone) != 0 {
		return r, errMalformed
	}
	le := binary.LittleEndian
	r = partition.OffsetRequest{
		End: end, Group: le.Uint64(b), Kind: galgo.ConsumerKind(b[8]), Key: le.Uint32(b[9:]), Offset: le.Uint64(b[13:]),
		Monotone: b[21]&flagMonotone != 0, Request: le.Uint64(b[38:]), User: le.Uint32(b[46:]), Born: le.Uint64(b[50:]),
		Seen: le.Uint64(b[74:]), OwnerEpoch: le.Uint64(b[82:]),
	}
	copy(r.Client[:], b[22:])
	copy(r.Member[:], b[58:])
	if len(b) > offsetSize {
		r.Generation, r.HasGeneration = le.Uint64(b[offsetSize:]), true
	}
	return r, nil
}

// appendOffsetReply: 4 code, 1 found, 8 stored, 8 current, 8 op.
func appendOffsetReply(b []byte, r *partition.OffsetReply) []byte {
	le := binary.LittleEndian
	b = le.AppendUint32(b, uint32(r.Code))
	if r.Found {
		b = append(b, 1)
	} else {
		b = append(b, 0)
	}
	b = le.AppendUint64(b, r.Stored)
	b = le.AppendUint64(b, r.Current)
	return le.AppendUint64(b, r.Op)
}

func decodeOffsetReply(b []byte) (r partition.OffsetReply, err error) {
	if len(b) != offsetReplySize || b[4] > 1 {
		return r, errMalformed
	}
	le := binary.LittleEndian
	return partition.OffsetReply{Code: galgo.Code(le.Uint32(b)), Found: b[4] == 1, Stored: le.Uint64(b[5:]), Current: le.Uint64(b[13:]), Op: le.Uint64(b[21:])}, nil
}
