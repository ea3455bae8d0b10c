package schema

import "galgo"

// Level is the cluster's feature level, like Kafka's metadata.version: it numbers the sets of
// operations and formats that releases support. A cluster writes only what its level includes, so
// that every node can apply it. The level is never lowered.
//
// A release that adds an operation or a format, or changes the effect of an operation, adds a
// level.
type Level uint8

const (
	// Level1 is the level of the first release.
	Level1 Level = 1
	// Level2 adds the operations of Kafka's protocol, early seals of segments, and bundles.
	Level2 Level = 2
	// Level3 is the first level whose number is stored in the metadata. docs/reference/older-clusters.md lists what
	// it changes.
	Level3 Level = 3
	// Level4 stores the nodes, and the members of each consensus group.
	Level4 Level = 4
	// Level5 keeps a partition that has lost its last messages from giving out their offsets again. docs/reference/older-clusters.md
	// lists what else it changes.
	Level5 Level = 5

	// LevelMax is the highest level to which a cluster of this release raises itself.
	LevelMax = Level3
	// LevelKnown is the highest level that the state machine can apply. It takes galgo cluster upgrade to go beyond LevelMax.
	LevelKnown = Level5
)

// NeedsLevel3 returns the refusal of a feature in a cluster below Level3.
func NeedsLevel3(what string) error {
	return galgo.Errorf(galgo.CodeFeatureUnavailable, "%s needs a cluster at level %d; galgo cluster status shows what holds the level back", what, Level3)
}
