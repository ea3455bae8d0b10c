package broker

import (
	"context"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// Mirrors runs the mirrors of a node; see mirror.Service. It checks no permission. Its errors are a *galgo.Error with a text
// for the client.
type Mirrors interface {
	Create(ctx context.Context, by schema.Actor, r adminapi.MirrorRequest) (adminapi.MirrorPlan, error)
	// Update returns an empty plan if only the rate or the pause changes.
	Update(ctx context.Context, r adminapi.MirrorRequest) (adminapi.MirrorPlan, error)
	Delete(ctx context.Context, r adminapi.MirrorDeletion) error
	// List and Status ask all nodes.
	List(ctx context.Context) ([]adminapi.Mirror, error)
	Status(ctx context.Context, name string) (adminapi.Mirror, error)
	// Local does not wait. Its lag, bytes and delays are those of this node, and only the metadata primary has omissions and
	// stray writes.
	Local() []adminapi.Mirror
	// Accept goes on after stops for expired records or tombstones, and tries unreadable and truncated partitions again.
	Accept(ctx context.Context, r adminapi.MirrorTopics) (accepted int, _ error)
	// Promote makes one attempt. Clients repeat it after a lost response, so it is done for topics that are open already.
	Promote(ctx context.Context, r adminapi.PromoteRequest) (adminapi.Promotion, error)
	Verify(ctx context.Context, r adminapi.VerifyMirrorRequest) (adminapi.MirrorVerification, error)
}

// PointOf is backend.Backend.Point. The caller checks the permission.
func PointOf(ctx context.Context, c *Conn, group, op uint64) *partition.Point {
	p, _ := Await(ctx, c, func(done func(*partition.Point)) { c.broker.backend.Point(group, op, done) }, nil)
	return p
}
