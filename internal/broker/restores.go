package broker

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/backend"
	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
)

// pausedTopicsListed limits RestoreStatus.PausedTopics.
const pausedTopicsListed = 100

// Restorer runs the restores of a node; see restore.Service.
type Restorer interface {
	Start(ctx context.Context, r backend.RestoreRequest) (backend.StartedRestore, error)
	Cancel(ctx context.Context) error
	ResumeRetention(ctx context.Context, stream, topic string) error
	// Imported returns what the running restore has imported on this node.
	Imported() (partitions, bytes uint64)
}

// RestoreStatus describes the restores of the cluster. All protocols report it as JSON.
type RestoreStatus struct {
	Restore *Restore `json:"restore,omitempty"` // the running one, or else the last
	// Paused counts the restored topics whose retention has not been resumed. PausedTopics has the full names of the first
	// of them that the session may see.
	Paused       int      `json:"retention_paused"`
	PausedTopics []string `json:"retention_paused_topics"`
}

// Restore is a metadata.Restore with the progress that this node sees.
type Restore struct {
	Number      uint64     `json:"number"`
	Phase       string     `json:"phase"`
	URL         string     `json:"url"`
	Backup      archive.ID `json:"backup"`
	Time        Time       `json:"time"`
	PointInTime bool       `json:"point_in_time"`
	Stream      string     `json:"stream,omitempty"`
	Topic       string     `json:"topic,omitempty"`
	AsStream    string     `json:"as_stream,omitempty"`
	AsTopic     string     `json:"as_topic,omitempty"`

	Topics         uint64 `json:"topics"`
	Partitions     uint64 `json:"partitions"`
	PartitionsDone uint64 `json:"partitions_done"`
	BytesTotal     uint64 `json:"bytes_total"`
	BytesDone      uint64 `json:"bytes_done"`
	UsersSkipped   uint64 `json:"users_skipped"`

	Started     Time   `json:"started_at"`
	Ended       *Time  `json:"ended_at,omitempty"`
	Delay       string `json:"delay,omitempty"`
	DelayedNode string `json:"delayed_node,omitempty"`
	Failure     string `json:"failure,omitempty"`

	Warnings []string `json:"warnings,omitempty"` // only in the response to Start
}

// ResumeRequest selects paused topics: all, those of a stream, or one.
type ResumeRequest struct {
	Stream string `json:"stream"`
	Topic  string `json:"topic"`
}

// Resumed counts the topics whose retention a request has resumed.
type Resumed struct {
	Topics int `json:"resumed"`
}

// Restores serves the requests about restores. Its errors are like those of Backups.
type Restores struct{ q *Query }

// RestoresOf returns the restores as the session of a query may use them.
func RestoresOf(q *Query) Restores { return Restores{q} }

// Status returns the running or the last restore, and the topics whose retention is paused.
func (r Restores) Status() (RestoreStatus, error) {
	if !r.q.allows(metadata.RuleServerInfo, 0, 0) {
		return RestoreStatus{}, errorOf(galgo.CodeUnauthorized)
	}
	view, s := r.q.view, RestoreStatus{PausedTopics: []string{}}
	if last := view.Restore(); last.Number > 0 {
		s.Restore = new(r.describe(&last))
	}
	_, s.Paused = view.CountRestored()
	for t := range view.PausedTopics() {
		if len(s.PausedTopics) == pausedTopicsListed {
			break
		}
		stream, _ := view.Stream(galgo.NumericID(t.Stream))
		if e := (Entry{Stream: stream, Topic: t}); r.q.sees(e) {
			s.PausedTopics = append(s.PausedTopics, e.FullName())
		}
	}
	return s, nil
}

func (r Restores) describe(m *metadata.Restore) Restore {
	d := Restore{
		Number: m.Number, Phase: m.Phase.String(), URL: m.URL, Backup: backupID(m.Series, m.Backup), Time: timeOf(m.Time), PointInTime: m.Until != 0,
		Stream: m.Stream, Topic: m.Topic, AsStream: m.AsStream, AsTopic: m.AsTopic,
		Topics: m.Topics, Partitions: m.Partitions, BytesTotal: m.Bytes, UsersSkipped: m.UsersSkipped,
		Started: timeOf(m.Started), Delay: m.Delay, DelayedNode: m.DelayedNode, Failure: m.Failure,
	}
	if !m.Running() {
		d.Ended = new(timeOf(m.Ended))
	}
	switch restorer := r.q.conn.broker.options.Restorer; {
	case m.Phase == metadata.RestoreDone:
		d.PartitionsDone, d.BytesDone = d.Partitions, d.BytesTotal
	case m.Phase == metadata.RestoreImporting && restorer != nil:
		partitions, bytes := restorer.Imported()
		d.PartitionsDone, d.BytesDone = partitions, min(bytes, d.BytesTotal)
	}
	return d
}

