package client

import (
	"context"

	"galgo/internal/api/adminapi"
)

// Mirrors returns the status of all mirrors, with the topics that the user may see. It needs the permission read_servers, as
// [Admin.Mirror] does. The other calls for mirrors need manage_servers, manage_streams and manage_users, and may take 30 s.
func (a Admin) Mirrors(ctx context.Context) ([]Mirror, error) {
	r, err := ask[struct{ Mirrors []Mirror }](ctx, a.c, "list the mirrors", adminapi.ListMirrors, adminapi.None{})
	return r.Mirrors, err
}

// Mirror returns the status of one mirror.
func (a Admin) Mirror(ctx context.Context, name string) (Mirror, error) {
	return ask[Mirror](ctx, a.c, "get the mirror", adminapi.GetMirror, adminapi.NamedMirror{Name: name})
}

// CreateMirror checks a source and begins to copy it. It does not wait for the copy.
func (a Admin) CreateMirror(ctx context.Context, r MirrorRequest) (MirrorPlan, error) {
	return ask[MirrorPlan](ctx, a.c, "create the mirror", adminapi.CreateMirror, r.internal())
}

// UpdateMirror replaces all settings of a mirror, so begin with those that [Admin.Mirror] returns, and give them as IfSettings.
// The plan is empty if only Rate or Paused change.
func (a Admin) UpdateMirror(ctx context.Context, r MirrorRequest) (MirrorPlan, error) {
	return ask[MirrorPlan](ctx, a.c, "update the mirror", adminapi.UpdateMirror, r.internal())
}

func (r *MirrorRequest) internal() adminapi.MirrorRequest {
	return adminapi.MirrorRequest{
		Name: r.Name, MirrorSettings: *internalSettings(&r.MirrorSettings), Credentials: (*adminapi.MirrorCredentials)(r.Credentials), DryRun: r.DryRun,
		IfSettings: internalSettings(r.IfSettings),
	}
}

func internalSettings(s *MirrorSettings) *adminapi.MirrorSettings {
	if s == nil {
		return nil
	}
	return &adminapi.MirrorSettings{
		Brokers: s.Brokers, Security: adminapi.MirrorSecurity(s.Security), Topics: s.Topics, Exclude: s.Exclude,
		Rate: s.Rate, ACLs: s.ACLs, Registry: s.Registry, Without: s.Without, Whole: s.Whole, LocalRetention: s.LocalRetention, Paused: s.Paused,
	}
}

// DeleteMirror deletes a mirror and its credentials.
func (a Admin) DeleteMirror(ctx context.Context, r MirrorDeletion) error {
	return tell(ctx, a.c, "delete the mirror", adminapi.DeleteMirror, adminapi.MirrorDeletion(r))
}

// AcceptMirrorLoss lets stopped partitions go on without the records or tombstones that have expired at the source, and tries
// unreadable ones again. It returns their number.
func (a Admin) AcceptMirrorLoss(ctx context.Context, of MirrorTopics) (int, error) {
	r, err := ask[adminapi.AcceptedLoss](ctx, a.c, "accept the loss", adminapi.AcceptMirrorLoss, adminapi.MirrorTopics(of))
	return r.Partitions, err
}

// PromoteMirror makes one attempt to open mirrored topics for sends. Repeat it until the result is Done.
func (a Admin) PromoteMirror(ctx context.Context, r PromoteRequest) (Promotion, error) {
	return ask[Promotion](ctx, a.c, "promote the mirror", adminapi.PromoteMirror, adminapi.PromoteRequest{
		MirrorTopics: adminapi.MirrorTopics(r.MirrorTopics), Lost: r.Lost, PartialTransactions: r.PartialTransactions, Force: r.Force, DryRun: r.DryRun,
		Consistent: r.Consistent || r.Lost && !r.PartialTransactions, // A node of 0.5.0 has the other default.
	})
}

// VerifyMirror compares a part of a mirror with its source. Repeat it with the Cursor of each result until that is empty.
func (a Admin) VerifyMirror(ctx context.Context, r VerifyMirrorRequest) (MirrorVerification, error) {
	return ask[MirrorVerification](ctx, a.c, "verify the mirror", adminapi.VerifyMirror,
		adminapi.VerifyMirrorRequest{MirrorTopics: adminapi.MirrorTopics(r.MirrorTopics), Cursor: r.Cursor})
}
