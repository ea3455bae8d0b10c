package metadata

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/testutil/testenv"
)

// raiseTo raises the level in one op, and restarts from a snapshot.
func (r *rig) raiseTo(level schema.Level) *rig {
	r.t.Helper()
	r.choose = on(0)
	r.apply(Input{Operation: schema.OperationRaiseLevel, Body: RaiseLevel{Level: level, ID: ClusterID{9}, Founders: testNodes(1)}.Encode()})
	r.m = restored(r.t, r.m)
	return r
}

// filled adds a config that makes the configs as long as they may be.
func filled(k schema.TopicConfigs) schema.TopicConfigs {
	const name = "unclean.padding="
	return k + schema.TopicConfigs(name+strings.Repeat("x", schema.TopicConfigsMax-len(k)-len(name)-1)+"\n")
}

// createRandomTopic uses what the level of the cluster has.
func (r *rig) createRandomTopic(rng *rand.Rand, topic string) {
	level, configs := r.m.s.level, map[string]string{}
	if level >= schema.Level5 && rng.IntN(2) == 0 {
		configs = maps.Collect(schema.Defaults{}.Initial().All)
	}
	for _, c := range [][2]string{
		{schema.ConfigRetentionMs, "60000"}, {schema.ConfigRetentionBytes, "2000000"}, {schema.ConfigKeepUnread, "true"},
		{schema.ConfigTimeAhead, "5"}, {schema.ConfigTimeDifference, "7"}, {schema.ConfigCleanupPolicy, "compact,delete"}, {"galgo.protected", "true"},
	} {
		if rng.IntN(3) == 0 && (level >= schema.Level6 || c[0] != "galgo.protected") {
			configs[c[0]] = c[1]
		}
	}
	o := schema.DefaultTopicOptions()
	o.Configs = schema.NewTopicConfigs(configs)
	if rng.IntN(4) == 0 {
		o.Configs = filled(o.Configs)
	}
	o, err := o.Reconfigured(o.Configs, "", 2, false, false)
	if err != nil {
		r.t.Fatal(err)
	}
	if rng.IntN(3) == 0 {
		o, _ = o.Update(schema.AppendOption(nil, galgo.OptionMessageExpiry, galgo.Uint64Value(5e6))) // A limit of galgo's own keeps unread messages.
	}
	r.must(schema.OperationCreateConfiguredTopic, ConfiguredTopic{Stream: id(0), Partitions: 2, Name: topic, Options: o}.Append(nil))
}

// rulesOf describes all that decides which messages a topic keeps and accepts.
func rulesOf(v *View, t *Topic) string {
	o, configs := t.Options, maps.Collect(t.Options.Configs.WithoutNotes().All)
	ahead := o.Configs.Scaled(schema.ConfigTimeAhead, 1)
	if ahead == galgo.Never {
		ahead = o.Configs.Scaled(schema.ConfigTimeDifference, 1)
	}
	if ahead == galgo.Never {
		ahead = t.DefaultTimeAhead()
	}
	var holds []bool
	for _, origin := range []Origin{OriginAdopted, OriginCoordinator} {
		g := &ConsumerGroup{Stream: t.Stream, Topic: t.ID, Subscription: &Subscription{Origin: origin}}
		holds = append(holds, v.HoldsMessages(g, OffsetsRetention-1), v.HoldsMessages(g, OffsetsRetention))
	}
	limits, own := o.Limits(t.Partitions, true), schema.OwnConfigs(maps.Collect(o.Configs.All))
	limits.KeepUnread = limits.KeepUnread && limits.Any()
	for _, name := range []string{schema.ConfigRetentionMs, schema.ConfigKeepUnread} { // The limits have them.
		delete(configs, name)
		delete(own, name)
	}
	delete(configs, schema.ConfigTimeAhead)
	delete(configs, schema.ConfigIdleGroupsHold)
	shown := TopicInfo(t)
	return fmt.Sprint(limits, shown.MessageExpiry, shown.MaxTopicSize, shown.Options, o.SegmentSize, ahead, holds, t.IdleGroupsHold(), o.Configs.FollowsDefaults(),
		o.Configs.Protected(), v.IsRetentionPaused(t), configs, own)
}

func allRules(v *View) map[string]string {
	rules := map[string]string{}
	for t := range cow.From(v.s.catalog.topics, 0) {
		rules[t.Name] = rulesOf(v, t)
	}
	return rules
}

