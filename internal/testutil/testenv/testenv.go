// Package testenv has what the tests of all packages agree on: their seed, how much they do with -short, and how
// many run at a time.
package testenv

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"testing"
)

// Seed is for tests whose random choices should vary between runs of .ci/run --all. It is 1, unless TEST_SEED has another.
func Seed() uint64 {
	text := cmp.Or(os.Getenv("TEST_SEED"), "1")
	seed, err := strconv.ParseUint(text, 10, 31)
	if err != nil || seed == 0 {
		panic(fmt.Sprintf("TEST_SEED is %q; want a number from 1 to %d", text, 1<<31-1))
	}
	return seed
}

// LongReason is the reason for which make test leaves out a test or a package.
const LongReason = "long; make test-all runs it"

// Long skips a test with -short. It is for tests that take seconds of CPU, or wait for long, and whose feature a quicker
// test covers too.
func Long(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip(LongReason)
	}
}

// With -short a test runs one in shortStride of its cases. As a prime, it does not keep step with the
// recurring calls of a disk.
const shortStride = 11

// Rounds returns how many of its seeds or repetitions a test runs.
func Rounds[N int | uint64](all N) N { return 1 + (all-1)/N(Stride()) }

// Stride returns the step of a test that tries a fault at each of many points.
func Stride() int {
	if testing.Short() {
		return shortStride
	}
	return 1
}

// parallelMax limits the tests that run at a time. On a machine with many CPUs they still share one disk.
const parallelMax = 8

// OverlapWaits runs more parallel tests at a time than there are CPUs. It is for the TestMain of a package whose tests
// mostly wait for timers and syncs. A -parallel flag overrides it.
func OverlapWaits() {
	if build, ok := debug.ReadBuildInfo(); ok && slices.Contains(build.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		return // Under the race detector they mostly compute, and more of them would only starve the timers of their nodes.
	}
	if err := flag.Set("test.parallel", strconv.Itoa(min(3*runtime.GOMAXPROCS(0), parallelMax))); err != nil {
		panic(err)
	}
}
