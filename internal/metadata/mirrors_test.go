package metadata

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
)

// mirrorRig has the mirror "old", which copies s.t into the groups 1 and 2. The second has the offset epoch 3.
type mirrorRig struct {
	*rig
	id uint64
}

func newMirrorRig(t *testing.T) mirrorRig {
	r := mirrorRig{rig: newRig(t)}
	r.raiseToLevel5()
	r.choose = on(0)
	r.change(galgo.CodeOK, mirrors.Create{Name: "old", Sealed: "xyzzy"})
	r.id = r.op
	r.follow("", 500, 3*epochOffsets+7)
	return r
}

// change also checks the snapshot, and the size that is accounted for it.
func (r mirrorRig) change(want galgo.Code, c mirrors.Change) {
	r.t.Helper()
	unaccounted := func() int { return len(r.m.View().EncodeState()) - r.m.s.size() }
	before := unaccounted()
	r.wantApplied(want, schema.OperationMirror, r.placed(schema.OperationMirror, mirrors.Op{Mirror: r.id, Change: c}.Append(nil)))
	if _, pause := c.(mirrors.PauseRetention); !pause && unaccounted() != before { // The record of a restore is not counted.
		r.t.Errorf("%T: the size is off by %d", c, unaccounted()-before)
	}
	r.m = restored(r.t, r.m)
}

func (r mirrorRig) plan(configs schema.TopicConfigs, firsts ...uint64) (mirrors.Change, []string) {
	r.t.Helper()
	values := maps.Collect(configs.All)
	c, omitted, err := r.m.View().PlanMirroredTopic(r.id, SourceTopic{Name: "s.t", Firsts: firsts, Configs: values, Set: slices.Sorted(maps.Keys(values))}, Defaults{})
	if err != nil {
		r.t.Fatal(err)
	}
	return c, omitted
}

func (r mirrorRig) follow(configs schema.TopicConfigs, firsts ...uint64) *schema.TopicOptions {
	r.t.Helper()
	c, _ := r.plan(configs, firsts...)
	r.change(galgo.CodeOK, c)
	r.change(mirrors.CodeOutdated, c)
	if again, _ := r.plan(configs, firsts...); again != nil {
		r.t.Fatalf("%q is planned again: %+v", configs, again)
	}
	return &r.local().Options
}

func (r mirrorRig) local() *Topic { return r.m.s.topicNamed("s.t") }

func (r mirrorRig) mirror() *mirrors.Mirror {
	m, _ := r.m.s.mirrors.Get(r.id)
	return m
}

func (r mirrorRig) entry() *mirrors.Topic {
	e, _ := r.m.s.mirrors.Topic(r.id, "s.t")
	return e
}

func (r mirrorRig) promote() {
	r.change(galgo.CodeOK, mirrors.Close{Lost: true, Topics: []mirrors.Closed{{Topic: r.entry().Ref()}}})
	r.change(galgo.CodeOK, mirrors.OpenTopics{Topics: []mirrors.Closed{{Topic: r.entry().Ref()}}})
}

func (r mirrorRig) copyCommits(source ...mirrors.Commit) []mirrors.Conflict {
	r.t.Helper()
	changes, _ := r.m.View().DiffCommits([]*mirrors.Topic{r.entry()}, source)
	r.change(galgo.CodeOK, mirrors.PutCommits{Version: r.mirror().Version, Commits: changes})
	changes, conflicts := r.m.View().DiffCommits([]*mirrors.Topic{r.entry()}, source)
	if len(changes) > 0 {
		r.t.Fatalf("%v are left", changes)
	}
	return conflicts
}

func (r mirrorRig) copied(name string) *ConsumerGroup {
	g, _ := r.m.View().ConsumerGroup(r.local(), galgo.NamedID(name))
	return g
}

func TestClientsCannotChangeMirrors(t *testing.T) {
	body := mirrors.Op{Change: mirrors.Create{Name: "m"}}.Append(nil)
	newMirrorRig(t).wantCode(galgo.CodeInvalidCommand, schema.OperationMirror, body)
	newRig(t).wantApplied(galgo.CodeFeatureUnavailable, schema.OperationMirror, body)
	if op := schema.OperationMirror; op.InSession() || op.Bundles() {
		t.Error("a protocol would pass the op on")
	}
}

