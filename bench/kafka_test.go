package main

import "testing"

func TestParsePerfTest(t *testing.T) {
	const window = "400 records sent, 80.0 records/sec (0.08 MB/sec), 1.0 ms avg latency, 9.0 ms max latency.\n"
	const total = "1000 records sent, 123.5 records/sec (0.12 MB/sec), 1.00 ms avg latency, 9.00 ms max latency, 1 ms 50th.\n"
	if rate, err := parsePerfTest(window+total, 1000); rate != 123.5 || err != nil {
		t.Errorf("%v, %v", rate, err)
	}
	for _, out := range []string{"", window, total + "Exception"} {
		if rate, err := parsePerfTest(out, 1000); err == nil {
			t.Errorf("%q gives %v", out, rate)
		}
	}
}
