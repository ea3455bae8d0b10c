package engine

import "galgo/internal/metadata/topology"

// DiskID identifies the data directory that has the replicas.
func (r *Replicas) DiskID() topology.DiskID { return r.engine.disk.Node }
