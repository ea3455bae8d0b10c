package metadata

import (
	"maps"

	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// The configs of all nodes that replace a default of their settings. They need schema.ExplicitRules. The first two have the
// names of the settings, and apply where those are auto.
const (
	ConfigRegistryAddress = "schemas.address"
	ConfigSCRAM           = "kafka.scram"
	ConfigAnyNamespace    = "schemas.any_namespace"
)

// keptDefaults is what the raise to Level7 stores in a cluster that began below Level6, so that it opens no port, stores no
// further keys, and refuses no schema that the cluster has taken so far.
const keptDefaults schema.TopicConfigs = ConfigSCRAM + "=false\n" + ConfigRegistryAddress + "=off\n" + ConfigAnyNamespace + "=true\n"

// IsNodeDefault reports whether a config of all nodes is one of those above.
func IsNodeDefault(name string) bool { return keptDefaults.Get(name) != "" }

// NodeDefaults says how the defaults of a cluster differ from those of a new one, for which it is zero.
type NodeDefaults struct {
	NoRegistry   bool // The schema registry has no port.
	NoSCRAM      bool
	AnyNamespace bool // A new Avro schema may have any namespace.
	IggyNames    bool // The cluster and a single node are shown under Iggy's names. That ends with Level7.
}

// NodeDefaults returns what applies where the settings of a node say nothing. All nodes agree on it, also one that joins
// later or gets a new disk.
func (v *View) NodeDefaults() NodeDefaults {
	explicit, configs := v.s.level.Has(schema.ExplicitRules), v.s.configs.Of(ConfigsOfNode, "")
	old := !explicit && v.s.firstLevel == 0
	if old {
		configs = keptDefaults
	}
	return NodeDefaults{
		NoRegistry: configs.Get(ConfigRegistryAddress) == "off", NoSCRAM: configs.Get(ConfigSCRAM) == "false",
		AnyNamespace: configs.Get(ConfigAnyNamespace) == "true", IggyNames: old,
	}
}

// storeNodeDefaults replaces firstLevel by configs. A cluster without a root user has served nobody, and so is a new one.
func (s *state) storeNodeDefaults() {
	if s.rooted && s.firstLevel == 0 {
		s.configs.put(ConfigSet{Scope: ConfigsOfNode, Values: joinConfigs(s.configs.Of(ConfigsOfNode, ""), keptDefaults)})
	}
	s.firstLevel = 0
}

func joinConfigs(a, b schema.TopicConfigs) schema.TopicConfigs {
	return schema.NewTopicConfigs(maps.Collect((a + b).All))
}

func (s *state) firstLevelSize() int {
	if s.firstLevel == 0 {
		return 0
	}
	return 1 + 1
}

func (s *state) appendFirstLevel(b []byte) []byte { return append(b, byte(s.firstLevel)) }

func (s *state) decodeFirstLevel(r *stored.Reader) {
	s.firstLevel = schema.Level(r.Uint8())
	if r.Err() == nil && (!s.rooted || s.firstLevel != schema.Level6 || s.level != schema.Level6) {
		r.Fail(stored.ErrCorrupt, "the first level is %d, in a cluster at level %d", s.firstLevel, s.level)
	}
}
