package partition

import "galgo"

// The id of a sessionless producer is derived from its idempotency key and from the content of its
// request, so only an identical request counts as a retry. To detect a different request under the
// same key, the request number carries a hash of the key alone:
//
//	bit 63      set
//	bits 11..62 hash of the key
//	bits 0..10  the number of the part of the request, from 1
//
// A retry is recognised by the part number alone, so it also matches a first attempt that had no
// hash. The hash does not affect how an operation is applied. It needs feature level 3, because
// older primaries compare whole numbers.
const (
	keyedMark = 1 << 63
	partBits  = 11
	// KeyedPartsMax bounds the parts of a request whose numbers carry the hash of a key.
	KeyedPartsMax = 1<<partBits - 1
)

// KeyReused is the error code of a batch whose idempotency key was already used for other messages.
// Nothing was stored.
const KeyReused = galgo.CodeInvalidBatchChecksum

// KeyedNumber returns the number of the first part of a request whose key has this hash.
func KeyedNumber(hash uint64) uint64 { return keyedMark | hash<<partBits | 1 }

// splitNumber splits a request number into the hash of the key, 0 if there is none, and the part by
// which a retry is recognised.
func splitNumber(client galgo.ClientID, number uint64) (key, part uint64) {
	if number&keyedMark == 0 || !ProducerOf(client).Sessionless() {
		return 0, number
	}
	return number >> partBits, number & KeyedPartsMax
}

func sendOf(client galgo.ClientID, number uint64) sendID {
	_, part := splitNumber(client, number)
	return sendID{client, part}
}

// indexKey adds an entry to byKey if it has an idempotency key.
func (t *producers) indexKey(p *producerEntry) {
	if key := p.key(); key != 0 {
		if t.byKey == nil {
			t.byKey = map[uint64]galgo.ClientID{}
		}
		t.byKey[key] = p.client
	}
}

func (p *producerEntry) key() uint64 {
	if p.ring.len() == 0 {
		return 0
	}
	key, _ := splitNumber(p.client, p.ring.at(0).number)
	return key
}

// isReused reports whether another producer has stored a batch under the same idempotency key.
func (t *producers) isReused(client galgo.ClientID, number uint64) bool {
	key, _ := splitNumber(client, number)
	owner, found := t.byKey[key]
	if !found && t.retired != nil {
		owner, found = t.retired.sessionless.byKey[key]
	}
	return found && owner != client
}
