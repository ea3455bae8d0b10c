package mirror

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/backend"
	"galgo/internal/broker/brokertest"
	"galgo/internal/message/batch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
	"galgo/internal/mirror/importer"
	"galgo/internal/mirror/source"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
)

const rigTopic = "s.app-repartition"

// rig is the node and the galgo source of the mirror "m". rigTopic has the group 1.
type rig struct {
	*brokertest.Node
	importer.Local
	t          *testing.T
	service    *Service
	from       *scriptedSource
	now        time.Time
	beforeOp   func()
	unreadable bool
}

type scriptedSource struct {
	source.Cluster
	groups []source.Group
	end    source.End
	more   []source.Topic // after rigTopic
	queues []source.Queue
	asked  []string
}

func (s *scriptedSource) GroupsAtOp(context.Context, []string) ([]source.Group, uint64, error) {
	s.asked = append(s.asked, "groups")
	return s.groups, 1, nil
}

func (s *scriptedSource) Groups(context.Context, source.GroupQuery) ([]source.Group, error) {
	return s.groups, nil
}

func (s *scriptedSource) Queues(context.Context, []string, []string, int) ([]source.Queue, error) {
	s.asked = append(s.asked, "queues")
	return s.queues, nil
}

func (s *scriptedSource) Ends(context.Context, []source.Partition, uint64) ([]source.End, error) {
	return []source.End{s.end}, nil
}

func (s *scriptedSource) Offsets(_ context.Context, _ []source.Partition, bound source.Bound) ([]source.Offset, error) {
	if bound == source.HighWatermark {
		return []source.Offset{s.end.Offset}, nil
	}
	return []source.Offset{{}}, nil
}

func (s *scriptedSource) Describe(context.Context, []string) (source.Description, error) {
	return source.Description{Topics: append([]source.Topic{{Name: rigTopic, Leaders: []source.Leader{{}}}}, s.more...)}, nil
}

func newRig(t *testing.T) *rig { return newRigOf(t, true) }

func newRigOf(t *testing.T, isGalgo bool) *rig {
	r := &rig{Node: brokertest.NewNode(t), t: t, from: new(scriptedSource), now: time.Now(), beforeOp: func() {}}
	r.ChangeMirror(t, 0, mirrors.Create{Name: "m", IsGalgo: isGalgo, Settings: `{"brokers":["b"],"whole":true}`})
	r.service = New(Options{Backend: r, Local: r, Clock: clock.System{}, Log: slog.New(slog.DiscardHandler), Copiers: func() []Copier { return nil }})
	r.addTopic(rigTopic)
	return r
}

func (r *rig) Leads(uint64) bool { return true }

func (r *rig) Metadata(req metadata.Request, done func(metadata.Response)) {
	r.beforeOp()
	r.Node.Metadata(req, done)
}

func (r *rig) Poll(req backend.PollRequest, done func(backend.PollReply)) {
	if r.unreadable {
		done(backend.PollReply{Code: galgo.CodeTransientNotAccepted})
	} else {
		r.Node.Poll(req, done)
	}
}

func (r *rig) mirror() *mirrors.Mirror {
	m, _ := r.View().Mirrors().Named("m")
	return m
}

func (r *rig) topic(name string) *mirrors.Topic {
	t, _ := r.View().Mirrors().Topic(r.mirror().ID, name)
	return t
}

func (r *rig) change(c mirrors.Change) { r.ChangeMirror(r.t, r.mirror().ID, c) }

func (r *rig) addTopic(name string) {
	c, _, err := r.View().PlanMirroredTopic(r.mirror().ID, metadata.SourceTopic{Name: name, Firsts: []uint64{0}, Configs: map[string]string{"retention.ms": "-1"}}, metadata.Defaults{})
	r.want(err, "<nil>")
	r.change(c)
}

func (r *rig) beginCopy(start uint64) {
	r.ApplyIn(r.t, 1, partition.Entry{Operation: partition.OpRaise})
	r.ApplyIn(r.t, 1, partition.Entry{Operation: partition.OpSource, Body: partition.Source{Version: 1, Start: start}.Append(nil)})
}

func (r *rig) want(got any, part string) {
	r.t.Helper()
	if !strings.Contains(fmt.Sprint(got), part) {
		r.t.Fatalf("got %v, want %q", got, part)
	}
}