func TestMirroredTopicRefusesChanges(t *testing.T) {
	r := newMirrorRig(t)
	expiry := schema.AppendOption(nil, galgo.OptionMessageExpiry, galgo.Uint64Value(5))
	shorter, _ := r.local().Options.Update(expiry)
	for op, body := range map[schema.Operation]schema.Body{
		schema.OperationPurgeTopic:       schema.TopicRequest{Stream: id(0), Topic: id(0)},
		schema.OperationPurgeStream:      schema.StreamRequest{Stream: id(0)},
		schema.OperationUpdateStream:     schema.UpdateStreamRequest{Stream: id(0), Name: "u"},
		schema.OperationUpdateTopic:      schema.UpdateTopicRequest{Stream: id(0), Topic: id(0), Name: "u"},
		schema.OperationUpdateResource:   schema.UpdateResourceRequest{Scope: galgo.ScopeTopic, Stream: id(0), Topic: id(0), Options: expiry},
		schema.OperationAlterTopic:       r.local().Altered(shorter, 0),
		schema.OperationCreatePartitions: schema.PartitionsRequest{Stream: id(0), Topic: id(0), Count: 1},
		schema.OperationDeletePartitions: schema.PartitionsRequest{Stream: id(0), Topic: id(0), Count: 1},
		schema.OperationDeleteSegments:   Truncation{DeleteSegmentsRequest: schema.DeleteSegmentsRequest{Stream: id(0), Topic: id(0)}},
	} {
		r.wantCode(galgo.CodeTopicMirrored, op, body.Append(nil))
	}
	r.createTopic(0, "own", 1)
	q := queueRig{r.rig, r.userWith("admin", &galgo.Permissions{Global: galgo.GlobalPermissions{ManageStreams: true}})}
	q.alterQueue(galgo.CodeTopicMirrored, q.admin, queues.Create, 0, "q", queues.Patch{})
	q.alterQueue(galgo.CodeTopicMirrored, q.admin, queues.Create, 1, "q", queues.Patch{DeadLetterTopic: new("s.t")})
	r.promote()
	q.alterQueue(galgo.CodeOK, q.admin, queues.Create, 0, "q", queues.Patch{})
}

func TestMirroredConfigsFollow(t *testing.T) {
	r := newMirrorRig(t)
	r.must(schema.OperationAlterConfigs, ConfigChange{ConfigSet: ConfigSet{Scope: ConfigsOfNode, Values: "retention.ms=5\n"}}.Append(nil))
	if o := r.local().Options; o.Limits(1, true).Age != galgo.Never || o.KeyHash != galgo.KeyHashKafka {
		t.Errorf("without configs: %+v", o)
	}
	replicas := schema.AppendOption(nil, galgo.OptionReplicas, galgo.StringValue("1"))
	r.must(schema.OperationUpdateTopic, schema.UpdateTopicRequest{Stream: id(0), Topic: id(0), Name: "t", Options: replicas}.Append(nil))
	o := r.follow("retention.ms=7\nretention.bytes=2000000000\nkey_hash=iggy\nmin.insync.replicas=3\n", 0, 0, 0)
	if o.Limits(1, true).Age != 7000 || o.Info(schema.TopicInfo{PartitionsCount: 2}).MaxTopicSize != 6e9 || o.KeyHash != galgo.KeyHashIggy || o.Replicas != 1 || o.Configs.Get("min.insync.replicas") != "" {
		t.Errorf("with limits: %+v", o)
	}
	o = r.follow("cleanup.policy=compact\nretention.ms=7\ndelete.retention.ms=-1\nmessage.timestamp.type=LogAppendTime\n")
	copiedAt := r.now()
	if rules, _ := o.Configs.CompactionRules(); o.Limits(1, true).Age != galgo.Never || rules.TombstoneRetention != galgo.Never || o.Configs.TimestampTypes().IsAppendTime(copiedAt) {
		t.Errorf("compacted: %+v", o)
	}
	r.promote()
	if types := r.local().Options.Configs.TimestampTypes(); types.IsAppendTime(copiedAt) || !types.IsAppendTime(r.now()+1) {
		t.Errorf("LogAppendTime does not begin with the promotion: %+v", types)
	}
}

func TestDeletedTopicIsCopiedAgainUntilItIsOpen(t *testing.T) {
	r := newMirrorRig(t)
	r.change(galgo.CodeOK, mirrors.Complete{Version: r.mirror().Version, At: 5})
	r.change(galgo.CodeOK, mirrors.PutStops{Stops: []mirrors.Stop{{Group: 1, Reason: mirrors.Expired}}})
	r.copyCommits(mirrors.Commit{Name: "g", Group: 1})
	r.must(schema.OperationDeleteStream, schema.StreamRequest{Stream: id(0)}.Append(nil))
	if r.follow("", make([]uint64, mirrors.PartitionsMax)...); r.mirror().CompleteAt != 0 {
		t.Error("the mirror is still complete")
	}
	r.promote()
	r.must(schema.OperationDeleteTopic, schema.TopicRequest{Stream: id(0), Topic: id(0)}.Append(nil))
	r.createTopic(0, "t", 1)
	_, found := r.m.View().TopicOfMirror(r.entry())
	if c, _ := r.plan("", 0); c != nil || found {
		t.Errorf("a later topic is taken for the promoted one: %v", c)
	}
	if _, _, err := r.m.View().PlanMirroredTopic(0, SourceTopic{Name: "s.t"}, Defaults{}); codeOf(err) != galgo.CodeTopicNameAlreadyExists {
		t.Errorf("another mirror gets %v", err)
	}
}

