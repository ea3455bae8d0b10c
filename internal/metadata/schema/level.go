package schema

// Level is the cluster's feature level, like Kafka's metadata.version: it numbers the sets of
// operations and formats that releases support. A cluster writes only what its level includes, so
// that every node can apply it. The level is never lowered.
//
// A release that adds an operation or a format, or changes the effect of an operation, adds a
// level, and its capabilities. Only replay, the formats and package upgrade know a level below the newest.
type Level uint8

// The levels. Level3 is the first whose number is stored in the metadata.
const (
	Level1 Level = 1 + iota
	Level2
	Level3
	Level4
	Level5
	Level6
	Level7

	// LevelServed is the lowest level at which a node serves clients: that of the previous release, for a rolling upgrade.
	// A cluster below it is raised first.
	LevelServed = Level6
	// LevelKnown is the highest level that the state machine can apply. A new cluster begins there.
	LevelKnown = Level7
)

// IsServed reports whether a node serves clients at this level.
func (l Level) IsServed() bool { return l >= LevelServed }
