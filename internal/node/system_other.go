//go:build !linux && !darwin

package node

import (
	"math"
	"time"
)

// On these systems nodes run only in tests of clients, with their data in memory. See disk.OpenOS.

func filesAllowed() int { return math.MaxInt32 }

func processTime() time.Duration { return 0 }

func kernel() (release, version string) { return "", "" }
