package sim

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"iter"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"galgo/internal/testutil/testenv"
)

func TestMain(m *testing.M) {
	TuneGC()
	m.Run()
}

// ciSeeds is how many seeds every run of the tests plays.
const ciSeeds = 100

// An aim is a kind of run in which rare counters of the coverage are common. Any change of the server changes what each seed
// reaches, so no counter may depend on a few lucky ones.
type aim struct {
	counters string // a pattern of their names
	faults   string
	replicas int
	suits    func(*plan) bool // nil: every seed
}

// The first aim that matches a counter is used. At least one run in twenty should reach it.
var aims = []aim{
	{"^TierRecovered", "tier,recover", 3, nil},
	{"^TierAdopted|^TierBorrowed", "tier,restore", 1, nil},
	{"^TierDamaged", "tier,decay", 1, nil},
	{"^TierAbandoned", "tier,full,space", 3, nil},
	{"^TierLateRewritten", "tier,none", 1, func(p *plan) bool { return p.work.compaction.keys > 0 }},
	{"^TierLateDropped", "tier,none", 1, func(p *plan) bool { return p.work.expiry > 0 }},
	{"^TierLateDeposed|^TierForged", "tier,none", 3, nil},
	{"^Tier", "tier,power", 1, nil},
	{"^QueueRestored", "queues,restore", 1, nil},
	{"^QueueClock", "queues,clock", 1, nil},
	{"^QueueOpsForgotten|^QueueCopiedAgain|^QueueFailovers|^QueueTakerDied", "queues,power,crash", 1, nil},
	{"^QueueOpsRepeated", "queues,client,partition", 3, nil},
	{"^Queue", "queues", 0, nil},
	{"^Ambushes/overwrite", "fork,ambush,cut,partition", 3, func(p *plan) bool { return p.config.Partition.WriteOnceFrom == 1 }},
	{"^Ambushes/", "fork,ambush,cut,partition,checkpoint", 3, nil},
	{"^Loads", "none", 3, func(p *plan) bool { return p.small.nodes != 0 }},
	{"^TurnsRefused", "loss", 3, func(p *plan) bool { return p.small.nodes != 0 }},
	{"^Deeds/slow-disk", "slow-disk", 3, nil},
	{"^Failover", "failover", 3, nil},
	{"Rotten$|^HolesFilled", "holes,stop,decay", 3, nil},
	{"^Restores|^BackupsPartial|^Cuts|^WritesTooOld|^Gaps", "restore,decay", 1, nil},
	{"^UploadsForged|^HoldsLate|^ManifestsLate|^Clones", "backup,decay", 3, nil},
	{"^MoveScenarios/|^ReconfigurationsCorrupt", "grow,fork,holes", 4, nil},
	{"^EarlyCommitsRead|^LateEndsRefused", "transactions,none", 3, nil},
	{"^OldClustersRaised|^CrashesInRaise", "upgraded,crash", 3, nil},
	{"^Inheritances", "replace", 2, nil},
	{"^ForgedMoves", "grow,decay", 4, nil},
	{"^AbortedRestored", "transactions,restore", 1, nil},
	{"^StrictRefused", "power", 1, func(p *plan) bool { return p.work.memory > 0 && p.work.sharedApps > 0 }},
	{"^GroupsBatched", "crash", 1, nil},
	{"^Rebalance", "rebalance,crash", 3, nil},
	{"^Schema", "schemas,restore", 1, nil},
	{"^Mirror", "mirrors,crash", 1, nil},
	{"^Recoveries", recoverName, 0, nil},
	{}, // Other counters are common with drawn faults.
}

// aimedRunsMax leaves a counter that one run in twenty reaches a chance of 1 in 30,000 to stay at zero.
const aimedRunsMax = 200

