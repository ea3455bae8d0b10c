package socket

import "sync/atomic"

var rawAllowed atomic.Bool

// AllowRaw lets Quick use raw system calls from now on. Code that runs in other people's programs must not call it.
func AllowRaw() { rawAllowed.Store(true) }
