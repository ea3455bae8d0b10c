package engine

import "galgo/internal/metadata"

// DiskID identifies the data directory that has the replicas.
func (r *Replicas) DiskID() metadata.DiskID { return r.engine.disk.Node }
