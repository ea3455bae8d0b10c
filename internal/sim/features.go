package sim

import (
	"fmt"
	"slices"

	"galgo/internal/metadata/schema"
)

// A feature is a part of galgo that only some runs use. Its name in Options.Faults adds it to a run, and replaces no drawn fault.
type feature string

const (
	featureSpread       feature = "spread"       // each partition is on some of the nodes
	featureGrow         feature = "grow"         // nodes join and leave, and groups move among them
	featureTransactions feature = "transactions" // transactional producers, ACLs and quotas
	featureGather       feature = "gather"       // even small batches get direct writes
	featureRebalance    feature = "rebalance"    // the members of Kafka groups
	featureSchemas      feature = "schemas"      // clients of the schema registry
	featureQueues       feature = "queues"
	featureMirrors      feature = "mirrors" // the cluster follows a source
	featureTier         feature = "tier"    // topics have local_retention, and the cluster makes backups
	featureShrink       feature = "shrink"  // nodes compress the batches that they receive
)

// features says how often a seed draws each feature. No draw depends on another, so that every
// combination occurs. A feature takes most steps of its run, so about a third of the runs have none from rebalance to tier: those
// reach the rare states of consensus and storage.
var features = []struct {
	name  feature
	oneIn int
}{
	{featureSpread, 8},
	{featureGrow, 6},
	{featureTransactions, 6},
	{featureGather, 8},
	{featureRebalance, 10},
	{featureSchemas, 5},
	{featureQueues, 4},
	{featureMirrors, 8},
	{featureTier, 5},
	{featureShrink, 6},
}

// takeFeatures removes the names of features from the faults, and returns those of the run. Only options without any name draw
// features, because a run with names is aimed at something that they would dilute.
func (o *Options) takeFeatures() map[feature]bool {
	draws, rng := len(o.Faults) == 0, stream(o.Seed, partFeatures)
	has := map[feature]bool{}
	for _, f := range features {
		drawn := oneIn(rng, f.oneIn) && draws
		if o.takeFault(string(f.name)) || drawn {
			has[f.name] = true
		}
	}
	if draws && (o.Replicas > 0 || o.Shuffle) { // They would replace the number and the order of the nodes.
		has[featureSpread], has[featureGrow] = false, false
	}
	return has
}

// preferSmall gives a run with the tier or a mirror few nodes, so that the same steps move more segments and records.
func (o *Options) preferSmall(has map[feature]bool) {
	switch {
	case o.Replicas > 0 || !has[featureTier] && !has[featureMirrors]:
	case has[featureGrow] || has[featureSpread]:
		o.Replicas = 4
	default:
		o.Replicas = pick(stream(o.Seed, partTier), 1, 1, 3, 3, 3)
	}
}

// A trait is something that the summary of many runs counts.
type trait struct {
	name string
	has  func(*world) bool
}

// traits are in rows for the level, the members, and the features. They describe the run as it was played, and not what was
// drawn: one feature may displace another.
var traits = [][]trait{
	append(levelTraits(),
		trait{"a new cluster", func(w *world) bool { return w.plan.cluster.isNew() }},
		trait{"an upgrade", func(w *world) bool { return !w.plan.cluster.isNew() }},
		trait{"a crash during the raise", func(w *world) bool { return w.cover.CrashesInRaise > 0 }},
	),
	{
		{"one node", func(w *world) bool { return w.plan.replicas == 1 }},
		{"fixed members", func(w *world) bool { return w.plan.replicas > 1 && !w.plan.isSpread() }},
		{"spread", func(w *world) bool { return w.plan.isSpread() && !w.plan.grows }},
		{"grow", func(w *world) bool { return w.plan.grows }},
	},
	{
		{"compaction", func(w *world) bool { return w.plan.work.compaction.keys > 0 }},
		{"backup", func(w *world) bool { return w.plan.faults[faultBackup] }},
		{"restore", func(w *world) bool { return w.plan.faults[faultRestore] }},
		{"transactions", func(w *world) bool { return w.plan.work.transactions.producers > 0 }},
		{"gather", func(w *world) bool { return w.plan.features[featureGather] }},
		{"rebalance", func(w *world) bool { return w.plan.work.rebalances.groups > 0 }},
		{"schemas", func(w *world) bool { return w.plan.schemas }},
		{"queues", func(w *world) bool { return w.queues != nil }},
		{"mirrors", func(w *world) bool { return w.mirrors != nil }},
		{"tier", func(w *world) bool { return w.tier != nil }},
		{"shrink", func(w *world) bool { return w.cover.CompressedAtEntry > 0 }},
	},
}

func levelTraits() (all []trait) {
	for level := schema.LevelServed; level <= schema.LevelKnown; level++ {
		all = append(all, trait{fmt.Sprint("level ", level), func(w *world) bool { return w.level() == level }})
	}
	return all
}

// TraitNames returns what Result.Traits may have, in rows for the level, the members, and the features.
func TraitNames() [][]string {
	rows := make([][]string, len(traits))
	for i, row := range traits {
		for _, t := range row {
			rows[i] = append(rows[i], t.name)
		}
	}
	return rows
}

func (w *world) traits() (names []string) {
	for _, t := range slices.Concat(traits...) {
		if t.has(w) {
			names = append(names, t.name)
		}
	}
	return names
}
