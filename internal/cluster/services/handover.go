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

// HandOver reports those finished revocations to the metadata primary, until ctx ends. If this node is the primary, the
// metadata group finds them itself. revoking has the signals of engine.Options.Revoking.
func (s *Services) HandOver(ctx context.Context, revoking <-chan struct{}, finished func() []metadata.Completion) {
	for e := s.o.Engine; s.o.Clock.Wait(ctx, revoking, time.Time{}); {
		for e.View().IsRevoking() && clock.Sleep(ctx, s.o.Clock, handOverInterval) {
			if leader, known := e.MetadataLeader(); known && leader != s.o.Self {
				s.complete(ctx, finished())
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
