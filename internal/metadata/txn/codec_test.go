package txn

import (
	"encoding/hex"
	"testing"

	"galgo/internal/metadata/schema"
)

func TestGoldenTransactionOp(t *testing.T) {
	op := TransactionOp{TransactionAdd, "a", 1, 2, Producer{3, 4}, 5, schema.Actor{User: 6, Born: 7}, 8, true, false, []uint64{9}, []uint64{10}, []IdleID{{"b", 11}}}
	const z = "00000000000000"
	want := "0102" + "0161" + "01" + z + "02" + z + "03" + z + "0400" + "05" + z + "06000000" + "07" + z + "08000000" + "0100" +
		"01000000" + "09" + z + "01000000" + "0a" + z + "01000000" + "0162" + "0b" + z
	if got := hex.EncodeToString(op.Encode()); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
