package main

import (
	"math"
	"testing"
)

func near(a, b float64) bool { return math.Abs(a-b) < 1e-6 }

func TestForeignShare(t *testing.T) {
	busy, total, err := parseMachine("cpu  100 0 200 600 50 10 20 20 0 0\ncpu0 1 1 1 1\n")
	if err != nil || !near(busy, 3.5) || !near(total, 10) {
		t.Fatalf("busy %v of %v, %v; want 3.5 of 10", busy, total, err)
	}
	from := clock{busy: 10, total: 100, kernel: 1, self: 2}
	to := clock{busy: 20, total: 120, kernel: 2, self: 3}
	if got := foreignShare(from, to, 6); !near(got, 0.1) {
		t.Errorf("share %v, want 0.1: 10 s were busy, 6 of the servers, 1 of the kernel, 1 of this program, of 20", got)
	}
	if got := foreignShare(from, to, 9); got != 0 {
		t.Errorf("share %v, want 0: the clocks are not that exact", got)
	}
}

func TestParseStat(t *testing.T) {
	line := "17 (a (b) c) S 2 0 0 0 -1 2129984 0 0 0 0 150 50 0 0 20 0 1 0 5 0 0"
	s, err := parseStat([]byte(line))
	if err != nil || s.cpu != 2 || s.flags&kernelThread == 0 {
		t.Errorf("%+v, %v; want 2 s and a thread of the kernel", s, err)
	}
	for cut := range len("17 (a (b) c) S 2 0 0 0 -1 2129984 0 0") {
		if _, err := parseStat([]byte(line[:cut])); err == nil {
			t.Errorf("%q is taken for a whole line", line[:cut])
		}
	}
	if got := parsePeak("Name:\tx\nVmHWM:\t  2048 kB\nVmRSS:\t 1 kB\n"); got != 2<<20 {
		t.Errorf("peak %d, want 2 MiB", got)
	}
}
