package main

// The benchmark stores only a few gigabytes. With a scrub interval of 20 minutes, the scrub reads
// as many bytes per second as it does on a node with terabytes and the default interval of one
// week.
const (
	scrubOn  = "GALGO_DATA_MAINTENANCE_SCRUB_INTERVAL=20m"
	scrubOff = "GALGO_DATA_MAINTENANCE_SCRUB_ENABLED=false"
)

// scrubStage measures what the scrub costs.
func scrubStage() stage {
	const beside = "galgo without the scrub"
	warm, large, small := sends(1, 4, 1000, 700_000, false), sends(1, 4, 1000, 1_200_000, false), single(32, 120_000, false)
	return stage{
		name: "scrub", ours: galgoNodes(1, scrubOn), theirs: galgoNodes(1, scrubOff), warm: warm, warmed: warm,
		rows: []row{
			{id: "O3", what: "the load of P2 while the scrub reads", beside: beside, must: 0.98, target: 0.98, ours: large, theirs: []job{large}},
			{id: "O4", what: "the load of P9B while the scrub reads", beside: beside, must: 0.98, target: 0.98, ours: small, theirs: []job{small}},
		},
	}
}

// comparisonStage measures the combined cost of the scrub and of comparing state hashes between
// replicas. It needs a cluster, because a single node compares nothing.
func comparisonStage() stage {
	const beside = "galgo without scrub and comparison"
	warm, large, small := sends(1, 4, 1000, 300_000, false), sends(1, 4, 1000, 600_000, false), single(32, 60_000, false)
	return stage{
		name: "comparison", ours: galgoNodes(3, scrubOn), theirs: galgoNodes(3, scrubOff, "GALGO_CLUSTER_COMPARE_INTERVAL=0s"), warm: warm, warmed: warm,
		rows: []row{
			{id: "O5", what: "the load of P2, three nodes that scrub and compare", beside: beside, must: 0.98, target: 0.98, ours: large, theirs: []job{large}},
			{id: "O6", what: "the load of P9B, three nodes that scrub and compare", beside: beside, must: 0.98, target: 0.98, ours: small, theirs: []job{small}},
		},
	}
}
