package wire

import "galgo/internal/codec"

// Abilities is the answer to CommandGetAbilities, a u64: what a client may ask of this node beyond the stock protocol.
// A client ignores bits that it does not know, and bytes behind them.
type Abilities uint64

// AbilityBundles: all nodes of the cluster can apply OperationBundle.
const AbilityBundles Abilities = 1

// Append appends the body.
func (a Abilities) Append(b []byte) []byte { return le.AppendUint64(b, uint64(a)) }

// DecodeAbilities reads the body.
func DecodeAbilities(body []byte) (Abilities, error) {
	c := codec.NewReader("abilities", body)
	a := Abilities(c.Uint64("abilities"))
	return a, c.Err()
}
