package admin

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/permission"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

func (c Caller) createMirror(r adminapi.MirrorRequest) (adminapi.MirrorPlan, error) {
	return c.putMirror("create mirror", &r, func(ctx context.Context, m broker.Mirrors) (adminapi.MirrorPlan, error) {
		return m.Create(ctx, c.Session().Actor, r)
	})
}

func (c Caller) updateMirror(r adminapi.MirrorRequest) (adminapi.MirrorPlan, error) {
	return c.putMirror("update mirror", &r, func(ctx context.Context, m broker.Mirrors) (adminapi.MirrorPlan, error) { return m.Update(ctx, r) })
}

// putMirror audits a dry run too, because it connects to the source.
func (c Caller) putMirror(action string, r *adminapi.MirrorRequest, put mirrorCall[adminapi.MirrorPlan]) (adminapi.MirrorPlan, error) {
	misplaced := checkNoSecrets(&r.MirrorSettings)
	plan, err := manageMirrors(c, func(ctx context.Context, m broker.Mirrors) (adminapi.MirrorPlan, error) {
		switch {
		case misplaced != nil:
			return adminapi.MirrorPlan{}, misplaced
		case len(r.Brokers) == 0: // Kafka's clients would take a default address.
			return adminapi.MirrorPlan{}, galgo.Errorf(galgo.CodeInvalidConfiguration, "the source has no address; give host:port of at least one broker")
		}
		err := c.checkLocalRetention(r.LocalRetention)
		if err != nil {
			return adminapi.MirrorPlan{}, err
		}
		return put(ctx, m)
	})
	about := []slog.Attr{slog.Bool("acls", r.ACLs), slog.Bool("paused", r.Paused), slog.Bool("dry_run", r.DryRun)}
	if misplaced == nil {
		about = append(about, auditedText("brokers", strings.Join(r.Brokers, ",")))
	}
	c.auditMirror(action, adminapi.MirrorTopics{Name: r.Name, Topics: r.Topics}, err, about...)
	plan.Topics = orEmpty(plan.Topics)
	return plan, err
}

func (c Caller) checkLocalRetention(value string) error {
	if value == "" {
		return nil
	}
	o, err := schema.DefaultTopicOptions().Update(schema.AppendOption(nil, galgo.OptionLocalRetention, galgo.StringValue(value)))
	if err != nil {
		return err
	}
	if !o.Configs.Tiered() {
		return galgo.Errorf(galgo.CodeInvalidOptionValue, "a mirror cannot turn %s off; leave the setting empty, and turn it off for each topic", galgo.OptionLocalRetention)
	}
	return broker.CheckTier(c.Query, nil, &o)
}

// checkNoSecrets refuses credentials among the settings, which are stored and shown as they are. It quotes none of them.
func checkNoSecrets(s *adminapi.MirrorSettings) error {
	switch {
	case strings.Contains(strings.Join(s.Brokers, "")+s.Registry+s.Security.TokenURL, "@"):
		return galgo.Errorf(galgo.CodeInvalidConfiguration, "an address of the source contains a login; give that as the credentials, which are stored encrypted")
	case strings.Contains(s.Security.CA+s.Security.Certificate, "PRIVATE KEY"):
		return galgo.Errorf(galgo.CodeInvalidConfiguration, "the CA or the certificate contains a private key; give the key separately, so that it is stored encrypted")
	}
	return nil
}

func (c Caller) deleteMirror(r adminapi.MirrorDeletion) error {
	_, err := manageMirrors(c, func(ctx context.Context, m broker.Mirrors) (adminapi.None, error) {
		return adminapi.None{}, m.Delete(ctx, r)
	})
	c.auditMirror("delete mirror", adminapi.MirrorTopics{Name: r.Name}, err, slog.Bool("with_topics", r.WithTopics))
	return err
}

func (c Caller) acceptMirrorLoss(r adminapi.MirrorTopics) (adminapi.AcceptedLoss, error) {
	n, err := manageMirrors(c, func(ctx context.Context, m broker.Mirrors) (int, error) { return m.Accept(ctx, r) })
	c.auditMirror("accept mirror loss", r, err, slog.Int("partitions", n))
	return adminapi.AcceptedLoss{Partitions: n}, err
}

