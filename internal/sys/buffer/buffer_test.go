package buffer

import (
	"bytes"
	"math"
	"testing"
)

func TestClassesFitTheirSizesClosely(t *testing.T) {
	capacities := map[int]int{}
	for size := 1; size <= sizeMax; size += 1 + size/1000 {
		class, capacity := classOf(size)
		if class >= len(free) || capacity < size || capacity-size > size>>stepBits {
			t.Fatalf("%d bytes get %d in class %d of %d", size, capacity, class, len(free))
		}
		if other := capacities[class]; other != 0 && other != capacity {
			t.Fatalf("class %d has %d and %d bytes", class, other, capacity)
		}
		capacities[class] = capacity
	}
	if class, capacity := classOf(sizeMax); class >= len(free) || capacity != sizeMax {
		t.Errorf("the largest size gets %d bytes in class %d of %d", capacity, class, len(free))
	}
}

func TestOnlyMiddleSizesAreReused(t *testing.T) {
	for size, want := range map[int]bool{0: false, sizeMin - 1: false, sizeMin: true, sizeMax: true, sizeMax + 1: false} {
		got, b := Take(size)
		if len(got) != size || cap(got) != size || (b != nil) != want {
			t.Errorf("%d bytes: got %d with a capacity of %d, and the buffer %p", size, len(got), cap(got), b)
		}
		b.Hold()
		b.Release()
	}
}

func TestBytesStayUntilTheLastRelease(t *testing.T) {
	Poison()
	defer poisons.Store(false)
	got, b := Join([]byte("one "), nil, []byte("two"))
	var holds Holds
	holds.Add(b)
	holds.Add(nil)
	holds.Add(b)
	b.Release()
	if string(got) != "one two" {
		t.Errorf("with two holders left, the bytes are %q", got)
	}
	holds.Release()
	holds.Release()
	if !bytes.Equal(got, bytes.Repeat([]byte{0xdb}, 7)) {
		t.Errorf("without a holder, the bytes are %q", got)
	}
}

func TestUseAfterTheLastReleasePanics(t *testing.T) {
	for name, use := range map[string]func(*Buffer){"Hold": (*Buffer).Hold, "Release": (*Buffer).Release} {
		t.Run(name, func(t *testing.T) {
			defer func() {
				if recover() == nil {
					t.Error("no panic")
				}
			}()
			use(&Buffer{bytes: make([]byte, 1)})
		})
	}
}

// A reader that never releases may come back for as long as a batch stays in the tail.
func TestForgottenReleasesDoNotOverflow(t *testing.T) {
	_, b := Take(sizeMin)
	b.holders.Store(math.MaxInt32)
	b.Hold()
	b.Release()
}
