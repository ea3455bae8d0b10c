package admin

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/permission"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// pausedTopicsListed limits RestoreStatus.PausedTopics.
const pausedTopicsListed = 100

// getRestore returns the running or the last restore, and the topics whose retention is paused.
func (c Caller) getRestore(adminapi.None) (adminapi.RestoreStatus, error) {
	if !c.allows(metadata.RuleServerInfo) {
		return adminapi.RestoreStatus{}, broker.ErrorOf(galgo.CodeUnauthorized)
	}
	view, s := c.View(), adminapi.RestoreStatus{PausedTopics: []string{}}
	if last := view.Restore(); last.Number > 0 {
		s.Restore = new(c.describeRestore(&last))
	}
	_, s.Paused = view.CountRestored()
	for t := range view.PausedTopics() {
		if len(s.PausedTopics) == pausedTopicsListed {
			break
		}
		stream, _ := view.Stream(galgo.NumericID(t.Stream))
		if e := (broker.Entry{Stream: stream, Topic: t}); c.Sees(e) {
			s.PausedTopics = append(s.PausedTopics, e.FullName())
		}
	}
	return s, nil
}

func (c Caller) describeRestore(m *metadata.Restore) adminapi.Restore {
	d := adminapi.Restore{
		Number: m.Number, Phase: adminapi.RestorePhase(m.Phase.String()), URL: m.URL, Backup: backupID(m.Series, m.Backup), Time: adminapi.TimeOf(m.Time), PointInTime: m.Until != 0,
		Stream: m.Stream, Topic: m.Topic, AsStream: m.AsStream, AsTopic: m.AsTopic,
		Topics: m.Topics, Partitions: m.Partitions, BytesTotal: m.Bytes, UsersSkipped: m.UsersSkipped,
		StartedAt: adminapi.TimeOf(m.Started), Delay: m.Delay, DelayedNode: m.DelayedNode, Failure: m.Failure,
	}
	if !m.Running() {
		d.EndedAt = adminapi.TimeOf(m.Ended)
	}
	switch restorer := c.Options().Restorer; {
	case m.Phase == metadata.RestoreDone:
		d.PartitionsDone, d.BytesDone = d.Partitions, d.BytesTotal
	case m.Phase == metadata.RestoreImporting && restorer != nil:
		partitions, bytes := restorer.Imported()
		d.PartitionsDone, d.BytesDone = partitions, min(bytes, d.BytesTotal)
	}
	return d
}

// startRestore checks and records a restore, and does not wait for it.
func (c Caller) startRestore(request adminapi.RestoreRequest) (started adminapi.Restore, _ error) {
	var about []slog.Attr // The URL is left out, because a refused one may hold credentials. The status shows an accepted one.
	for _, a := range [][2]string{{"backup", request.Backup}, {"stream", request.Stream}, {"topic", request.Topic}, {"as_stream", request.AsStream}, {"as_topic", request.AsTopic}} {
		if a[1] != "" {
			about = append(about, auditedText(a[0], a[1]))
		}
	}
	if !request.At.IsZero() {
		about = append(about, slog.String("at", request.At.UTC().Format(time.RFC3339Nano)))
	}
	if request.AllowUnencrypted {
		about = append(about, slog.Bool("allow_unencrypted", true))
	}
	if request.AllowPartial {
		about = append(about, slog.Bool("allow_partial", true))
	}
	err := c.changeRestores("start restore", about, func(ctx context.Context, restorer broker.Restorer) error {
		if err := cmp.Or(c.checkRestoreRights(&request), checkDenials(c.View(), c.Session().Actor, &request)); err != nil {
			return err
		}
		m, err := restorer.Start(ctx, request)
		if err == nil {
			started = c.describeRestore(&m.Restore)
			started.Warnings = m.Warnings
		}
		return err
	})
	return started, err
}

// checkRestoreRights keeps a restore from being a way to gain permissions. Any restore creates topics with the messages of any
// stream. A whole one creates users too, and one from another store reads whatever the node's credentials and files allow.
func (c Caller) checkRestoreRights(request *adminapi.RestoreRequest) error {
	lacks := func(name permission.Name, what string) error {
		return galgo.Errorf(galgo.CodeUnauthorized, "%s, which %s needs", permission.Lacking(name), what)
	}
	switch {
	case !c.allows(metadata.RuleCreateStream):
		return lacks(permission.ManageStreams, "a restore")
	case c.allows(metadata.RuleManageUsers):
		return nil
	case request.Stream == "":
		return lacks(permission.ManageUsers, "a whole restore")
	case request.URL != "":
		return lacks(permission.ManageUsers, "a restore that names a URL")
	}
	return nil
}

