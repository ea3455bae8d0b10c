package router

import (
	"encoding/binary"
	"errors"
	"fmt"

	"galgo"
	"galgo/internal/cluster/peer"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	queuestate "galgo/internal/partition/queue"
)

// All integers are little-endian, and the encodings are part of the version of the peer protocol (internal/cluster/peer).

// isWrite reports whether a subject is that of a write to a partition.
func isWrite(subject uint8) bool {
	switch subject {
	case peer.SubjectSend, peer.SubjectStoreOffset, peer.SubjectDeleteOffset, peer.SubjectFence,
		peer.SubjectDeleteRecords, peer.SubjectReadBarrier, peer.SubjectEndTransaction, peer.SubjectQueue:
		return true
	}
	return false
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
	writeSize         = 90
	offsetReplySize   = 29
	freshnessSize     = 8
)

const (
	flagMonotone = 2 << iota
	flagRevert   // It makes a store a partition.RevertOffset, whose op is in the place of the offset.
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
// proof follow, with 8 bytes each. Then a placement follows, if there is one, with 4 bytes.
func appendSend(b []byte, r *partition.SendRequest, seen uint64) []byte {
	le := binary.LittleEndian
	b = le.AppendUint64(b, r.Group)
	b = append(b, r.Client[:]...)
	b = le.AppendUint64(b, r.Request)
	b = le.AppendUint32(b, r.User)
	b = le.AppendUint32(b, r.Generation)
	b = le.AppendUint64(b, r.Born)
	b = le.AppendUint64(b, seen)
	b = append(b, kindOf(r)|flagsOf(r))
	if r.Transaction.Begun != 0 {
		b = le.AppendUint64(le.AppendUint64(b, r.Transaction.Begun), r.Transaction.Seen)
	}
	if r.Placement != 0 {
		b = le.AppendUint32(b, r.Placement)
	}
	return b
}

// The kinds of produce requests. A release that does not check sequence numbers refuses the last
// two.
const (
	sendPlain = iota
	sendIdempotent
	sendSequenced
	sendFollowing

	sendTransactional = 1 << 7 // a flag on the last two
	sendPlaced        = 1 << 6 // a flag from level 7 on
)

func flagsOf(r *partition.SendRequest) (flags byte) {
	if r.Transaction.Begun != 0 {
		flags |= sendTransactional
	}
	if r.Placement != 0 {
		flags |= sendPlaced
	}
	return flags
}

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
	le, kind := binary.LittleEndian, b[56]&^(sendTransactional|sendPlaced)
	r = partition.SendRequest{
		Group: le.Uint64(b), Request: le.Uint64(b[24:]), User: le.Uint32(b[32:]), Born: le.Uint64(b[40:]), Batch: b[sendSize:],
		Generation: le.Uint32(b[36:]), Idempotent: kind != sendPlain, Follows: kind == sendFollowing,
	}
	copy(r.Client[:], b[8:])
	if b[56]&sendTransactional != 0 && kind >= sendSequenced && len(r.Batch) >= 16 {
		r.Transaction, r.Batch = partition.TransactionProof{Begun: le.Uint64(r.Batch), Seen: le.Uint64(r.Batch[8:])}, r.Batch[16:]
	}
	if b[56]&sendPlaced != 0 && len(r.Batch) >= 4 {
		r.Placement, r.Batch = le.Uint32(r.Batch), r.Batch[4:]
	}
	if b[56] != kindOf(&r)|flagsOf(&r) {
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

// wireFormOf returns the subject of a write, and its body as it is sent. All these subjects share the layout of a stored offset,
// in which the fields that a body lacks are zero.
func wireFormOf(body partition.WriteBody) (subject uint8, fields partition.StoreOffset) {
	switch b := body.(type) {
	case partition.StoreOffset:
		return peer.SubjectStoreOffset, b
	case partition.RevertOffset:
		return peer.SubjectStoreOffset, partition.StoreOffset{Kind: b.Kind, Key: b.Key, Offset: b.Op, OwnerEpoch: b.OwnerEpoch}
	case partition.DeleteOffset:
		return peer.SubjectDeleteOffset, partition.StoreOffset{Kind: b.Kind, Key: b.Key, OwnerEpoch: b.OwnerEpoch}
	case partition.Fence:
		return peer.SubjectFence, partition.StoreOffset{Kind: galgo.ConsumerGroup, Key: b.Key, OwnerEpoch: b.OwnerEpoch}
	case partition.DeleteRecords:
		return peer.SubjectDeleteRecords, partition.StoreOffset{Offset: b.Below}
	case partition.ReadBarrier:
		return peer.SubjectReadBarrier, partition.StoreOffset{Monotone: b.AfterQueued}
	case partition.TransactionEnd:
		return peer.SubjectEndTransaction, fields
	case partition.QueueOp:
		return peer.SubjectQueue, fields
	}
	panic(fmt.Sprintf("router: bug: a write has a body of type %T", body))
}

// appendWrite encodes a write other than a send. The fields and their bytes: 8 group, 1 kind, 4 key, 8
// offset, 1 flags, 16 client, 8 request, 4 user, 8 op that created the user, 16 member, 8 last
// metadata op applied by the forwarding node, 8 owner epoch. Then, 8 bytes of
// purge generation may follow, or the 17 bytes of the end of a transaction. The op of a queue has only the group, and its body.
func appendWrite(b []byte, r *partition.WriteHeader, body partition.WriteBody) []byte {
	subject, f := wireFormOf(body)
	le := binary.LittleEndian
	if subject == peer.SubjectQueue {
		return body.Append(le.AppendUint64(b, r.Group))
	}
	b = append(le.AppendUint64(b, r.Group), byte(f.Kind))
	b = le.AppendUint32(b, f.Key)
	b = le.AppendUint64(b, f.Offset)
	var flags byte
	if f.Monotone {
		flags |= flagMonotone
	}
	if _, ok := body.(partition.RevertOffset); ok {
		flags |= flagRevert
	}
	b = append(b, flags)
	b = append(b, r.Client[:]...)
	b = le.AppendUint64(b, r.Request)
	b = le.AppendUint32(b, r.User)
	b = le.AppendUint64(b, r.Born)
	b = append(b, r.Member[:]...)
	b = le.AppendUint64(b, r.Seen)
	b = le.AppendUint64(b, f.OwnerEpoch)
	if end, _ := body.(partition.TransactionEnd); end.Begun > 0 {
		return end.Append(b)
	}
	if r.HasGeneration {
		b = le.AppendUint64(b, r.Generation)
	}
	return b
}

func decodeWrite(subject uint8, b []byte) (r partition.WriteHeader, _ partition.WriteBody, err error) {
	if subject == peer.SubjectQueue && len(b) > 8 {
		op, err := queuestate.DecodeOp(b[8:])
		return partition.WriteHeader{Group: binary.LittleEndian.Uint64(b)}, partition.QueueOp{Op: op}, err
	}
	var end partition.TransactionEnd
	if subject == peer.SubjectEndTransaction && len(b) == writeSize+partition.TransactionEndSize {
		if end, err = partition.DecodeTransactionEnd(b[writeSize:]); err != nil || end.Begun == 0 {
			return r, nil, errMalformed
		}
		b = b[:writeSize]
	}
	if len(b) != writeSize && len(b) != writeSize+8 || b[21]&^(flagMonotone|flagRevert) != 0 {
		return r, nil, errMalformed
	}
	le := binary.LittleEndian
	r = partition.WriteHeader{Group: le.Uint64(b), Request: le.Uint64(b[38:]), User: le.Uint32(b[46:]), Born: le.Uint64(b[50:]), Seen: le.Uint64(b[74:])}
	copy(r.Client[:], b[22:])
	copy(r.Member[:], b[58:])
	if len(b) > writeSize {
		r.Generation, r.HasGeneration = le.Uint64(b[writeSize:]), true
	}
	kind, key, offset, ownerEpoch := galgo.ConsumerKind(b[8]), le.Uint32(b[9:]), le.Uint64(b[13:]), le.Uint64(b[82:])
	switch subject {
	case peer.SubjectStoreOffset:
		switch b[21] {
		case flagRevert | flagMonotone:
			return r, nil, errMalformed
		case flagRevert:
			return r, partition.RevertOffset{Kind: kind, Key: key, Op: offset, OwnerEpoch: ownerEpoch}, nil
		}
		return r, partition.StoreOffset{Kind: kind, Monotone: b[21]&flagMonotone != 0, Key: key, Offset: offset, OwnerEpoch: ownerEpoch}, nil
	case peer.SubjectDeleteOffset:
		return r, partition.DeleteOffset{Kind: kind, Key: key, OwnerEpoch: ownerEpoch}, nil
	case peer.SubjectFence:
		return r, partition.Fence{Key: key, OwnerEpoch: ownerEpoch}, nil
	case peer.SubjectDeleteRecords:
		return r, partition.DeleteRecords{Below: offset}, nil
	case peer.SubjectReadBarrier:
		return r, partition.ReadBarrier{AfterQueued: b[21]&flagMonotone != 0}, nil
	case peer.SubjectEndTransaction:
		return r, end, nil
	}
	return r, nil, errMalformed
}

// appendOffsetReply: 4 code, 1 found, 8 stored, 8 current, 8 op, and the reply of a queue if there is one.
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
	if b = le.AppendUint64(b, r.Op); r.Queue != nil {
		return r.Queue.Append(b)
	}
	return b
}

func decodeOffsetReply(b []byte) (r partition.OffsetReply, err error) {
	if len(b) < offsetReplySize || b[4] > 1 {
		return r, errMalformed
	}
	le := binary.LittleEndian
	r = partition.OffsetReply{Code: galgo.Code(le.Uint32(b)), Found: b[4] == 1, Stored: le.Uint64(b[5:]), Current: le.Uint64(b[13:]), Op: le.Uint64(b[21:])}
	if len(b) > offsetReplySize {
		if r.Queue, err = queuestate.DecodeReply(b[offsetReplySize:]); err != nil {
			return r, errMalformed
		}
	}
	return r, nil
}
