package iggyapi

import (
	"bytes"
	"fmt"
)

// size is a number of bytes, which responses show as text.
type size uint64

// sizeUnits end at TiB: the C# client fails on larger units.
var sizeUnits = []struct {
	name  string
	bytes size
}{{"TiB", 1 << 40}, {"TB", 1e12}, {"GiB", 1 << 30}, {"GB", 1e9}, {"MiB", 1 << 20}, {"MB", 1e6}, {"KiB", 1 << 10}, {"KB", 1e3}}

// MarshalText takes the largest unit in which three decimals are exact.
func (s size) MarshalText() ([]byte, error) {
	for _, unit := range sizeUnits {
		if rest := s % unit.bytes * 1000; s >= unit.bytes && rest%unit.bytes == 0 {
			number := bytes.TrimRight(fmt.Appendf(nil, "%d.%03d", s/unit.bytes, rest/unit.bytes), "0")
			return append(bytes.TrimSuffix(number, []byte(".")), " "+unit.name...), nil
		}
	}
	return fmt.Appendf(nil, "%d B", s), nil
}