func (r *rig) link() *link { return &link{Options: &r.service.o, mirror: r.mirror(), source: r.from} }

// advance moves the end of the source, and the commits of some groups.
func (r *rig) advance(to uint64, groups int) {
	*r.from = scriptedSource{end: source.End{Offset: source.Offset{Value: to}, Known: true, Stable: to, Next: to}}
	for i := range groups {
		r.from.groups = append(r.from.groups, source.Group{Name: fmt.Sprint("g", i), Commits: []source.Commit{{Topic: rigTopic, Offset: to}}})
	}
}

// publish reads a round some time after the last, and takes it as reached.
func (r *rig) publish(after time.Duration) *round {
	c := coordinator{topicCopier: topicCopier{link: r.link(), configsDue: r.now.Add(time.Hour)}, findings: &findings{clock: clock.System{}}}
	c.prerequisites = newPrerequisites(c.link)
	read, err := readRound(r.t.Context(), &c.topicCopier, false)
	r.want(err, "<nil>")
	r.now = r.now.Add(after)
	read.began = r.now
	c.publish(r.t.Context(), read)
	return read
}

func (r *rig) state() string {
	commits := map[int64]int{}
	for g := range r.View().AllConsumerGroups() {
		o, _ := g.Subscription.Offset(0)
		commits[o.Next]++
	}
	stable, _, _ := r.View().KeptPoint(1)
	return fmt.Sprintf("point %t, stable %d, commits %v", r.mirror().PointAt != 0, stable, commits)
}

func TestOnlyTheLastOpOfARoundSetsThePoint(t *testing.T) {
	r, states := newRig(t), ""
	r.advance(5, 1)
	r.publish(time.Second)
	r.beforeOp = func() { states += r.state() + "; " }
	r.advance(9, mirrors.BatchMax+1)
	r.publish(time.Second)
	r.want(states, "point true, stable 5, commits map[5:1]; point false, stable 9, commits map[9:1000]; point true, stable 9, commits map[9:1001]")
}