// Start checks and records a restore, and does not wait for it.
func (r Restores) Start(request backend.RestoreRequest) (started Restore, _ error) {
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
	err := r.administer("start restore", about, func(ctx context.Context, restorer Restorer) error {
		if err := cmp.Or(r.checkRights(&request), checkDenials(r.q.view, r.q.by.Actor, &request)); err != nil {
			return err
		}
		m, err := restorer.Start(ctx, request)
		if err == nil {
			started = r.describe(&m.Restore)
			started.Warnings = m.Warnings
		}
		return err
	})
	return started, err
}

// checkRights keeps a restore from being a way to gain permissions. Any restore creates topics with the messages of any
// stream. A whole one creates users too, and one from another store reads whatever the node's credentials and files allow.
func (r Restores) checkRights(request *backend.RestoreRequest) error {
	lacks := func(name permission.Name, what string) error {
		return galgo.Errorf(galgo.CodeUnauthorized, "%s, which %s needs", permission.Lacking(name), what)
	}
	switch {
	case !r.q.allows(metadata.RuleCreateStream, 0, 0):
		return lacks(permission.ManageStreams, "a restore")
	case r.q.allows(metadata.RuleManageUsers, 0, 0):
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
func checkDenials(view *metadata.View, who metadata.Actor, r *backend.RestoreRequest) error {
	check := func(op metadata.ACLOperation, stream, topic string) error {
		if acl, denied := view.DenialOn(who, op, stream, topic); denied && r.Stream != "" {
			return galgo.Errorf(galgo.CodeUnauthorized, "the user's ACL %v forbids this restore; restore other topics, or ask another user", acl)
		}
		return nil
	}
	stream, topic := cmp.Or(r.AsStream, r.Stream), cmp.Or(r.AsTopic, r.Topic)
	if err := check(metadata.ACLRead, r.Stream, r.Topic); err != nil && (stream != r.Stream || topic != r.Topic) {
		return err
	}
	return cmp.Or(check(metadata.ACLCreate, stream, topic), check(metadata.ACLWrite, stream, topic))
}

// Cancel makes the running restore remove what it has created, and does not wait for that.
func (r Restores) Cancel() error {
	return r.administer("cancel restore", nil, func(ctx context.Context, restorer Restorer) error { return restorer.Cancel(ctx) })
}

// ResumeRetention lets retention and compaction delete messages of restored topics again.
func (r Restores) ResumeRetention(request ResumeRequest) (resumed Resumed, _ error) {
	about := []slog.Attr{auditedText("stream", request.Stream), auditedText("topic", request.Topic)}
	err := r.administer("resume retention", about, func(ctx context.Context, restorer Restorer) error {
		if request.Stream == "" && request.Topic != "" {
			return galgo.Errorf(galgo.CodeInvalidIdentifier, "the topic is given without its stream")
		}
		chosen, code := lookUp(r.q.view, Path{Stream: request.Stream, Topic: request.Topic})
		switch {
		case code != galgo.CodeOK && request.Topic == "":
			return galgo.Errorf(code, "there is no stream %.255q", request.Stream)
		case code != galgo.CodeOK:
			return galgo.Errorf(code, "there is no topic %.255q in the stream %.255q", request.Topic, request.Stream)
		}
		for t := range r.q.view.PausedTopics() {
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

// administer gives a change until the ReplyTimeout, because the restorer waits for a store or a quorum without a limit.
func (r Restores) administer(action string, about []slog.Attr, change func(context.Context, Restorer) error) error {
	b := r.q.conn.broker
	return administer(r.q, action, about, func() error {
		if b.options.Restorer == nil {
			return errorOf(galgo.CodeFeatureUnavailable)
		}
		ctx, cancel := context.WithCancelCause(r.q.ctx)
		defer cancel(nil)
		defer b.clock.AfterFunc(b.options.ReplyTimeout, func() { cancel(errors.New("no response in time")) }).Stop()
		r.q.conn.link.Flush()
		err := change(ctx, b.options.Restorer)
		switch refusal, coded := errors.AsType[*galgo.Error](err); {
		case coded && refusal.Code == galgo.CodeCannotReadFile && ctx.Err() != nil:
			return galgo.Errorf(refusal.Code, "%s; nothing was restored, because reading the store took longer than the %v that a request may take", refusal.Detail, b.options.ReplyTimeout)
		case err != nil && ctx.Err() != nil:
			return galgo.Errorf(galgo.CodeTransientNotCommitted, "the cluster has not responded within %v; galgo restore status shows whether the request has taken effect", b.options.ReplyTimeout)
		case err != nil && !coded:
			return galgo.Errorf(galgo.CodeError, "%v", err)
		}
		return err
	})
}
