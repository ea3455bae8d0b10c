package node

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"testing"

	"github.com/zeebo/xxh3"

	"galgo/internal/cluster/formation"
	"galgo/internal/cluster/peer"
)

func FuzzGenerationsFile(f *testing.F) {
	g := peer.Generations{Starts: formation.Starts{{Found: 1, Boot: 2}}}
	g.Peers[3] = formation.LastSeen{Boot: 4, Disk: peer.DiskID{5}, Generation: 6}
	const golden = "47414c474f47454e0100" + "0100" + "0100000000000000" + "0200000000000000" +
		"03" + "0400000000000000" + "05000000000000000000000000000000" + "0600000000000000"
	sealed := func(b []byte) []byte { return binary.LittleEndian.AppendUint64(bytes.Clone(b), xxh3.Hash(b)) }
	want, _ := hex.DecodeString(golden)
	if got := encodeGenerationsFile(g); !bytes.Equal(got, sealed(want)) {
		f.Errorf("got %x, want %x", got, sealed(want))
	}
	for _, size := range []int{0, 10, 20, 40, len(want)} {
		f.Add(want[:size])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, b := range [][]byte{b, sealed(b)} {
			if g, err := decodeGenerationsFile(b); err == nil && !bytes.Equal(encodeGenerationsFile(g), b) {
				t.Errorf("%x encodes to other bytes", b)
			}
		}
	})
}
