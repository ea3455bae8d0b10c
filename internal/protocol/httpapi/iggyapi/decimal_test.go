package iggyapi

import (
	"math/rand/v2"
	"strconv"
	"testing"
)

func TestDigitsAreThoseOfStrconv(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for lane := range uint64(10_000) { // each value of a lane of four digits, at each place
		for i, power := 0, uint64(1); i < 20; i, power = i+1, power*10 {
			for _, n := range []uint64{lane * power, lane*power - 1, random.Uint64() / power} {
				if got := string(appendUint([]byte("x"), n)); got != "x"+strconv.FormatUint(n, 10) {
					t.Fatalf("%d is written as %s", n, got)
				}
			}
		}
	}
}
