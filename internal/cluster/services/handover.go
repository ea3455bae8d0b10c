package services

import (
	"context"
	"time"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/sys/clock"
)

// handOverInterval is how often a node looks for revoked partitions that its connected group
// members have finished with and that other members are waiting for. It does not look while
// there are none.
const handOverInterval = 50 * time.Millisecond

// handOver reports those finished revocations to the metadata primary, until ctx ends. If this node is the primary, the
// metadata group finds them itself.
func (s *Services) handOver(ctx context.Context) {
	for e := s.o.Engine; s.o.Clock.Wait(ctx, s.o.Revoking, time.Time{}); {
		for e.View().IsRevoking() && clock.Sleep(ctx, s.o.Clock, handOverInterval) {
			if leader, known := e.MetadataLeader(); known && leader != s.o.Self {
				s.complete(ctx, s.o.Revoked())
			}
		}
	}
}

// complete ignores failures, because the next look finds those revocations again.
func (s *Services) complete(ctx context.Context, finished []metadata.Completion) {
	for _, c := range finished {
		_, responded := clock.Await(ctx, s.o.Clock, s.o.Clock.Now().Add(s.o.Timeout), func(done func(metadata.Response)) {
			s.Router.Metadata(metadata.Request{Operation: schema.OperationCompleteGroupRevocation, Body: c.Encode()}, done)
		})
		if !responded {
			return
		}
	}
}
