package mirror

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
	"galgo/internal/mirror/compare"
	"galgo/internal/sys/clock"
)

const (
	brokersMax = 100
	// rateMin refuses a rate whose unit was forgotten.
	rateMin = 1000
)

// Create implements broker.Mirrors.
func (s *Service) Create(ctx context.Context, by schema.Actor, r adminapi.MirrorRequest) (plan adminapi.MirrorPlan, _ error) {
	view, err := s.o.freshView(ctx)
	if err != nil {
		return plan, err
	}
	m := &mirrors.Mirror{Name: r.Name, Creator: by}
	if !topicname.IsLegal(r.Name) {
		return plan, invalid("the name of the mirror is %.300q, want up to %d letters, digits, dots, dashes and underscores", r.Name, topicname.Max)
	}
	if err := view.CheckMirror(mirrors.Op{Change: mirrors.Create{Name: r.Name}}); err != nil {
		return plan, err
	}
	r.Whole = view.Level().Has(schema.WholeCopies)
	if err := s.o.configure(m, &r); err != nil {
		return plan, err
	}
	plan, err = s.o.check(ctx, view, m)
	if err == nil {
		err = refuseBeforeUpgrade(m, &r.MirrorSettings)
	}
	if err != nil || r.DryRun {
		return plan, err
	}
	err = s.o.propose(ctx, 0, mirrors.Create{Name: m.Name, ClusterID: m.ClusterID, IsGalgo: m.IsGalgo, Creator: by, Settings: m.Settings, Sealed: m.Sealed})
	return plan, s.o.unlessStored(m, err)
}

// unlessStored drops the refusal of a proposal that was repeated after it had succeeded.
func (o *Options) unlessStored(m *mirrors.Mirror, err error) error {
	if now, exists := o.Backend.View().Mirrors().Named(m.Name); exists && now.Settings == m.Settings && now.Sealed == m.Sealed {
		return nil
	}
	return err
}

var errSettingsChanged = conflict("the settings of the mirror have changed meanwhile; read them again, and repeat the change")

// Update implements broker.Mirrors.
func (s *Service) Update(ctx context.Context, r adminapi.MirrorRequest) (plan adminapi.MirrorPlan, _ error) {
	view, old, err := s.o.find(ctx, r.Name)
	if err != nil {
		return plan, err
	}
	m, was := *old, settingsOf(old)
	if r.IfSettings != nil && string(encodeJSON(r.IfSettings)) != old.Settings && string(encodeJSON(r.MirrorSettings)) != old.Settings { // Otherwise it may be a retry.
		return plan, errSettingsChanged
	}
	redirected := !slices.Equal(r.Brokers, was.Brokers) || r.Security != was.Security || r.Registry != was.Registry && r.Registry != ""
	if redirected && r.Credentials == nil && old.Sealed != "" { // Otherwise an administrator could have them sent to any server.
		return plan, invalid("the change affects where or how the credentials are sent; give them again")
	}
	needsCheck := r.DryRun || r.Credentials != nil || !changesOnlyPace(was, r.MirrorSettings)
	r.Whole = was.Whole || needsCheck && view.Level().Has(schema.WholeCopies)
	if err := s.o.configure(&m, &r); err != nil {
		return plan, err
	}
	if needsCheck {
		if plan, err = s.o.check(ctx, view, &m); err != nil || r.DryRun {
			return plan, err
		}
	}
	err = s.o.propose(ctx, m.ID, mirrors.Update{FromSettings: old.Settings, FromSealed: old.Sealed, Settings: m.Settings, Sealed: m.Sealed})
	if isOutdated(err) {
		err = errSettingsChanged
	}
	return plan, s.o.unlessStored(&m, err)
}

