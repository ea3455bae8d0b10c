//go:build !linux && !darwin

package host

import (
	"math"
	"time"
)

// On these systems nodes run only in tests of clients, with their data in memory. See disk.OpenOS.

func FilesAllowed() int { return math.MaxInt32 }

func processTime() time.Duration { return 0 }

func kernel() (release, version string) { return "", "" }