func TestAMirrorRemembersWhenItWasCompleteUntilItIsAgain(t *testing.T) {
	for level, want := range map[schema.Level]uint64{schema.Level6: 0, schema.Level7: 5} {
		r := newMirrorRig(t)
		r.raiseTo(level)
		r.change(galgo.CodeOK, mirrors.Complete{Version: r.mirror().Version, At: 5})
		for range 2 {
			r.must(schema.OperationDeleteTopic, schema.TopicRequest{Stream: id(0), Topic: galgo.NamedID("t")}.Append(nil))
			r.follow("", 0)
			m := r.mirror()
			if m.CompleteAt != 0 || m.WasCompleteAt != want {
				t.Errorf("level %d: the mirror is complete at %d, and was at %d; want 0 and %d", level, m.CompleteAt, m.WasCompleteAt, want)
			}
		}
		r.change(galgo.CodeOK, mirrors.Complete{Version: r.mirror().Version, At: 1 << 62})
		if r.mirror().WasCompleteAt != 0 {
			t.Errorf("level %d: the earlier time stays, although it may be of a wrong clock", level)
		}
		r.must(schema.OperationDeleteTopic, schema.TopicRequest{Stream: id(0), Topic: galgo.NamedID("t")}.Append(nil))
		r.follow("", 0)
		if r.local().CreatedAt <= r.mirror().WasCompleteAt {
			t.Errorf("level %d: by a clock that is ahead, a new copy was complete", level)
		}
	}
}

func TestASnapshotBelowLevel7HasNoTimeAtWhichAMirrorWasComplete(t *testing.T) {
	r := newMirrorRig(t)
	m := *r.mirror()
	m.WasCompleteAt = 5
	r.m.s.mirrors.Put(m)
	r.createTopic(0, "own", 1) // The view changes only with an op.
	_, err := Decode(r.m.View().EncodeState(), r.m.View().EncodeClients())
	if err == nil || !strings.Contains(err.Error(), "below level 7") {
		t.Errorf("the snapshot decodes with the error %v", err)
	}
}

func TestCopiedCommitsFollow(t *testing.T) {
	r := newMirrorRig(t)
	kept := mirrors.Commit{Name: "g", Group: 2, Offset: 3*epochOffsets + 9, Text: "x"}
	if conflicts := r.copyCommits(kept, mirrors.Commit{Name: "g", Group: 1}, mirrors.Commit{Name: strings.Repeat("n", 300), Group: 1}, mirrors.Commit{Group: 1}); len(conflicts) != 1 {
		t.Errorf("got %v, want only the empty name", conflicts)
	}
	r.copyCommits(kept)
	got, want := r.copied("g").Subscription.Offsets, []schema.CommittedOffset{{Partition: 1, Next: 9, Epoch: NoEpoch, Text: "x"}}
	if names := r.m.View().CopiedGroups(r.id); !slices.Equal(got, want) || len(names) != 1 {
		t.Errorf("got %v and the groups %v, want %v", got, names, want)
	}
	if r.op += 2 * OffsetsRetention / 1000; r.copied("g").Abandoned(r.now()) {
		t.Error("the commit expires while it follows")
	}
	if r.promote(); r.copied("g").Abandoned(r.now()) || !r.copied("g").Abandoned(r.now()+OffsetsRetention) {
		t.Error("its retention does not begin with the promotion")
	}
}

func TestCopiedCommitsSpareLocalGroups(t *testing.T) {
	for name, w := range map[string]GroupWrite{
		"commit": {Name: "g", Commits: commitAt(600)},
		"member": {Name: "g", Rebalance: &Rebalance{Generation: 1, Members: 1}, Subscribers: []TopicSubscribers{{Topic: 1, Members: []Subscriber{{Client: "c"}}}}},
	} {
		r, later := newMirrorRig(t), mirrors.Commit{Name: "g", Group: 1, Offset: 700}
		r.copyCommits(mirrors.Commit{Name: "g", Group: 1, Offset: 600})
		r.write(galgo.CodeOK, w)
		r.change(galgo.CodeOK, mirrors.PutCommits{Version: r.mirror().Version, Commits: []mirrors.Commit{later}})
		if len(r.copyCommits(later)) != 1 || len(r.copyCommits()) != 0 {
			t.Errorf("%s: want a conflict as long as the source has the group", name)
		}
		r.wantUnread(600)
	}
}

