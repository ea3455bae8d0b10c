package config

import (
	"strconv"
	"strings"

	"galgo/internal/api/units"
)

// ByteSize is a number of bytes.
type ByteSize uint64

// Units of ByteSize.
const (
	KiB ByteSize = 1 << 10
	MiB ByteSize = 1 << 20
	GiB ByteSize = 1 << 30
)

type unit struct {
	name string
	size uint64
}

var sizeUnits = []unit{
	{"B", 1},
	{"KiB", 1 << 10}, {"MiB", 1 << 20}, {"GiB", 1 << 30}, {"TiB", 1 << 40},
	{"KB", 1e3}, {"MB", 1e6}, {"GB", 1e9}, {"TB", 1e12},
}

// ParseSize reads a size such as "1048576", "64 MiB", "2MB" or "1.5 GiB". "unlimited" and "none" are 0.
func ParseSize(text string) (ByteSize, error) {
	s := strings.TrimSpace(text)
	if isWord(s, "unlimited", "none") {
		return 0, nil
	}
	bytes, err := units.ParseSize(s)
	return ByteSize(bytes), err
}

// String returns the size with the largest unit that fits exactly. ParseSize reads it back.
func (b ByteSize) String() string {
	best := sizeUnits[0]
	for _, u := range sizeUnits {
		if b != 0 && uint64(b)%u.size == 0 && u.size > best.size {
			best = u
		}
	}
	return strconv.FormatUint(uint64(b)/best.size, 10) + " " + best.name
}

func isWord(s string, words ...string) bool {
	for _, w := range words {
		if strings.EqualFold(s, w) {
			return true
		}
	}
	return false
}