// changesOnlyPace reports whether an update can do without the source, which may be away. One that changes nothing has a mirror
// checked that is not whole.
func changesOnlyPace(from, to adminapi.MirrorSettings) bool {
	changesPace := from.Rate != to.Rate || from.Paused != to.Paused
	to.Rate, to.Paused, to.Whole = from.Rate, from.Paused, from.Whole
	return bytes.Equal(encodeJSON(from), encodeJSON(to)) && (changesPace || from.Whole)
}

func checkWithout(s *adminapi.MirrorSettings) error {
	for _, part := range s.Without {
		switch {
		case !slices.Contains(adminapi.MirrorParts, part):
			return invalid("a mirror cannot go without %.100q; want schemas, denials or protected", part)
		case part == adminapi.MirrorSchemas && s.Registry != "":
			return invalid("--without schemas contradicts --schemas-from; give one of them")
		case part == adminapi.MirrorDenials && s.ACLs:
			return invalid("--without denials contradicts --acls; give one of them")
		}
	}
	return nil
}

// configure validates a request, and gives its settings and credentials to m.
func (o *Options) configure(m *mirrors.Mirror, r *adminapi.MirrorRequest) (err error) {
	switch {
	case len(r.Brokers) == 0 || len(r.Brokers) > brokersMax:
		return invalid("the source has %d brokers, want 1 to %d, such as kafka-1:9092", len(r.Brokers), brokersMax)
	case r.Rate != 0 && r.Rate < rateMin:
		return invalid("the rate is %d bytes per second, want at least %d, or 0 for no limit; a unit may be missing, as in 50MB", r.Rate, rateMin)
	}
	if err := cmp.Or(checkPatterns(slices.Concat(r.Topics, r.Exclude)), checkWithout(&r.MirrorSettings)); err != nil {
		return err
	}
	m.Settings = string(encodeJSON(r.MirrorSettings))
	if r.Credentials != nil {
		if m.Sealed, err = o.seal(*r.Credentials); err != nil {
			return invalid("%s", textOf(err))
		}
	}
	return nil
}

// Delete implements broker.Mirrors.
func (s *Service) Delete(ctx context.Context, r adminapi.MirrorDeletion) error {
	_, m, err := s.o.find(ctx, r.Name)
	if err != nil {
		return err
	}
	// Followers apply the end of a copy a little after its promotion.
	for deadline := s.o.Clock.Now().Add(reportTimeout); ; {
		if err = s.checkHidden(ctx, m); err == nil {
			break
		} else if s.o.Clock.Now().After(deadline) || !clock.Sleep(ctx, s.o.Clock, lookInterval) {
			return err
		}
	}
	err = s.o.propose(ctx, m.ID, mirrors.Delete{WithTopics: r.WithTopics})
	if _, exists := s.o.Backend.View().Mirrors().Get(m.ID); !exists {
		return nil
	}
	return err
}

// Verify implements broker.Mirrors.
func (s *Service) Verify(ctx context.Context, r adminapi.VerifyMirrorRequest) (v adminapi.MirrorVerification, _ error) {
	view, m, err := s.o.findTopics(ctx, r.MirrorTopics)
	if err != nil {
		return v, err
	}
	l, err := s.o.connect(m, toRead)
	if err != nil {
		return v, err
	}
	defer l.source.Close()
	return compare.Step(ctx, s.comparison(l.source), topicsIn(view, m.ID, r.Topics, allPhases...), r.Cursor)
}

// findTopics is find for a request in which each pattern must match a topic.
func (o *Options) findTopics(ctx context.Context, r adminapi.MirrorTopics) (*metadata.View, *mirrors.Mirror, error) {
	view, m, err := o.find(ctx, r.Name)
	if err == nil {
		err = checkPatterns(r.Topics)
	}
	for i := 0; err == nil && i < len(r.Topics); i++ {
		if len(topicsIn(view, m.ID, r.Topics[i:i+1], allPhases...)) == 0 {
			err = galgo.Errorf(galgo.CodeResourceNotFound, "the mirror has no topic %q; galgo mirror status %s lists them", r.Topics[i], m.Name)
		}
	}
	return view, m, err
}
