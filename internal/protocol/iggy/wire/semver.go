package wire

import (
	"strconv"
	"strings"
)

// SemverOf parses a version such as 1.2.3-rc.1 into the form of Semver; 0 if it is malformed.
func SemverOf(version string) uint32 {
	core, _, _ := strings.Cut(version, "-")
	parts := strings.Split(core, ".")
	if len(parts) != 3 {
		return 0
	}
	var n [3]uint32
	for i, p := range parts {
		v, err := strconv.ParseUint(p, 10, 16)
		if err != nil {
			return 0
		}
		n[i] = uint32(v)
	}
	return Semver(n[0], n[1], n[2])
}