func TestPromotionInTheMetadata(t *testing.T) {
	r := newMirrorRig(t)
	ref, seen := r.entry().Ref(), r.mirror().Version
	all, open := []mirrors.Closed{{Topic: ref}}, mirrors.OpenTopics{Topics: []mirrors.Closed{{Topic: ref}}}
	r.copyCommits(mirrors.Commit{Name: "g", Group: 1, Offset: 600})
	r.change(galgo.CodeOK, mirrors.PutStops{Stops: []mirrors.Stop{{Group: 1, Reason: mirrors.Expired, AcceptedAt: 1}}})
	r.change(mirrors.CodeOutdated, open)
	r.change(mirrors.CodeOutdated, mirrors.Close{Version: seen, Topics: all})
	r.change(mirrors.CodeOutdated, mirrors.Close{Version: seen, Topics: all, Lost: true})
	r.change(mirrors.CodeOutdated, mirrors.Close{Lost: true, Whole: true})
	r.change(galgo.CodeOK, mirrors.Close{Version: r.mirror().Version, Topics: all, Whole: true})
	r.change(galgo.CodeOK, mirrors.PutCommits{Version: r.mirror().Version, Commits: []mirrors.Commit{{Name: "g", Group: 1, Offset: 550}}})
	r.wantUnread(600)
	r.change(galgo.CodeLifecycleBusy, mirrors.Delete{})
	r.change(galgo.CodeOK, mirrors.PauseRetention{Topic: ref})
	r.change(galgo.CodeOK, open)
	r.change(galgo.CodeOK, mirrors.Delete{})
	if v := r.m.View(); v.IsMirroredGroup(1) || !v.IsRetentionPaused(r.local()) {
		t.Error("want an ordinary topic whose retention is paused")
	}
	if r.wantApplied(galgo.CodeOK, schema.OperationRestore, new(RestoreOp{Step: RestoreResumeRetention}).Encode()); r.m.View().IsRetentionPaused(r.local()) {
		t.Error("the retention is still paused")
	}
}

func TestBackupHasNoMirror(t *testing.T) {
	r := newMirrorRig(t)
	r.copyCommits(mirrors.Commit{Name: "g", Group: 1, Offset: 600})
	state := r.m.View().EncodeBackup()
	m, err := Decode(state, r.m.View().EncodeClients())
	if err != nil || bytes.Contains(state, []byte("xyzzy")) || m.View().IsMirroredGroup(1) || firstCommitted(m.View(), r.now()) != 600 {
		t.Fatalf("want an ordinary topic with its commit, and no credentials: %v", err)
	}
}

func TestRecoveryKeepsTheOffsetsOfAMirror(t *testing.T) {
	r := newMirrorRig(t)
	r.copyCommits(mirrors.Commit{Name: "g", Group: 2, Offset: 3*epochOffsets + 9})
	r.change(galgo.CodeOK, mirrors.PutStops{Stops: []mirrors.Stop{{Group: 2, Reason: mirrors.Truncated}}})
	r.change(galgo.CodeOK, mirrors.Complete{Version: r.mirror().Version, At: 5})
	r.recover(Recovery{Emptied: []EmptiedGroup{{Group: 2}}, LostOps: true})
	if p, _ := r.m.View().Partition(r.local(), 1); p.OffsetEpoch != 3 || r.mirror().CompleteAt != 0 || !r.copied("g").isCopied() {
		t.Errorf("got %+v, %+v and %+v", p, r.mirror(), r.copied("g").Subscription)
	}
}

func TestATopicOpensWithTheEndsOfItsCopies(t *testing.T) {
	for _, c := range []struct {
		copied, stored uint64
		lost           bool
	}{{10, 10, false}, {11, 11, false}, {9, 10, true}} {
		r := newMirrorRig(t)
		seen := r.mirror().Version
		r.change(galgo.CodeOK, mirrors.Close{Version: seen, Topics: []mirrors.Closed{{Topic: r.entry().Ref(), EndSum: 10}}})
		r.change(mirrors.CodeOutdated, mirrors.Complete{Version: seen, At: 5})
		r.change(galgo.CodeOK, mirrors.OpenTopics{Topics: []mirrors.Closed{{Topic: r.entry().Ref(), EndSum: c.copied}}})
		if e := r.entry(); e.EndSum != c.stored || e.Lost != c.lost {
			t.Errorf("%+v: got %+v", c, e)
		}
	}
}

func TestLateOpsOfARoundAreRefused(t *testing.T) {
	r := newMirrorRig(t)
	seen := r.mirror().Version
	r.copyCommits(mirrors.Commit{Name: "g", Group: 1, Offset: 600})
	r.change(mirrors.CodeOutdated, mirrors.PutCommits{Version: seen, Commits: []mirrors.Commit{{Name: "g", Group: 1, Offset: 550}}})
	r.change(mirrors.CodeOutdated, mirrors.Trim{Version: seen, Firsts: []mirrors.First{{Group: 1, Offset: 550}}})
}