// firstSeeds has the seeds that last reached a counter, as go test -v shows them. They only save time.
var firstSeeds = map[string]uint64{
	"Ambushes/install": 123, "Ambushes/overwrite": 118, "Ambushes/staged": 110, "FailoverKills": 102, "MoveScenarios/disk lost": 115, "MoveScenarios/returned": 102,
	"MirrorHidden": 105, "MirrorPoints": 104, "QueueThinned": 109, "TierForged": 112, "TierLateDropped": 105, "TierLatePurged": 104, "TierPowerInRecall": 116,
}

// aimedAt yields the runs for a counter.
func aimedAt(counter string) iter.Seq[Options] {
	a := aims[slices.IndexFunc(aims, func(a aim) bool { return regexp.MustCompile(a.counters).MatchString(counter) })]
	return func(yield func(Options) bool) {
		o := Options{Seed: cmp.Or(firstSeeds[counter], ciSeeds), Replicas: a.replicas, Faults: strings.FieldsFunc(a.faults, func(r rune) bool { return r == ',' })}
		for left := aimedRunsMax; left > 0; o.Seed++ {
			if p, err := draw(o); err == nil && a.suits != nil && !a.suits(&p) {
				continue
			}
			if left--; !yield(o) {
				return
			}
		}
	}
}

// TestChosenSeeds plays seeds that follow from TEST_SEED, or from any text in GALGO_SIM_SEED.
func TestChosenSeeds(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	name := cmp.Or(os.Getenv("GALGO_SIM_SEED"), fmt.Sprint(testenv.Seed()))
	first := 1_000_000 + uint64(crc32.ChecksumIEEE([]byte(name)))
	for i := range uint64(6) {
		run(t, Options{Seed: first + i})
	}
}

func run(t *testing.T, o Options) Result {
	t.Helper()
	r, err := Run(o)
	if err != nil {
		t.Fatal(err)
	}
	if r.Failure != nil {
		t.Fatalf("seed %d: %s\n%s\n%v\nreplay: galgo sim --seed %d --trace%s", r.Seed, r.Plan, strings.Join(r.Events, "\n"), r.Failure, r.Seed, flagsOf(o))
	}
	return r
}

func flagsOf(o Options) (flags string) {
	if o.Replicas > 0 {
		flags += fmt.Sprintf(" --replicas %d", o.Replicas)
	}
	if o.Steps > 0 {
		flags += fmt.Sprintf(" --steps %d", o.Steps)
	}
	if len(o.Faults) > 0 {
		flags += " --faults " + strings.Join(o.Faults, ",")
	}
	if o.Shuffle {
		flags += " --shuffle"
	}
	return flags
}

// pending has counters that no run reaches yet, each with the reason.
var pending = map[string]string{}

// TestSeeds plays the seeds of the tests. Each counter of the coverage has to be above zero: what
// no seed reaches is not tested.
func TestSeeds(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	var mu sync.Mutex
	var sum Coverage
	play := func(t *testing.T, o Options) {
		r := run(t, o)
		mu.Lock()
		defer mu.Unlock()
		sum.Add(&r.Coverage)
	}
	if !t.Run("drawn", func(t *testing.T) {
		for seed := range uint64(ciSeeds) {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				t.Parallel()
				play(t, Options{Seed: seed})
			})
		}
	}) {
		return
	}
	for e, most := range excusedMax {
		if runs := sum.Excuses[string(e)]; runs*100 > most*ciSeeds {
			t.Errorf("%d of %d runs need the excuse %q, but at most %d in a hundred may", runs, ciSeeds, e, most)
		}
	}
	for _, name := range missed(&sum) {
		for o := range aimedAt(name) {
			if !slices.Contains(missed(&sum), name) {
				break
			}
			t.Logf("seed %d%s aims at %s", o.Seed, flagsOf(o), name)
			play(t, o)
		}
	}
	for _, name := range missed(&sum) {
		t.Errorf("no seed reaches %s", name)
	}
	if testing.Verbose() {
		sum.Print(os.Stdout)
	}
}

