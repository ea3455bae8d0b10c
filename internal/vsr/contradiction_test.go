package vsr

import "testing"

func TestOnlyAShortLogThatNeverShrinksContradicts(t *testing.T) {
	for second, want := range map[Op]string{89: "", 90: flawContradiction, 91: flawContradiction, 100: ""} {
		c := fresh(2, 3)
		c.log.base, c.doubt, c.now = 100, DoubtAll, 1
		m := told(MessageStartView, 0, 0)
		m.Op = 90
		c.noteLogLength(&m)
		c.now += uint64(shortLogTimeouts * c.timing.ElectionTicks)
		if m.Op = second; c.flawOfLength(&m) != "" {
			t.Errorf("a log that ends at %d contradicts too early", second)
		}
		if c.now++; c.flawOfLength(&m) != want {
			t.Errorf("a log that ends at 90 and then at %d: %q, want %q", second, c.flawOfLength(&m), want)
		}
	}
}
