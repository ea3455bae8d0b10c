package wire

import "galgo/internal/message/codec"

// Abilities is the response to CommandGetAbilities: a u64 with one bit for each extension of Iggy's
// protocol that the node supports. A client ignores unknown bits and trailing bytes.
type Abilities uint64

// AbilityBundles: all nodes of the cluster can apply OperationBundle.
const AbilityBundles Abilities = 1

// AbilityCompressedSends: all nodes of the cluster accept a send whose batch has compressed frames.
const AbilityCompressedSends Abilities = 2

// AbilityBundledMembers: a bundle may join and leave consumer groups.
const AbilityBundledMembers Abilities = 4

func (a Abilities) Append(b []byte) []byte { return le.AppendUint64(b, uint64(a)) }

func DecodeAbilities(body []byte) (Abilities, error) {
	c := codec.NewReader("abilities", body)
	a := Abilities(c.Uint64("abilities"))
	return a, c.Err()
}