// restoreOf returns the ops that restore a topic into the stream copy, up to its import.
func restoreOf(topic RestoredTopic) []RestoreOp {
	topic.Stream, topic.Name, topic.Epochs = "copy", "restored", []uint32{0, 0}
	return []RestoreOp{
		{Step: RestoreBegin, Number: 1, Source: RestoreSource{URL: "file:///backups", Stream: "s", AsStream: "copy"}},
		{Step: RestoreAdd, Number: 1, Batch: RestoreBatch{Streams: []RestoredStream{{Name: "copy"}}, Topics: []RestoredTopic{topic}}},
		{Step: RestoreImport, Number: 1, Index: 1},
	}
}

// oldRig returns a cluster at a level, with topics of each level up to that, and perhaps one that is being restored.
func oldRig(t *testing.T, rng *rand.Rand, highest schema.Level) *rig {
	r := newRig(t)
	r.createStream("s")
	for level := schema.Level2; level <= highest; level++ {
		if level > schema.Level2 {
			r.raiseTo(level)
		}
		for i := range 3 {
			r.createRandomTopic(rng, fmt.Sprint("t", level, i))
		}
	}
	if highest >= schema.Level3 && rng.IntN(2) == 0 {
		r.restore(restoreOf(RestoredTopic{Options: r.topic(id(0), name(fmt.Sprint("t", highest, 0))).Options})...)
	}
	return r
}

func TestTheRaiseChangesNoRuleOfATopic(t *testing.T) {
	rng := rand.New(rand.NewPCG(testenv.Seed(), 0))
	for round := range 100 {
		r := oldRig(t, rng, schema.Level2+schema.Level(round%5))
		from, want := r.m.s.level, allRules(r.m.View())
		v := r.raiseTo(schema.Level7).m.View()
		for topic := range cow.From(v.s.catalog.topics, 0) {
			if got := rulesOf(v, topic); got != want[topic.Name] {
				t.Fatalf("from level %d, topic %s has the rules\n%.400s, want\n%.400s", from, topic.Name, got, want[topic.Name])
			}
			if topic.hasOldRules || topic.ToleratesReassignments() {
				t.Fatalf("from level %d, topic %s is still an old one", from, topic.Name)
			}
			// A client replaces all configs by those that it has read.
			all, o := maps.Collect(topic.Options.Configs.All), topic.Options
			o.Configs = schema.NewTopicConfigs(schema.Defaults{}.WithOwn(all, schema.OwnConfigs(all)))
			if o.Configs != topic.Options.Configs || o.Configs.CheckSize() != nil {
				t.Fatalf("from level %d, topic %s cannot keep its configs: %v\n%.600s", from, topic.Name, o.Configs.CheckSize(), o.Configs)
			}
		}
	}
}

func TestAnOldTopicWithIggysHashMayHideKeys(t *testing.T) {
	for _, hash := range []galgo.KeyHash{galgo.KeyHashIggy, galgo.KeyHashKafka} {
		old, err := schema.ParseTopicOptions(schema.AppendOption(nil, galgo.OptionKeyHash, galgo.StringValue(hash.String())), 0)
		if err != nil {
			t.Fatal(err)
		}
		// It gets to level 7 by the raise, and by a restore.
		for _, level := range []schema.Level{schema.Level6, schema.Level7} {
			r := newRig(t).raiseTo(level)
			r.restore(restoreOf(RestoredTopic{Options: old})...)
			r.restore(RestoreOp{Step: RestoreOpen, Number: 1})
			if level == schema.Level6 {
				r.raiseTo(schema.Level7)
			}
			if got := r.topic(name("copy"), name("restored")).Options.Configs.MayHideKeys(); got != (hash == galgo.KeyHashIggy) {
				t.Errorf("a topic with the hash %v that is restored at level %d may hide keys: %v", hash, level, got)
			}
		}
	}
}

func TestALaterDefaultDeletesNothingInAnOldTopic(t *testing.T) {
	r := coordinatedRig(t).raiseTo(schema.Level7)
	from := r.m.View().Configs().Of(ConfigsOfNode, "")
	r.must(schema.OperationAlterConfigs, ConfigChange{ConfigSet{Scope: ConfigsOfNode, Values: joinConfigs(from, "retention.ms=1\n")}, from}.Append(nil))
	if expiry := r.topic(id(0), id(0)).Options.Limits(1, true).Age; expiry != galgo.Never {
		t.Errorf("messages expire after %d µs", expiry)
	}
}

