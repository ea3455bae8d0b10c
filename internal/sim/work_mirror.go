package sim

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
	"galgo/internal/sys/clock"
)

const mirrorName = "move"

// mirrorAdmin is the administrator of the mirror. It makes one call at a time, at any node.
type mirrorAdmin struct {
	*client
	check  *mirrorCheck
	source *sourceCluster

	promotesFrom int  // the step
	losesSource  bool // in the end
	attempt      promotionAttempt
	calmSince    int64 // when the faults ended
	caughtUp     bool  // since then
	finished     bool

	status  adminapi.Mirror
	outcome string // of the last call
}

type promotionAttempt struct {
	began  int64
	forced bool
	only   []string
}

func (c *mirrorCheck) begin() {
	w, set := c.w, c.w.clientSet
	cl := &client{w: w, clientSet: set, index: len(set.clients) + len(set.apps), rng: stream(w.seed, partMirrors+3), id: galgo.ClientID{1, 0xAD}}
	set.apps, w.history.restored = append(set.apps, cl), append(w.history.restored, mirroredStream)
	c.admin = &mirrorAdmin{client: cl, check: c, source: c.source, promotesFrom: w.plan.steps / 4 * (1 + cl.rng.IntN(4)), losesSource: oneIn(cl.rng, 4)}
	c.admin.losesSource = c.admin.losesSource || c.source.isGalgo && oneIn(cl.rng, 2)
	c.source.begin()
	cl.reconnect(func() { c.admin.act(context.Background()) })
}

func (a *mirrorAdmin) waitsFor() string {
	if a.finished {
		return ""
	}
	return fmt.Sprintf("the mirror is not promoted and deleted: %s; %+v", a.outcome, a.status)
}

func (a *mirrorAdmin) note(call string, result any, err error) {
	a.outcome = fmt.Sprintf("%s returns %+v, %v", call, result, err)
	a.w.logf("n%d: mirror %s", a.node.id, a.outcome)
}

func (a *mirrorAdmin) act(ctx context.Context) {
	if a.finished {
		return
	}
	if _, exists := a.w.model.metadata.View().Mirrors().Named(mirrorName); !exists {
		if a.finished = a.caughtUp; !a.finished {
			root, exists := a.w.model.metadata.View().User(galgo.NumericID(metadata.RootUser))
			if !exists {
				return
			}
			a.check.isPartial = a.check.isPartial || !a.w.level().Has(schema.WholeCopies)
			plan, err := a.node.parts.Mirrors.Create(ctx, root.Actor(), a.request(false))
			a.note("create", plan, err)
		}
		return
	}
	clock.Sleep(ctx, mirrorClock{a.node.tasks}, duration(between(a.rng, 1, second)))
	var err error
	switch a.status, err = a.node.parts.Mirrors.Status(ctx, mirrorName); {
	case err != nil:
		a.note("status", nil, err)
	case a.status.Settings.Paused && (a.w.faultsEnded || oneIn(a.rng, 3)), !a.w.faultsEnded && oneIn(a.rng, 30):
		_, err = a.node.parts.Mirrors.Update(ctx, a.request(!a.status.Settings.Paused))
		a.note("pause", !a.status.Settings.Paused, err)
	case !a.status.Settings.Whole && a.status.State != adminapi.MirrorPromoted && a.w.level().Has(schema.WholeCopies):
		_, err = a.node.parts.Mirrors.Update(ctx, a.request(a.status.Settings.Paused))
		a.note("update after the upgrade", nil, err)
	case a.w.faultsEnded:
		a.finish(ctx)
	default:
		pick(a.rng, a.endStops, a.endStops, a.verify, a.changeTopic, a.promoteEarly)(ctx)
	}
}

func (a *mirrorAdmin) request(paused bool) adminapi.MirrorRequest {
	s := adminapi.MirrorSettings{Brokers: []string{"source"}, Paused: paused, Rate: pick[uint64](a.rng, 0, 0, 20_000)}
	if a.check.isPartial {
		s.Without = []string{adminapi.MirrorSchemas, adminapi.MirrorDenials, adminapi.MirrorProtected}
	}
	return adminapi.MirrorRequest{Name: mirrorName, MirrorSettings: s}
}

func mirrorTopics(names ...string) adminapi.MirrorTopics {
	return adminapi.MirrorTopics{Name: mirrorName, Topics: names}
}

// finish has the mirror catch up while the programs of the source go on. Then it stops them, and promotes.
func (a *mirrorAdmin) finish(ctx context.Context) {
	switch s := a.source; {
	case a.status.State == adminapi.MirrorPromoted:
		a.caughtUp = true
		a.note("delete", nil, a.node.parts.Mirrors.Delete(ctx, adminapi.MirrorDeletion{Name: mirrorName}))
	case a.caughtUp && a.losesSource:
		s.downUntil = math.MaxInt64
		a.promote(ctx, adminapi.PromoteRequest{MirrorTopics: mirrorTopics(), Lost: true})
	case a.status.State == adminapi.MirrorStopped:
		a.endStops(ctx)
	case a.caughtUp:
		s.idleUntil, s.leftUntil = math.MaxInt64, math.MaxInt64
		// The comparison of keys cannot read past a corrupt batch that no other node has.
		stuck := len(a.w.nodes) == 1 && a.w.atlas.mayBeCorrupt(a.node) && strings.Contains(a.outcome, "read the copy")
		a.promote(ctx, adminapi.PromoteRequest{MirrorTopics: mirrorTopics(), Force: a.w.excused(excuseOnlyCopy, stuck)})
	case a.status.CompleteAt.UnixMicro() > epoch+a.calmSince && a.check.haveConfigsFollowed():
		a.caughtUp = true
		a.verify(ctx)
	}
}