// promoteMirror does not audit an attempt that only waits, or hours of them would displace the other records.
func (c Caller) promoteMirror(r adminapi.PromoteRequest) (adminapi.Promotion, error) {
	closed := false
	p, err := manageMirrors(c, func(ctx context.Context, m broker.Mirrors) (adminapi.Promotion, error) {
		before := countClosed(m, r.Name)
		defer func() { closed = countClosed(m, r.Name) != before }()
		return m.Promote(ctx, r)
	})
	if err != nil || !r.DryRun && (p.Done || closed) {
		c.auditMirror("promote mirror", r.MirrorTopics, err, slog.Bool("lost", r.Lost), slog.Bool("consistent", r.Lost && !r.PartialTransactions), slog.Bool("force", r.Force), slog.Bool("dry_run", r.DryRun))
	}
	p.Topics = orEmpty(p.Topics)
	return p, err
}

// countClosed counts the topics of a mirror whose promotion has begun.
func countClosed(all broker.Mirrors, name string) (n int) {
	for _, m := range all.Local() {
		for _, t := range m.Topics {
			if m.Name == name && !t.Follows() {
				n++
			}
		}
	}
	return n
}

func (c Caller) verifyMirror(r adminapi.VerifyMirrorRequest) (adminapi.MirrorVerification, error) {
	v, err := manageMirrors(c, func(ctx context.Context, m broker.Mirrors) (adminapi.MirrorVerification, error) {
		return m.Verify(ctx, r)
	})
	if err != nil || r.Cursor == "" {
		c.auditMirror("verify mirror", r.MirrorTopics, err)
	}
	return v, err
}

func (c Caller) auditMirror(action string, of adminapi.MirrorTopics, err error, more ...slog.Attr) {
	about := []slog.Attr{auditedText("mirror", of.Name)}
	if len(of.Topics) > 0 {
		about = append(about, auditedText("topics", strings.Join(of.Topics, ",")))
	}
	c.audit(action, auditedCode(err), slices.Concat(about, more)...)
}

// checkMirrorRights demands a full administrator. A mirror makes the nodes connect to any address, and it creates topics,
// commits and ACLs of any name.
func (c Caller) checkMirrorRights() error {
	lacks := func(name permission.Name) error {
		return galgo.Errorf(galgo.CodeUnauthorized, "%s, which managing a mirror needs", permission.Lacking(name))
	}
	switch {
	case !c.allows(metadata.RuleManageServer):
		return broker.ErrorOf(galgo.CodeUnauthorized)
	case !c.allows(metadata.RuleCreateStream):
		return lacks(permission.ManageStreams)
	case !c.allows(metadata.RuleManageUsers):
		return lacks(permission.ManageUsers)
	}
	return nil
}

type mirrorCall[T any] = func(context.Context, broker.Mirrors) (T, error)

// manageMirrors checks the rights in a fresh view, because the ops of mirrors name no user.
func manageMirrors[T any](c Caller, call mirrorCall[T]) (none T, _ error) {
	if err := c.Refresh(); err != nil {
		return none, err
	}
	if err := c.checkMirrorRights(); err != nil {
		return none, err
	}
	return callMirrors(c, call)
}

// callMirrors limits the time of a call, which may wait for the source or for a quorum.
func callMirrors[T any](c Caller, call mirrorCall[T]) (none T, _ error) {
	o := c.Options()
	if o.Mirrors == nil {
		return none, galgo.Errorf(galgo.CodeFeatureUnavailable, "this server runs no mirrors; galgo server does")
	}
	ctx, cancel := context.WithCancelCause(c.Context())
	defer cancel(nil)
	defer o.Clock.AfterFunc(adminapi.MirrorTimeout, func() { cancel(errors.New("no response in time")) }).Stop()
	c.Flush()
	result, err := call(ctx, o.Mirrors)
	switch _, coded := galgo.CodeOf(err); {
	case err == nil || coded:
		return result, err
	case ctx.Err() != nil:
		return none, galgo.Errorf(galgo.CodeTransientNotCommitted,
			"the cluster or the source has not responded within %v; galgo mirror status shows whether the request has taken effect", adminapi.MirrorTimeout)
	}
	return none, galgo.Errorf(galgo.CodeError, "%v", err)
}

// orEmpty keeps a list from being null in JSON.
func orEmpty[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}