func TestARestoreKeepsTheRulesOfItsTopic(t *testing.T) {
	rng := rand.New(rand.NewPCG(testenv.Seed(), 1))
	for _, level := range []schema.Level{schema.Level4, schema.Level6, schema.Level7} {
		source := oldRig(t, rng, min(level, schema.Level6))
		if level == schema.Level7 {
			source.raiseTo(level)
		}
		backup := source.m.View()
		stream, _ := backup.Stream(id(0))
		for topic := range backup.Topics(stream) {
			r := newRig(t).raiseTo(schema.Level7)
			r.restore(restoreOf(RestoredTopic{Options: topic.Options, RulesInOptions: r.m.View().RestoresRulesOf(topic)})...)
			r.restore(RestoreOp{Step: RestoreOpen, Number: 1}, RestoreOp{Step: RestoreResumeRetention, Number: 1, Index: r.now() + 1000})
			r.m = restored(t, r.m)
			if got, want := rulesOf(r.m.View(), r.topic(name("copy"), name("restored"))), rulesOf(backup, topic); got != want {
				t.Errorf("topic %s of a backup at level %d has the rules\n%.400s, want\n%.400s", topic.Name, level, got, want)
			}
		}
	}
}

// Release 0.5.0 could not read the op.
func TestARestoreAtLevel6BringsNoRules(t *testing.T) {
	r := newRig(t).raiseTo(schema.Level6)
	r.createStream("s")
	r.createTopic(0, "new", 1)
	if r.m.View().RestoresRulesOf(r.topic(id(0), id(0))) {
		t.Error("the op has the mark of level 7")
	}
}

func TestGoldenRestoredRules(t *testing.T) {
	op := restoreOf(RestoredTopic{Options: schema.DefaultTopicOptions()})[1]
	without := op.Encode()
	op.Batch.Topics[0].RulesInOptions = true
	const topic = "\x04copy\x08restored"
	want := bytes.Replace(without, []byte(topic), []byte("\x00"+topic), 1)
	decoded, err := DecodeRestoreOp(want)
	if !bytes.Equal(op.Encode(), want) || err != nil || !decoded.Batch.Topics[0].RulesInOptions {
		t.Errorf("the op encodes to %q, want %q; %v", op.Encode(), want, err)
	}
}

func TestProtectionCoversTheHoldOfIdleGroups(t *testing.T) {
	r := coordinatedRig(t).raiseTo(schema.Level6)
	protect := schema.AppendOption(nil, galgo.OptionProtected, galgo.BoolValue(true))
	r.must(schema.OperationUpdateTopic, schema.UpdateTopicRequest{Stream: id(0), Topic: id(0), Name: "t", Options: protect}.Append(nil))
	topic := r.raiseTo(schema.Level7).topic(id(0), id(0))
	with := func(config, value string) []byte {
		o := topic.Options
		o.Configs = schema.NewTopicConfigs(schema.Defaults{}.WithOwn(maps.Collect(o.Configs.All), map[string]string{config: value}))
		return topic.Altered(o, 0).Append(nil)
	}
	r.wantCode(galgo.CodeTopicProtected, schema.OperationAlterTopic, with(schema.ConfigIdleGroupsHold, "false"))
	r.must(schema.OperationAlterTopic, with(schema.ConfigTimeAhead, "5"))
	if o := r.topic(id(0), id(0)).Options; !o.Configs.IdleGroupsHold() || o.Configs.Scaled(schema.ConfigTimeAhead, 1) == math.MaxInt64 {
		t.Errorf("the configs are %q", o.Configs)
	}
}

func TestARaiseNeedsRoomForTheSettings(t *testing.T) {
	r := coordinatedRig(t).raiseTo(schema.Level6)
	before := r.m.s.size()
	added := coordinatedRig(t).raiseTo(schema.Level7).topic(id(0), id(0)).size() - r.topic(id(0), id(0)).size()
	for spare, fits := range map[int]bool{added: true, added - 1: false} {
		s := r.m.s.copied()
		s.catalog.streams.Bytes += StateMax - before - spare
		if err := viewOf(s).CheckRoomForRaise(); (err == nil) != fits {
			t.Errorf("with %d bytes left for %d: %v", spare, added, err)
		}
	}
}

func TestGoldenStateOfLevel7(t *testing.T) {
	r := coordinatedRig(t).raiseTo(schema.Level7)
	r.createTopic(0, "new", 1)
	r.reopen()
	state := golden(t, "state.level7.hex")
	if got := r.m.View().EncodeState(); !bytes.Equal(got, state) {
		t.Fatalf("state encodes to\n%x, want\n%x", got, state)
	}
	m := New()
	err := m.s.decodeState(state)
	if err != nil || !maps.Equal(allRules(m.View()), allRules(r.m.View())) || m.View().NodeDefaults() != r.m.View().NodeDefaults() {
		t.Errorf("the state decodes to other rules, %v", err)
	}
}