// missed lists the counters that should not be zero and are.
func missed(c *Coverage) (names []string) {
	for _, counter := range c.Counters() {
		if _, known := pending[counter.Name]; !known && counter.Count == 0 && !strings.HasPrefix(counter.Name, "Excuses/") {
			names = append(names, counter.Name)
		}
	}
	return names
}

// TestPendingAreCounters checks that each name in pending is a counter.
func TestPendingAreCounters(t *testing.T) {
	for name := range pending {
		if !slices.ContainsFunc(new(Coverage).Counters(), func(c Counter) bool { return c.Name == name }) {
			t.Errorf("%s is no counter", name)
		}
	}
}

// TestSameSeedSameRun plays seeds twice: a run follows from its seed and nothing else.
func TestSameSeedSameRun(t *testing.T) {
	t.Parallel()
	for seed := range testenv.Rounds(uint64(12)) {
		o := Options{Seed: seed, Steps: 6000}
		a, b := run(t, o), run(t, o)
		if a.Hash != b.Hash || a.Steps != b.Steps || a.Time != b.Time {
			t.Errorf("seed %d: hash %x after %d steps, then %x after %d", seed, a.Hash, a.Steps, b.Hash, b.Steps)
		}
	}
}

// TestOneFaultAtATime plays each fault alone, on one node and on three.
func TestOneFaultAtATime(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for i, f := range allFaults {
		for _, replicas := range []int{1, 3} {
			if replicas == 1 && slices.Contains(betweenNodes, f) {
				continue
			}
			run(t, Options{Seed: uint64(100 + i), Replicas: replicas, Steps: 8000, Faults: []string{string(f)}})
		}
	}
}

// TestShuffledMembers plays clusters in which the replica index of a node differs from its id, and from group to group.
func TestShuffledMembers(t *testing.T) {
	t.Parallel()
	for seed := range testenv.Rounds(uint64(8)) {
		run(t, Options{Seed: seed, Replicas: 3 + 2*int(seed%2), Steps: 12000, Shuffle: true})
	}
}

// TestSpreadPartitions plays clusters whose nodes lack partitions, without faults and with backups. Few seeds draw those.
func TestSpreadPartitions(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for seed, f := range []string{"none", "none", "backup", "restore"}[:testenv.Rounds(4)] {
		run(t, Options{Seed: uint64(seed), Replicas: 4, Steps: 20000, Faults: []string{"spread", f}})
	}
}

// TestGrowingClusters adds and removes nodes and moves groups, without other faults and with backups.
func TestGrowingClusters(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for seed, f := range []string{"none", "none", "backup", "restore"} {
		run(t, Options{Seed: uint64(seed), Replicas: 3, Steps: 20000, Faults: []string{"grow", f}})
	}
}

// TestKafkaGroups plays each seed twice, because the handlers of Kafka's protocol are not written for the simulator alone.
func TestKafkaGroups(t *testing.T) {
	t.Parallel()
	for seed := range testenv.Rounds(uint64(4)) {
		o := Options{Seed: seed, Replicas: 3, Steps: 15000, Faults: []string{"rebalance", "crash", "client"}}
		if a, b := run(t, o), run(t, o); a.Hash != b.Hash || a.Coverage.RebalancesSettled == 0 {
			t.Errorf("seed %d: hash %x, then %x; %d groups have settled", seed, a.Hash, b.Hash, a.Coverage.RebalancesSettled)
		}
	}
}

func TestOptionsThatAreRefused(t *testing.T) {
	if _, err := Run(Options{Seed: 1, Faults: []string{"gremlins"}}); err == nil || !strings.Contains(err.Error(), "gremlins") {
		t.Errorf("unknown fault: %v", err)
	}
}

func TestTransactionsInScenarios(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	run(t, Options{Seed: 1, Replicas: 3, Steps: 20000, Faults: []string{"transactions", "fork"}})
}
