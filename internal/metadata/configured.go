package metadata

import (
	"cmp"

	"galgo"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// ConfiguredTopic is the body of schema.OperationCreateConfiguredTopic.
type ConfiguredTopic = newTopic

func (n newTopic) Append(b []byte) []byte { return append(b, n.encode()...) }

// configuredPartitionsAt returns how many partitions one of these operations may create at a level.
func configuredPartitionsAt(level schema.Level) uint32 {
	if !level.Has(schema.StrictTopics) {
		return PartitionsPerRequestMax
	}
	return ConfiguredPartitionsMax
}

func (m *Machine) createConfiguredTopic(c call, req newTopic) result {
	var err error // The defaults may have changed since the proposer read them.
	if req.Options, err = req.Options.FollowingDefaults(req.Options.Configs.Inherited(), m.s.configs.TopicDefaults(), req.Partitions); err != nil {
		return rejected(codeOf(err))
	}
	c.placement = req.Nodes.byReplicaIndex(&m.s, c.placement)
	made := m.createTopic(c, req, configuredPartitionsAt(m.s.level))
	req.Nodes.pin(&m.s, c.user, made.changes)
	made.payload, made.partitions = nil, 0
	return made
}

// TopicAlteration is the body of schema.OperationAlterTopic. It is a compare-and-set: it replaces
// the options of a topic and adds partitions if the topic is unchanged since the proposer read it.
// Otherwise it fails with a retriable code.
//
//	off  size  field
//	  0     1  version     1, or from level 7 on 2 with a name
//	  1     4  stream
//	  5     4  topic
//	  9     8  created at
//	 17     4  partitions  as seen
//	 21     4  added       0..1000, or from level 5 up to 10000
//	 25  44+n  options     as seen, schema.TopicOptions.AppendState
//	     44+n  options     from now on
//	      1+n  name        from now on; only in version 2
//	      4+n  nodes       of the added partitions, as in a new topic
type TopicAlteration struct {
	Stream, Topic     uint32
	CreatedAt         uint64
	Partitions, Added uint32
	From, To          schema.TopicOptions
	Nodes             RequestedNodes
	Name              string // empty keeps it
}

const renamingVersion = 2

// Altered returns an alteration that is conditional on the topic's current state.
func (t *Topic) Altered(to schema.TopicOptions, added uint32) TopicAlteration {
	return TopicAlteration{Stream: t.Stream, Topic: t.ID, CreatedAt: t.CreatedAt, Partitions: t.Partitions, Added: added, From: t.Options, To: to}
}

// NameOf returns the name that the topic has afterwards.
func (a TopicAlteration) NameOf(t *Topic) string { return cmp.Or(a.Name, t.Name) }

func (a TopicAlteration) Append(b []byte) []byte {
	version := uint8(stored.BodyVersion)
	if a.Name != "" {
		version = renamingVersion
	}
	b = le.AppendUint32(le.AppendUint32(append(b, version), a.Stream), a.Topic)
	b = le.AppendUint32(le.AppendUint32(le.AppendUint64(b, a.CreatedAt), a.Partitions), a.Added)
	b = a.To.AppendState(a.From.AppendState(b))
	if a.Name != "" {
		b = stored.AppendName(b, a.Name)
	}
	return a.Nodes.append(b)
}

// DecodeTopicAlteration is the inverse of Append.
func DecodeTopicAlteration(body []byte) (TopicAlteration, error) {
	r := stored.NewReader("alter topic body", body)
	version := r.VersionUpTo(renamingVersion)
	a := TopicAlteration{r.Uint32(), r.Uint32(), r.Uint64(), r.Uint32(), r.Uint32(), stored.ReadTopicOptions(r), stored.ReadTopicOptions(r), nil, ""}
	if version == renamingVersion {
		a.Name = r.Name(1, galgo.NameMax)
	}
	a.Nodes = readRequestedNodes(r, a.Added)
	return a, r.End()
}

// renameAndAlterTopic undoes the rename if the rest of the alteration is refused.
func (m *Machine) renameAndAlterTopic(c call, a TopicAlteration) result {
	if !m.s.level.Has(schema.WholeChanges) {
		return rejected(galgo.CodeFeatureUnavailable)
	}
	stream, topic := galgo.NumericID(a.Stream), galgo.NumericID(a.Topic)
	old, _ := m.s.catalog.topic(stream, topic)
	registry := m.s.registry.Clone()
	res := m.changeTopic(c, stream, topic, &a.Name, func(t *Topic) (schema.TopicOptions, error) { return t.Options, nil })
	if res.code != galgo.CodeOK {
		return res
	}
	a.Name = ""
	res = m.alterTopic(c, a)
	if res.code != galgo.CodeOK {
		m.s.registry = registry
		m.s.catalog.putTopic(old)
	}
	return res
}

func (m *Machine) alterTopic(c call, a TopicAlteration) (res result) {
	if a.Name != "" {
		return m.renameAndAlterTopic(c, a)
	}
	stream, topic := galgo.NumericID(a.Stream), galgo.NumericID(a.Topic)
	old, code := m.s.catalog.topic(stream, topic)
	if code == galgo.CodeOK { // The fence for an alteration comes after its plan.
		a.From, a.To = a.From.WithKeyMoves(old.Options.KeyMoves()), a.To.WithKeyMoves(old.Options.KeyMoves())
	}
	rule := RuleConfigureTopic
	if a.Added > 0 && a.To.Configs == a.From.Configs {
		rule = RuleAddPartitions
	}
	var err error
	if m.s.level.Has(schema.StrictTopics) {
		a.To.Configs, err = a.To.Configs.Succeeding(a.From.Configs, c.timestamp)
	}
	switch {
	case code != galgo.CodeOK:
		return rejected(code)
	case !m.s.authorizer().allows(c.user, rule, old.Stream, old.ID) && !m.s.authorizer().mayRaiseReplicas(c.user, &a):
		return rejected(galgo.CodeUnauthorized)
	case m.s.restore.has(old):
		return rejected(CodeRestoring)
	case old.CreatedAt != a.CreatedAt || old.Partitions != a.Partitions || old.Options != a.From:
		return outdated()
	case m.s.isMirrored(old) && mirrors.Overwrites(&a.From, &a.To, m.s.level):
		return rejected(galgo.CodeTopicMirrored)
	case m.s.breaksProtection(old, &a.To):
		return rejected(galgo.CodeTopicProtected)
	case err != nil:
		return rejected(codeOf(err))
	case m.s.lacksFence(old, old.Partitions, a.To.KeyHash):
		return outdated()
	case a.Added > 0:
		c.placement = a.Nodes.byReplicaIndex(&m.s, c.placement)
		res = m.createPartitions(c, schema.PartitionsRequest{Stream: stream, Topic: topic, Count: a.Added}, configuredPartitionsAt(m.s.level))
		if res.code != galgo.CodeOK {
			return res
		}
		a.Nodes.pin(&m.s, c.user, res.changes)
	}
	grown, _ := m.s.catalog.topic(stream, topic)
	t := *grown
	t.Options = m.s.normalized(a.To.DeclaringHash(&a.From, m.s.level), t.Partitions)
	m.s.endKeyMove(old, &t)
	m.s.catalog.putTopic(&t)
	res.changes = append(res.changes, Change{Kind: TopicUpdated, Stream: t.Stream, Topic: t.ID})
	return res
}
