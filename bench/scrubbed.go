package main

// scrubStage measures what the scrub costs. With an interval of 20 minutes the few gigabytes of this stage are read as
// fast as some terabytes are with the default of a week.
func scrubStage() stage {
	const beside = "galgo without the scrub"
	warm, large, small := sends(1, 4, 1000, 700_000, false), sends(1, 4, 1000, 1_200_000, false), single(32, 120_000, false)
	return stage{
		name: "scrub", warm: warm, warmed: warm,
		ours: galgoNodes(1, "GALGO_DATA_MAINTENANCE_SCRUB_INTERVAL=20m"), theirs: galgoNodes(1, "GALGO_DATA_MAINTENANCE_SCRUB_ENABLED=false"),
		rows: []row{
			{id: "O3", what: "the load of P2 while the scrub reads", beside: beside, must: 0.98, target: 0.98, ours: large, theirs: []job{large}},
			{id: "O4", what: "the load of P9B while the scrub reads", beside: beside, must: 0.98, target: 0.98, ours: small, theirs: []job{small}},
		},
	}
}
