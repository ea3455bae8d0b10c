//go:build linux

package test

import (
	"fmt"
	"slices"
	"testing"

	"galgo"
	"galgo/client"
)

// The directory is of the first release with compaction. Two compressed topics got the same messages, and "table" is
// compacted. Message n has the value n, with 100 digits:
//
//	0 to 99     with the keys k0 to k9 in turn, and then at 100 a tombstone of k0; a pass and a checkpoint followed
//	101 to 150  with the keys k1 and k2 in turn; the server was killed after the next pass
func TestCompactedDataOfEarlierReleases(t *testing.T) {
	t.Parallel()
	s := newServer(t, "GALGO_SYSTEM_SHARDS=1", "GALGO_WAL_FILE_SIZE=1 MiB", "GALGO_ROOT_USERNAME=iggy", "GALGO_ROOT_PASSWORD=iggy")
	s.dir = unpack(t, "testdata/data-4/compacted.tar.gz")
	s.start()
	var all []string
	for n := range 151 {
		switch {
		case n < 100:
			all = append(all, fmt.Sprintf("%d k%d %0100d false", n, n%10, n))
		case n == 100:
			all = append(all, "100 k0  true")
		default:
			all = append(all, fmt.Sprintf("%d k%d %0100d false", n, 2-n%2, n))
		}
	}
	c := s.dial()
	for topic, want := range map[string][]string{"history": all, "table": slices.Concat(all[93:101], all[149:])} {
		b, err := c.Poll(t.Context(), client.PollRequest{
			Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}, Stream: galgo.NamedID("orders"), Topic: galgo.NamedID(topic),
			Strategy: galgo.FromFirst(), Count: 1000,
		})
		if err == nil {
			err = b.Verify()
		}
		if err != nil {
			t.Fatalf("%s: %v", topic, err)
		}
		var got []string
		for m := range b.Messages() {
			got = append(got, fmt.Sprintf("%d %s %s %t", m.Offset, client.Key(m), m.Payload, client.IsTombstone(m)))
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s has %q, want %q", topic, got, want)
		}
	}
	fleet{s}.killAndVerify(t)
}