// checkDenials keeps a user from reading a topic through a copy, and from filling one that it may not write. A whole restore
// keeps all names, and needs the right to change ACLs.
func checkDenials(view *metadata.View, who schema.Actor, r *adminapi.RestoreRequest) error {
	check := func(op policy.ACLOperation, stream, topic string) error {
		if acl, denied := view.DenialOn(who, op, stream, topic); denied && r.Stream != "" {
			return galgo.Errorf(galgo.CodeUnauthorized, "the user's ACL %v forbids this restore; restore other topics, or ask another user", acl)
		}
		return nil
	}
	stream, topic := cmp.Or(r.AsStream, r.Stream), cmp.Or(r.AsTopic, r.Topic)
	if err := check(policy.ACLRead, r.Stream, r.Topic); err != nil && (stream != r.Stream || topic != r.Topic) {
		return err
	}
	return cmp.Or(check(policy.ACLCreate, stream, topic), check(policy.ACLWrite, stream, topic))
}

// cancelRestore makes the running restore remove what it has created, and does not wait for that.
func (c Caller) cancelRestore(adminapi.None) error {
	return c.changeRestores("cancel restore", nil, func(ctx context.Context, restorer broker.Restorer) error { return restorer.Cancel(ctx) })
}

// resumeRetention lets retention and compaction delete messages of restored topics again.
func (c Caller) resumeRetention(request adminapi.ResumeRequest) (resumed adminapi.Resumed, _ error) {
	about := []slog.Attr{auditedText("stream", request.Stream), auditedText("topic", request.Topic)}
	err := c.changeRestores("resume retention", about, func(ctx context.Context, restorer broker.Restorer) error {
		if request.Stream == "" && request.Topic != "" {
			return galgo.Errorf(galgo.CodeInvalidIdentifier, "the topic is given without its stream")
		}
		chosen, code := broker.LookUp(c.View(), broker.Path{Stream: request.Stream, Topic: request.Topic})
		switch {
		case code != galgo.CodeOK && request.Topic == "":
			return galgo.Errorf(code, "there is no stream %.255q", request.Stream)
		case code != galgo.CodeOK:
			return galgo.Errorf(code, "there is no topic %.255q in the stream %.255q", request.Topic, request.Stream)
		}
		for t := range c.View().PausedTopics() {
			if (chosen.Stream == nil || t.Stream == chosen.Stream.ID) && (chosen.Topic == nil || t.ID == chosen.Topic.ID) {
				resumed.Topics++
			}
		}
		if resumed.Topics == 0 {
			return nil
		}
		return restorer.ResumeRetention(ctx, request.Stream, request.Topic)
	})
	return resumed, err
}

// changeRestores gives a change until the ReplyTimeout, because the restorer waits for a store or a quorum without a limit.
func (c Caller) changeRestores(action string, about []slog.Attr, change func(context.Context, broker.Restorer) error) error {
	o := c.Options()
	return c.change(action, about, func() error {
		if o.Restorer == nil {
			return broker.ErrorOf(galgo.CodeFeatureUnavailable)
		}
		ctx, cancel := context.WithCancelCause(c.Context())
		defer cancel(nil)
		defer o.Clock.AfterFunc(o.ReplyTimeout, func() { cancel(errors.New("no response in time")) }).Stop()
		c.Flush()
		err := change(ctx, o.Restorer)
		switch refusal, coded := errors.AsType[*galgo.Error](err); {
		case coded && refusal.Code == galgo.CodeCannotReadFile && ctx.Err() != nil:
			return galgo.Errorf(refusal.Code, "%s; nothing was restored, because reading the store took longer than the %v that a request may take", refusal.Detail, o.ReplyTimeout)
		case err != nil && ctx.Err() != nil:
			return galgo.Errorf(galgo.CodeTransientNotCommitted, "the cluster has not responded within %v; galgo restore status shows whether the request has taken effect", o.ReplyTimeout)
		case err != nil && !coded:
			return galgo.Errorf(galgo.CodeError, "%v", err)
		}
		return err
	})
}
