package partition

import "galgo"

// The client id of a guest covers its idempotency key and all that it sends, so that only an equal request counts as a
// repeat. To notice another request under the same key, the number of the send carries a hash of the key alone:
//
//	bit 63      set
//	bits 11..62 hash of the key
//	bits 0..10  the number of the part of the request, from 1
//
// A repeat is recognised by the part alone, also where the first send had no hash. The hash changes nothing in how an
// operation is applied. Primaries below level 3 would compare whole numbers.
const (
	keyedMark = 1 << 63
	partBits  = 11
	// KeyedPartsMax is how many parts a request may have whose numbers carry a hash.
	KeyedPartsMax = 1<<partBits - 1
)

// KeyReused is the code of a send whose key a guest has used for other messages. Nothing was stored.
const KeyReused = galgo.CodeInvalidBatchChecksum

// KeyedNumber is the number of the first part of a request whose key has this hash.
func KeyedNumber(hash uint64) uint64 { return keyedMark | hash<<partBits | 1 }

// splitNumber returns the key of a send, 0 if it has none, and the number by which its repeat is recognised.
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

// indexKey lets isReused find an entry.
func (t *producers) indexKey(p *producer) {
	if key := p.key(); key != 0 {
		if t.byKey == nil {
			t.byKey = map[uint64]*producer{}
		}
		t.byKey[key] = p
	}
}

func (p *producer) key() uint64 {
	if len(p.ring) == 0 {
		return 0
	}
	key, _ := splitNumber(p.client, p.ring[0].number)
	return key
}

// isReused reports whether another guest has stored a send under the key of this one.
func (t *producers) isReused(client galgo.ClientID, number uint64) bool {
	key, _ := splitNumber(client, number)
	p := t.byKey[key]
	if p == nil && t.retired != nil {
		p = t.retired.sessionless.byKey[key]
	}
	return p != nil && p.client != client
}
