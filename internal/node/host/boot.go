package host

import (
	"math/rand/v2"

	"github.com/zeebo/xxh3"
)

// Boot returns a number other than 0 that changes when the machine restarts. If the system does not tell, it changes with each call.
func Boot() uint64 {
	if id := bootID(); id != "" {
		return max(xxh3.HashString(id), 1)
	}
	return max(rand.Uint64(), 1)
}
