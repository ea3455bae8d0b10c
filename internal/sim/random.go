package sim

import (
	"math/rand/v2"

	"galgo/internal/vsr/membership"
)

// part identifies a part of the simulation with its own random stream, so that an extra draw in one
// part does not change the others.
type part uint64

const (
	partPlan part = iota + 1
	partNetwork
	partNemesis
	partRecovery // how long nodes stay down
	partClients
	partSettings
	partTargets // which of the targeted faults a run has
	partScenario
	partCrashPoint
	partEcho
	partStray
	partNode                       // and above: several for each node
	partDamage part = 1<<16 + iota // disk corruption
	partDecay
	partTwins
	partDoubt
	partChanges
	partLevel
	partCompression
	partCompaction
	partCluster
	partFeatures
)

// partKeys is the random stream that decides which nodes encrypt their disks, and their nonces. Its
// number is far from the other streams', because the numbers just above partNode belong to nodes.
const partKeys part = 1 << 32

// partAtlas is the random stream for the corruption of segments.
const partAtlas part = 1 << 27

// The streams of the layers above the engine. Each is the base of a range of streams.
const (
	partApps     part = 1 << 39
	partCalls    part = 1 << 41
	partServices part = 1 << 42
	partShared   part = 1 << 45
	partFailover part = 1 << 47
	partBackups  part = 1 << 49
	partContact  part = 1 << 60
)

// partBackupPlan decides which runs make backups.
const partBackupPlan = partBackups + 367

// Streams of a node.
const (
	nodeLoops = iota // how long loops take
	nodeDisk         // how long jobs take
	nodeCrash        // how much of a job a crash leaves
	nodeClock
	nodeEngine // Options.Random
	nodeStreams
)

func ofNode(id membership.NodeID, which int) part { return partNode + part(int(id)*nodeStreams+which) }

// stream returns the random stream of one part of a run.
func stream(seed uint64, p part) *rand.Rand {
	return rand.New(rand.NewPCG(mix(seed), mix(uint64(p)^0x9e3779b97f4a7c15)))
}

// mix is the splitmix64 finalizer, which decorrelates neighbouring numbers.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// between returns a random number from low to high, inclusive.
func between(r *rand.Rand, low, high int64) int64 {
	if high <= low {
		return low
	}
	return low + r.Int64N(high-low+1)
}

// oneIn returns true with probability 1/n, and false if n is 0.
func oneIn(r *rand.Rand, n int) bool { return n > 0 && r.IntN(n) == 0 }

// pick returns a random element.
func pick[T any](r *rand.Rand, of ...T) T { return of[r.IntN(len(of))] }
