package peer

import (
	"context"
	"net"
	"sync"
	"time"

	"galgo/internal/vsr/membership"
)

// stopping is the state of StopCluster.
type stopping struct {
	mu     sync.Mutex
	untold membership.NodeSet
	end    *time.Timer // It runs once nobody is untold.
}

// StopCluster tells the nodes that dial this one that it has founded a second cluster. It follows Run, or takes its place.
// It closes the listener and returns when ctx ends, or RedialWithin after the last of the known peers has been told.
func (l *Links) StopCluster(ctx context.Context, listener net.Listener) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s := &stopping{untold: l.Peers(), end: time.AfterFunc(RedialWithin, cancel)}
	defer s.end.Stop()
	if !s.untold.Empty() {
		s.end.Stop()
	}
	l.stopping.Store(s)
	return l.acceptOnly(ctx, listener)
}

// noteStopped counts a dialer as told, unless it has yet to read its members, and so cannot know that it is meant.
func (l *Links) noteStopped(d *dialer, in *introduction) {
	if d.joins || d.isDiscovery(in) || in.admitted == 0 || !l.isMember(in.disk) {
		return
	}
	s := l.stopping.Load()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.untold.Has(d.from) {
		if s.untold = s.untold.Without(d.from); s.untold.Empty() {
			s.end.Reset(RedialWithin)
		}
	}
}

func (l *Links) isMember(disk DiskID) bool {
	l.nodes.Lock()
	defer l.nodes.Unlock()
	_, named := l.table.WithDisk(disk)
	return named && disk != DiskID{}
}
