package broker

import (
	"strconv"

	"galgo/internal/metadata/schema"
	"galgo/internal/observe/problem"
)

// CheckPromisedReplicas reports the topics whose settings promise more copies than the cluster keeps. Such a topic comes from an
// earlier release, from galgo dev or from a larger cluster. It goes on, because refusing its sends would help nobody.
func (b *Broker) CheckPromisedReplicas(l *problem.List) {
	if b.options.Topics.PretendReplicas {
		return
	}
	view, rules, topics, reported := b.backend.View(), b.ReplicaRules(), Listing{Of: LevelTopic}, 0
	topics.walk(view, func(e Entry) bool {
		o := &e.Topic.Options
		copies := rules.Of(o)
		inSync, _ := strconv.Atoi(o.Configs.Get(schema.ConfigInSync))
		promise := ""
		switch {
		case inSync > copies/2+1:
			promise = schema.ConfigInSync + "=" + strconv.Itoa(inSync)
		case o.DeclaredFactor() > copies:
			promise = "a replication factor of " + strconv.Itoa(o.DeclaredFactor())
		}
		if first, ok := view.Partition(e.Topic, 0); ok && promise != "" {
			p := l.Add(problem.ReplicasMissing, "", "topic %q asks for %s, and the number of its replicas is %d", e.FullName(), promise, copies)
			p.Examples, p.Private = []uint64{first.Group}, true
			reported++
		}
		return reported < heldTopicsMax
	})
}
