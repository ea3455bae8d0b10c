package node

import (
	"errors"

	"galgo/internal/broker/topics"
	"galgo/internal/config"
	"galgo/internal/metadata"
	"galgo/internal/mirror"
	"galgo/internal/mirror/acls"
	"galgo/internal/mirror/schemasync"
	"galgo/internal/mirror/source"
	"galgo/internal/sys/clock"
)

// newMirrors needs the backend. The broker must exist before the service is used.
func newMirrors(n *Node) *mirror.Service {
	o := mirror.Options{
		Backend: n.backend, Local: n.engine, Open: n.extras.openSource, Sealer: n.sealer, BatchMax: n.cfg.BatchLimit().Bytes, Memory: n.cfg.JobMemory(),
		Compress: func(group uint64, batch []byte) []byte { return n.broker.CompressAtEntry(group, batch) },
		Defaults: metadata.Defaults{
			MinReplicas: n.cfg.Cluster.ReplicasFloor(), Unsynced: n.cfg.Partition.Durability == config.DurabilityMemory, CheckConfig: topics.CheckConfig,
		},
		Copiers: func() []mirror.Copier {
			return []mirror.Copier{acls.New(n.broker, n.backend), schemasync.New(n.broker)}
		},
		Offers: func() mirror.Offers {
			return mirror.Offers{SCRAM: n.resolved().SCRAM, Registry: n.announced.Load() && n.bound.Schemas != ""}
		},
		Clock: clock.System{}, Random: randomUint64, Log: n.log, Cold: n.tier.cache,
	}
	if n.cluster != nil {
		o.Peers = n.cluster.services.Load().MirrorPeers()
	}
	return mirror.New(o)
}

func (x Extras) openSource(c source.Config) (source.Cluster, error) {
	if x.OpenSource == nil {
		return nil, errors.New("this node is built for tests, without the client that a mirror needs; use the galgo binary or package embedded")
	}
	return x.OpenSource(c)
}