func TestADoubtfulRoundHasNoPoint(t *testing.T) {
	for name, trouble := range map[string]func(*rig){
		"untold":          func(r *rig) { r.from.end.Known = false },
		"compacted there": func(r *rig) { r.from.end.Cleaned = 10 },
		"compacted here":  func(r *rig) { r.from.end.Stable = 4 },
		"begun later":     func(r *rig) { r.beginCopy(7) },
		"skipped": func(r *rig) {
			r.change(mirrors.PutStops{Stops: []mirrors.Stop{{Group: 1, Reason: mirrors.Expired, To: 7, AcceptedAt: 1}}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.advance(5, 1)
			r.publish(time.Second)
			r.advance(9, 1)
			trouble(r)
			r.publish(time.Second)
			r.want(r.state(), "point true, stable 5, commits map[5:1]")
			r.publish(pointTimeout)
			r.want(r.state(), fmt.Sprintf("point false, stable %d, commits map[9:1]", max(5, r.from.end.Stable)))
		})
	}
}

func TestAConsistentPromotionNeedsAPoint(t *testing.T) {
	r := newRig(t)
	try := func(consistent bool) string {
		return fmt.Sprint(r.service.Promote(t.Context(), adminapi.PromoteRequest{MirrorTopics: adminapi.MirrorTopics{Name: "m"}, Lost: true, PartialTransactions: !consistent, DryRun: true}))
	}
	r.want(refusePoint(r.View(), new(mirrors.Mirror), nil), "is not galgo")
	r.want(try(true), "has no consistent point")
	r.want(strings.Contains(try(false), "leave out --partial-transactions"), "false")
	r.advance(9, 1)
	r.from.end.Stable, r.from.end.Hidden = 2, []source.Range{{From: 2, To: 4}}
	r.publish(time.Second)
	r.want(hiddenIn(r.View(), 1, 3, 12), "[{3 4} {9 12}]")
	r.want(try(false), "leave out --partial-transactions")
	r.want(try(true), "hides no copied record")
	r.addTopic("s.new")
	r.want(try(true), "older than the copy of s.new")
	r.change(mirrors.SetGone{Topic: r.topic("s.new").Ref(), Reason: mirrors.Deleted})
	r.want(try(true), "hides no copied record")
	r.change(mirrors.Close{Lost: true, AtPoint: true, Topics: []mirrors.Closed{{Topic: r.topic("s.new").Ref()}, {Topic: r.topic(rigTopic).Ref()}}})
	r.want([]bool{r.topic(rigTopic).AtPoint, r.topic("s.new").AtPoint}, "true false")
}

func TestADeniedGroupKeepsItsCommits(t *testing.T) {
	r := newRig(t)
	r.advance(5, 2)
	r.publish(time.Second)
	r.advance(9, 2)
	r.from.groups[1] = source.Group{Name: "g1", Denied: errors.New("denied")}
	omissions := omissionsOf(r.publish(time.Second).conflicts)
	r.want(r.state(), "commits map[5:1 9:1]")
	for _, request := range []adminapi.PromoteRequest{{}, {Lost: true, Consistent: true}} {
		r.want((&promotion{mirror: r.mirror(), request: request}).checkOmissions(omissions), `group "g1" cannot be copied: denied`)
	}
}

func TestAGapOfTheSourceIsNoStrayWrite(t *testing.T) {
	r := newRig(t)
	r.advance(50, 0)
	r.publish(time.Second)
	r.change(mirrors.Close{Version: r.mirror().Version, Topics: []mirrors.Closed{{Topic: r.topic(rigTopic).Ref(), EndSum: 50}}})
	for end, gap := range map[uint64]source.Range{53: {From: 10, To: 40}, 1002: {From: 51, To: 1000}} {
		r.from.end.Value, r.from.end.Gap = end, gap
		r.want(fmt.Sprint(r.link().findStray(t.Context(), []*mirrors.Topic{r.topic(rigTopic)})), ":3]")
	}
}

func TestAPromotionThatOnlyAPartitionRemembersIsRepeated(t *testing.T) {
	r := newRigOf(t, false)
	r.addTopic("s.other")
	r.beginCopy(0)
	r.ApplyIn(t, 1, partition.Entry{Operation: partition.OpImported, Body: (&partition.ImportEnd{Complete: true}).Append(nil)})
	newWorker(r.service, r.mirror()).closeEnded(t.Context())
	if ended, other := r.topic(rigTopic), r.topic("s.other"); ended.Phase != mirrors.Closing || !ended.Lost || other.Phase != mirrors.Following {
		t.Error(ended, other)
	}
}

func TestAnUpdateOverwritesNoOther(t *testing.T) {
	r := newRig(t)
	seen := settingsOf(r.mirror())
	pause := adminapi.MirrorRequest{Name: "m", MirrorSettings: seen, IfSettings: &seen}
	slow := pause
	pause.Paused, slow.Rate = true, rateMin
	for range 2 {
		r.want(fmt.Sprint(r.service.Update(t.Context(), pause)), "<nil>")
	}
	r.want(fmt.Sprint(r.service.Update(t.Context(), slow)), "changed meanwhile")
}

func TestADeletionSparesPromotedTopics(t *testing.T) {
	r := newRig(t)
	r.addTopic("s.kept")
	kept, copied, deletion := r.topic("s.kept"), r.topic(rigTopic), adminapi.MirrorDeletion{Name: "m", WithTopics: true}
	r.beforeOp = func() { r.change(mirrors.Close{Lost: true, Topics: []mirrors.Closed{{Topic: kept.Ref()}}}) }
	r.want(r.service.Delete(t.Context(), deletion), `"s.kept" is being promoted`)
	r.change(mirrors.OpenTopics{Topics: []mirrors.Closed{{Topic: kept.Ref()}}})
	r.want(r.service.Delete(t.Context(), deletion), "<nil>")
	_, stays := r.View().TopicOfMirror(kept)
	if _, left := r.View().TopicOfMirror(copied); left || !stays || r.mirror() != nil {
		t.Errorf("the copy exists: %t; the promoted topic: %t", left, stays)
	}
}

// endingCopy records the request that ends it.
type endingCopy struct {
	*rig
	state partition.Copy
	got   []partition.ImportRequest
}

func (c *endingCopy) CopyOf(_ uint64, done func(partition.Copy, bool)) { done(c.state, true) }

func (c *endingCopy) Import(req partition.ImportRequest, done func(error)) {
	c.got = append(c.got, req)
	done(nil)
}

func TestALostEndHidesAgainUpToTheLastMessageOfThePoint(t *testing.T) {
	r := newRig(t)
	r.beginCopy(0)
	for offset, kind := range "m.m..h...h" { // messages of the point, holes, hidden messages
		b := batch.NewCompressed(batch.Compressed{Encoding: batch.EncodingBlock}, nil, 0, 1)
		if kind != '.' {
			b, _ = batch.Append(nil, []galgo.Message{{ID: galgo.MessageID{1}, Payload: []byte("v")}})
		}
		b.Stamp(0, uint64(offset), uint64(offset)+1)
		r.ApplyIn(t, 1, partition.Entry{Operation: partition.OpImport, Offset: uint64(offset), Body: b})
	}
	r.advance(8, 0)
	r.from.end.Stable, r.from.end.Hidden = 5, []source.Range{{From: 5, To: 6}}
	r.publish(time.Second)
	topics := []mirrors.Closed{{Topic: r.topic(rigTopic).Ref()}}
	r.change(mirrors.Close{Lost: true, AtPoint: true, Topics: topics})
	r.change(mirrors.OpenTopics{Topics: topics})
	w, c := newWorker(r.service, r.mirror()), &endingCopy{rig: r}
	w.Local = c
	w.hideAgain(t.Context()) // It has never been a copy.
	c.state = partition.Copy{Source: partition.Source{Version: 1}, Next: 10}
	r.unreadable = true
	w.hideAgain(t.Context())
	r.want(w.findings.jobs[jobHideAgain].err, "cannot go back to the consistent point")
	r.unreadable = false
	w.hideAgain(t.Context())
	r.want(len(c.got), "1")
	r.want(c.got[0].End.Aborted, "[{3 10}]")

	impatient, cancel := context.WithTimeout(t.Context(), lookInterval/2)
	defer cancel()
	if err := r.service.Delete(impatient, adminapi.MirrorDeletion{Name: "m"}); err == nil {
		t.Fatal("the mirror is deleted while a replica needs its point")
	}
	r.ApplyIn(t, 1, partition.Entry{Operation: partition.OpImported, Offset: 10, Body: c.got[0].End.Append(nil)})
	r.want(r.service.Delete(t.Context(), adminapi.MirrorDeletion{Name: "m"}), "<nil>")
}

func TestAPromotionSaysWhatItCannotKnow(t *testing.T) {
	r := newRig(t)
	r.advance(5, 1)
	r.publish(time.Second)
	w := newWorker(r.service, r.mirror())
	r.service.workers[w.id] = w
	doubts := func() bool {
		p, err := r.service.Promote(t.Context(), adminapi.PromoteRequest{MirrorTopics: adminapi.MirrorTopics{Name: "m"}, Lost: true, Consistent: true, DryRun: true})
		r.want(err, "<nil>")
		return strings.Contains(fmt.Sprint(p.Warnings), "whether a topic or a group")
	}
	w.findings.post(jobRounds, nil, nil)
	r.want(doubts(), "true")
	w.findings.post(jobCommits, nil, nil)
	w.findings.post(jobRounds, nil, errors.New("the source is gone"))
	r.want(doubts(), "false")
	w.findings.clear()
	r.want(doubts(), "true")
}

func TestALostPromotionThatMayHaveHadAPointWaitsForAnAdministrator(t *testing.T) {
	r := newRig(t)
	r.beginCopy(0)
	r.ApplyIn(t, 1, partition.Entry{Operation: partition.OpImported, Body: new(partition.ImportEnd).Append(nil)})
	newWorker(r.service, r.mirror()).closeEnded(t.Context())
	r.want(statusOf(r.View(), r.mirror(), nil).State, adminapi.MirrorStopped)
	r.want(r.service.Delete(t.Context(), adminapi.MirrorDeletion{Name: "m", WithTopics: true}), "records of its own")
	p := promotion{Service: r.service, mirror: r.mirror(), request: adminapi.PromoteRequest{Lost: true, Consistent: true}}
	r.want(p.closeLost(t.Context()), "a recovery has taken the promotion")
	p.request.Consistent, p.request.PartialTransactions = false, true
	r.want(p.closeLost(t.Context()), "<nil>")
	r.want(p.Warnings, "may repeat work")
}

func TestAStoppedTopicHoldsUpNoOther(t *testing.T) {
	for reason, want := range map[mirrors.Reason]string{
		mirrors.Purged:  "point true, stable 7, commits map[7:1], complete true",
		mirrors.Expired: "point false, stable 7, commits map[7:1], complete false",
	} {
		r := newRig(t)
		r.addTopic("s.stopped")
		r.change(mirrors.PutStops{Stops: []mirrors.Stop{{Group: 2, Reason: reason}}})
		r.advance(7, 1)
		r.from.more = []source.Topic{{Name: "s.stopped", Leaders: []source.Leader{{}}}}
		r.publish(time.Second)
		r.want(fmt.Sprint(r.state(), ", complete ", r.mirror().CompleteAt != 0), want)
		p := promotion{Service: r.service, mirror: r.mirror()}
		p.warnOfStops(r.View())
		r.want(p.Warnings, "commits and queues have gone on since s.stopped stopped")
	}
}

type scriptedCopier struct {
	Copier
	omission adminapi.MirrorOmission
	err      error
}

func (c scriptedCopier) CatchUp(context.Context, *mirrors.Mirror, adminapi.MirrorSettings, adminapi.MirrorCredentials, source.Cluster) ([]adminapi.MirrorOmission, error) {
	return []adminapi.MirrorOmission{c.omission}, c.err
}

func TestAPointWaitsForItsPrerequisites(t *testing.T) {
	for copier, want := range map[scriptedCopier]string{
		{}:                        "point true, stable 7, commits map[7:1], complete true",
		{err: errors.New("down")}: "point false, stable 0, commits map[], complete false",
		{omission: adminapi.MirrorOmission{Essential: true}}: "point false, stable 0, commits map[], complete false",
	} {
		r := newRig(t)
		r.advance(7, 1)
		c := coordinator{topicCopier: topicCopier{link: r.link(), configsDue: r.now.Add(time.Hour)}, findings: &findings{clock: clock.System{}}}
		c.settings.Whole = true
		c.prerequisites = newPrerequisites(c.link)
		c.prerequisites.copiers = []Copier{copier}
		read, err := readRound(t.Context(), &c.topicCopier, false)
		r.want(err, "<nil>")
		c.publish(t.Context(), read)
		r.want(fmt.Sprint(r.state(), ", complete ", r.mirror().CompleteAt != 0), want)
	}
}

func TestAMirrorFromTheLastReleaseLacksUntilItIsUpdated(t *testing.T) {
	old := adminapi.MirrorSettings{Brokers: []string{"b"}}
	m := &mirrors.Mirror{Name: "m", IsGalgo: true}
	lacking := uncheckedOmissions(schema.LevelKnown, m, &old)
	if len(lacking) != 2 || !lacking[0].Essential || !lacking[1].Essential {
		t.Errorf("it lacks %+v", lacking)
	}
	var stored mirrors.Mirror
	err := new(Options).configure(&stored, &adminapi.MirrorRequest{MirrorSettings: adminapi.MirrorSettings{Brokers: old.Brokers, Without: adminapi.MirrorParts}})
	lacking = uncheckedOmissions(schema.LevelKnown, m, new(settingsOf(&stored)))
	if err != nil || len(lacking) > 0 {
		t.Errorf("it lacks %+v, although it was to go without: %v", lacking, err)
	}
	paused, whole := old, old
	paused.Paused, whole.Whole = true, true
	if changesOnlyPace(old, old) || !changesOnlyPace(old, paused) || !changesOnlyPace(whole, old) || uncheckedOmissions(schema.LevelKnown, m, &whole) != nil {
		t.Error("a pause needs the source, or an update without changes does not check the mirror once")
	}
}

func TestAMirrorBeforeTheUpgradeNamesWhatItLacks(t *testing.T) {
	all := []string{adminapi.MirrorSchemas, adminapi.MirrorDenials, adminapi.MirrorProtected}
	for _, c := range []struct {
		isGalgo  bool
		settings adminapi.MirrorSettings
		want     string
	}{
		{true, adminapi.MirrorSettings{}, "--without schemas,denials,protected"},
		{true, adminapi.MirrorSettings{ACLs: true, Registry: "http://r"}, "--without protected"},
		{false, adminapi.MirrorSettings{}, "--without denials"},
		{false, adminapi.MirrorSettings{ACLs: true}, "<nil>"},
		{true, adminapi.MirrorSettings{Without: all}, "<nil>"},
		{true, adminapi.MirrorSettings{Whole: true}, "<nil>"},
	} {
		got := fmt.Sprint(refuseBeforeUpgrade(&mirrors.Mirror{IsGalgo: c.isGalgo}, &c.settings))
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
