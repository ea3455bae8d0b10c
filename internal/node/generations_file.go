package node

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/zeebo/xxh3"

	"galgo/internal/cluster/peer"
	"galgo/internal/storage/disk"
)

// The file GENERATIONS exists once the node has served. It has no second copy, because its loss makes no node refuse another.
//
//	off  size  field
//	  0     8  magic        "GALGOGEN"
//	  8     2  version      1
//	 10     n  generations  see peer.Generations.Append
//	        8  checksum     XXH3-64 over all before it
const (
	generationsFile     = "GENERATIONS"
	generationsFileHead = "GALGOGEN\x01\x00"
	generationsFileMax  = 32 << 10
)

func encodeGenerationsFile(g peer.Generations) []byte {
	b := g.Append([]byte(generationsFileHead))
	return binary.LittleEndian.AppendUint64(b, xxh3.Hash(b))
}

func decodeGenerationsFile(b []byte) (peer.Generations, error) {
	end := max(0, len(b)-8)
	if body, ok := bytes.CutPrefix(b[:end], []byte(generationsFileHead)); ok && xxh3.Hash(b[:end]) == binary.LittleEndian.Uint64(b[end:]) {
		if g, ok := peer.DecodeGenerations(body); ok {
			return g, nil
		}
	}
	return peer.Generations{}, errors.New("it is corrupt, or has an unknown version")
}

func readGenerationsFile(d disk.Disk) (peer.Generations, error) {
	b, err := disk.ReadFile(d, generationsFile, generationsFileMax)
	if err != nil {
		return peer.Generations{}, err
	}
	return decodeGenerationsFile(b)
}