func (a *mirrorAdmin) endStops(ctx context.Context) {
	for _, t := range a.status.Topics {
		if t.State != adminapi.MirrorStopped {
			continue
		}
		accepted, err := a.node.parts.Mirrors.Accept(ctx, mirrorTopics(t.Name))
		switch a.note("accept", accepted, err); {
		case err == nil:
		case oneIn(a.rng, 5):
			a.promote(ctx, adminapi.PromoteRequest{MirrorTopics: mirrorTopics(t.Name), Lost: true})
		default:
			a.submit(broker.ChangeOf(schema.OperationDeleteTopic, requestAbout(t.Name)))
		}
	}
}

func requestAbout(topic string) schema.TopicRequest {
	return schema.TopicRequest{Stream: galgo.NamedID(mirroredStream), Topic: galgo.NamedID(strings.TrimPrefix(topic, mirroredStream+"."))}
}

// changeTopic mostly asks for what a mirrored topic must refuse.
func (a *mirrorAdmin) changeTopic(context.Context) {
	if len(a.status.Topics) == 0 {
		return
	}
	t := pick(a.rng, a.status.Topics...)
	switch r := requestAbout(t.Name); {
	case !t.Follows():
	case oneIn(a.rng, 6):
		a.submit(broker.ChangeOf(schema.OperationDeleteTopic, r))
	case oneIn(a.rng, 2):
		a.submit(broker.ChangeOf(schema.OperationPurgeTopic, r))
	default:
		op := pick(a.rng, schema.OperationCreatePartitions, schema.OperationDeletePartitions)
		a.submit(broker.ChangeOf(op, schema.PartitionsRequest{Stream: r.Stream, Topic: r.Topic, Count: 1}))
	}
}

func (a *mirrorAdmin) submit(change broker.Change) {
	c := a.dial()
	defer c.hangUp()
	if c.serve(c.login) {
		c.serve(func() bool {
			c.conn.Change(c.ctx, c.session, broker.RequestID{Number: c.nextNumber()}, change)
			return c.logout()
		})
	}
}

// promoteEarly does not always stop the programs, or for long enough.
func (a *mirrorAdmin) promoteEarly(ctx context.Context) {
	if a.w.steps < a.promotesFrom || len(a.status.Topics) == 0 {
		return
	}
	r := adminapi.PromoteRequest{MirrorTopics: mirrorTopics(), Lost: oneIn(a.rng, 6), Force: oneIn(a.rng, 4)}
	if !oneIn(a.rng, 3) {
		r.Topics = []string{pick(a.rng, a.status.Topics...).Name}
	}
	if s := a.source; !oneIn(a.rng, 4) {
		if s.idleUntil = s.now() + between(a.rng, second, 6*second); !oneIn(a.rng, 4) {
			s.leftUntil = s.idleUntil
		}
	}
	a.promote(ctx, r)
}

func (a *mirrorAdmin) promote(ctx context.Context, r adminapi.PromoteRequest) {
	a.attempt = promotionAttempt{a.source.now(), r.Force, r.Topics}
	defer func() { a.attempt = promotionAttempt{} }()
	r.PartialTransactions = r.Lost && (!a.source.isGalgo || oneIn(a.rng, 4))
	result, err := a.node.parts.Mirrors.Promote(ctx, r)
	a.note(fmt.Sprintf("promote %+v", r), result, err)
	if a.source.now()-a.attempt.began > 15*second { // The attempt may still run, and must not be taken for the next one.
		clock.Sleep(ctx, mirrorClock{a.node.tasks}, duration(6*second))
	}
	for _, name := range result.Topics {
		if t := a.check.topic(name); result.Done && t != nil && t.Phase != mirrors.Open {
			a.check.fail("M13", "the promotion of %s is done, but the topic is not open", name)
		}
	}
}

// verify must find no difference in a topic of which neither side has lost anything.
func (a *mirrorAdmin) verify(ctx context.Context) {
	there := pick(a.rng, a.source.all...)
	before := a.check.topic(there.name)
	result, err := a.node.parts.Mirrors.Verify(ctx, adminapi.VerifyMirrorRequest{MirrorTopics: mirrorTopics(there.name)})
	a.note("verify", result, err)
	a.w.cover.MirrorVerified += int(result.Records)
	// learnStop has checked the causes of stops.
	result.Differences = slices.DeleteFunc(result.Differences, func(d string) bool { return strings.Contains(d, "its copy has stopped") })
	t := a.check.topic(there.name)
	if len(result.Differences) == 0 || t == nil || t != before || t.SourceID != there.id || there.deleted || t.Phase != mirrors.Following {
		return
	}
	if !slices.ContainsFunc(there.partitions, func(p *sourcePartition) bool {
		g := a.check.copyOf(p)
		return g == nil || g.copy.createdAt > a.source.now()-10*second || g.copy.mayDiffer()
	}) {
		a.check.fail("M1", "verify finds differences in a sound copy: %q", result.Differences)
	}
}
