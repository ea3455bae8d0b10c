package cli

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"galgo"
	"galgo/client"
	"galgo/internal/api/units"
	"galgo/internal/config"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/testutil/testenv"
)

// retentionChoices has values that the probe of a topic exceeds, values that it does not, and values that lift a limit.
var retentionChoices = map[string][]string{
	schema.ConfigRetentionMs:    {"1ms", "30d", "unlimited"},
	galgo.OptionMessageExpiry:   {"1500us", "30d", "unlimited"},
	schema.ConfigRetentionBytes: {"64KiB", "50GiB", "unlimited"},
	galgo.OptionMaxTopicSize:    {"1MiB", "100GiB", "unlimited"},
	schema.ConfigSegmentBytes:   {"200KiB", "1GiB"},
	schema.ConfigCleanupPolicy:  {"delete", "compact", "compact,delete"},
	galgo.OptionCompaction:      {"false", "true"},
	schema.ConfigKeepUnread:     {"false", "true"},
}

const probeBatches, probeBatchBytes = 6, 256 << 10

// shownRetention is what one view says about a topic.
type shownRetention struct {
	age, topicBytes, partitionBytes, segmentBytes uint64
	keepsUnread                                   bool
}

// retentionIn reads settings as a person would, who knows only the guide to retention.
func retentionIn(t *testing.T, shown assignments) shownRetention {
	read := func(name string, parse func(string) (uint64, error)) uint64 {
		if shown[name] == "" || shown[name] == "unlimited" {
			return galgo.Never
		}
		n, err := parse(shown[name])
		noError(t, err)
		return n
	}
	return shownRetention{
		read(schema.ConfigRetentionMs, units.ParseMicros), read(galgo.OptionMaxTopicSize, units.ParseSize), read(schema.ConfigRetentionBytes, units.ParseSize),
		read(schema.ConfigSegmentBytes, units.ParseSize), shown[schema.ConfigKeepUnread] == "true",
	}
}

func (s shownRetention) deletesProbe(isUnread bool) bool {
	const probe = probeBatches * probeBatchBytes
	return !(isUnread && s.keepsUnread) && (s.age < 1e6 || s.topicBytes < probe || s.partitionBytes < probe && s.segmentBytes < probe)
}

// limits leaves out what a list of topics does not show.
func (s shownRetention) limits() shownRetention {
	s.segmentBytes = 0
	s.keepsUnread = s.keepsUnread && min(s.age, s.topicBytes, s.partitionBytes) != galgo.Never
	return s
}

type retentionRig struct {
	settingsRig
	rng     *rand.Rand
	history map[string][]string // the changes of each topic
}

func (r *retentionRig) draw(w way) assignments {
	set := assignments{}
	for _, name := range slices.Sorted(maps.Keys(retentionChoices)) {
		if values := retentionChoices[name]; w.takes(name) && r.rng.IntN(3) == 0 {
			set[name] = values[max(r.rng.IntN(len(values)+1)-1, 0)] // The first is twice as likely.
		}
	}
	return set
}

// apply tolerates a refusal, since the settings may contradict each other. It returns those that were stored.
func (r *retentionRig) apply(ways []way, topic string) (stored assignments, ok bool) {
	w := ways[r.rng.IntN(len(ways))]
	set := r.draw(w)
	err := w.do(&r.settingsRig, topic, set)
	r.history[topic] = append(r.history[topic], fmt.Sprint(w.name, set, err))
	return set, err == nil
}

func (r *retentionRig) createTopics(count int) {
	for range count {
		topic := fmt.Sprint("t", len(r.history))
		for created := false; !created; {
			_, created = r.apply(waysToCreate, topic)
		}
	}
}

// changeTopics also checks that a refused change stores nothing, and that only its name turns keep.unread.
func (r *retentionRig) changeTopics(isRaised bool) {
	for _, topic := range slices.Sorted(maps.Keys(r.history)) {
		for range r.rng.IntN(4) {
			before := r.settingsOf("s." + topic)
			set, ok := r.apply(waysToChange, topic)
			after := r.settingsOf("s." + topic)
			turned := before[schema.ConfigKeepUnread] != after[schema.ConfigKeepUnread]
			// Until the raise, Iggy's requests have the effects of the previous release, and a limit under its names turns the switch on.
			mayTurn := !isRaised && (after[schema.ConfigKeepUnread] == "true" || strings.HasPrefix(r.history[topic][len(r.history[topic])-1], "Iggy"))
			if !ok && !maps.Equal(before, after) || turned && !mayTurn && set[schema.ConfigKeepUnread] == "" {
				r.t.Errorf("%s has gone from %v to %v by the last of %q", topic, before, after, r.history[topic])
			}
		}
	}
}

func (r *retentionRig) overHTTP(topic string) (settings, options assignments) {
	var described struct {
		Settings []client.TopicSetting
		Options  assignments
	}
	noError(r.t, json.Unmarshal([]byte(r.Do("GET /v1/topics/"+topic, "").Body), &described))
	settings = assignments{}
	for _, s := range described.Settings {
		settings[s.Name] = s.Value
	}
	return settings, described.Options
}

func (r *retentionRig) settingsOf(topic string) assignments {
	settings, _ := r.overHTTP(topic)
	return settings
}

// printedBy returns what each view prints for create to take.
func (r *retentionRig) printedBy(topic string) map[string]assignments {
	views := map[string]assignments{"topic get": {}}
	views["settings of /v1"], views["options of /v1"] = r.overHTTP(topic)
	for row := range strings.Lines(must(r.t, r.environ, "topic get "+topic).stdout) {
		name, value, _ := strings.Cut(strings.TrimSpace(row), " ")
		if schema.SettingOf(name).Effect != "" {
			views["topic get"][name], _, _ = strings.Cut(value, " (")
		}
	}
	var got struct{ Options assignments }
	noError(r.t, json.Unmarshal([]byte(must(r.t, r.environ, "topic get "+topic+" -o json").stdout), &got))
	views["topic get -o json"] = got.Options
	return views
}

// overKafka reads DescribeConfigs as Kafka's documentation explains it.
func (r *retentionRig) overKafka(topic string) shownRetention {
	described, err := r.kafka.DescribeTopicConfigs(r.t.Context(), topic)
	noError(r.t, err)
	configs := assignments{}
	for _, c := range described[0].Configs {
		configs[c.Key] = c.MaybeValue()
	}
	number := func(name string, unit uint64) uint64 {
		n, _ := strconv.ParseInt(configs[name], 10, 64)
		if n < 0 || !strings.Contains(configs[schema.ConfigCleanupPolicy], "delete") {
			return galgo.Never
		}
		return uint64(n) * unit
	}
	return shownRetention{age: number(schema.ConfigRetentionMs, 1000), partitionBytes: number(schema.ConfigRetentionBytes, 1), keepsUnread: configs[schema.ConfigKeepUnread] == "true"}
}

// compareViews creates a copy of a topic from each view.
func (r *retentionRig) compareViews(topic string, listed assignments) {
	want, views := retentionIn(r.t, r.settingsOf("s."+topic)), r.printedBy("s."+topic)
	views["topic list -o json"] = listed
	for view, printed := range views {
		r.count++
		name := fmt.Sprint("copies.c", r.count)
		must(r.t, r.environ, "topic create "+name+printed.flags())
		got, isList := retentionIn(r.t, r.settingsOf(name)), view == "topic list -o json"
		if got.segmentBytes == galgo.SegmentSizeDefault && want.segmentBytes == galgo.Never {
			got.segmentBytes = galgo.Never
		}
		if got.limits() != want.limits() || !isList && (got.keepsUnread != want.keepsUnread || got.deletesProbe(false) != want.deletesProbe(false)) {
			r.t.Errorf("%s prints %v, which creates %+v, and not %+v; %q", view, printed, got, want, r.history[topic])
		}
	}
	got := r.overKafka("s." + topic)
	if got.age != want.age || got.partitionBytes != min(want.partitionBytes, want.topicBytes) || got.keepsUnread != want.keepsUnread {
		r.t.Errorf("DescribeConfigs has %+v, and the settings %+v; %q", got, want, r.history[topic])
	}
}

// addReader gives a topic one of the kinds of groups that have read nothing, or none.
func (r *retentionRig) addReader(topic string) (isUnread bool) {
	switch r.rng.IntN(3) {
	case 0:
		must(r.t, r.environ, "group create "+topic+" idle")
	case 1:
		var offsets kadm.Offsets
		offsets.AddOffset(topic, 0, 0, -1)
		noError(r.t, r.kafka.CommitAllOffsets(r.t.Context(), "of-"+topic, offsets))
	default:
		return false
	}
	return true
}

func (r *retentionRig) probe(producer *kgo.Client, topic string, batches int) {
	for i := range batches {
		record := &kgo.Record{Topic: topic, Key: fmt.Append(nil, i), Value: testenv.Noise(probeBatchBytes)}
		noError(r.t, producer.ProduceSync(r.t.Context(), record).FirstErr())
	}
}

func (r *retentionRig) messagesIn(topic string) int {
	var described struct {
		Messages int `json:"message_count"`
	}
	noError(r.t, json.Unmarshal([]byte(r.Do("GET /v1/topics/"+topic, "").Body), &described))
	return described.Messages
}

func TestWhatEachViewShowsPredictsWhatRetentionDeletes(t *testing.T) {
	t.Parallel()
	d, store := memdisk.New(memdisk.Options{}), "file://"+t.TempDir()
	r := &retentionRig{rng: rand.New(rand.NewPCG(testenv.Seed(), 0)), history: map[string][]string{}}
	start := func(levelMax schema.Level) {
		n := kafkatest.StartOn(t, d, func(c *config.Config) {
			c.Cluster.LevelMax, c.Store.URL, c.DataMaintenance.Messages.Interval = int(levelMax), store, 50*time.Millisecond
		})
		r.toolsRig = toolsRig{n, t, []string{"GALGO_HOME=" + t.TempDir(), "GALGO_ADDRESS=" + n.Node.Node.Bound().TCP, "GALGO_USERNAME=iggy", "GALGO_PASSWORD=iggy"}}
		r.kafka, r.iggy = kadm.NewClient(r.Kafka()), r.Client()
	}
	start(schema.LevelServed)
	must(t, r.environ, "stream create s")
	r.createTopics(16)
	r.changeTopics(false)
	old := map[string]shownRetention{}
	for topic := range r.history {
		old[topic] = retentionIn(t, r.settingsOf("s."+topic)).limits()
	}
	must(t, r.environ, "backup create")
	r.Stop()

	start(0)
	must(t, r.environ, "cluster upgrade")
	must(t, r.environ, "restore --stream s --as old")
	for topic, want := range old {
		for _, name := range []string{"s." + topic, "old." + topic} {
			if got := retentionIn(t, r.settingsOf(name)).limits(); got != want {
				t.Errorf("%s has %+v after the upgrade, and had %+v; %q", name, got, want, r.history[topic])
			}
		}
	}
	r.createTopics(12)
	r.changeTopics(true)
	must(t, r.environ, "backup create")
	must(t, r.environ, "restore --stream s --as new")
	must(t, r.environ, "restore resume-retention")

	var listed []struct {
		Name    string
		Options assignments
	}
	noError(t, json.Unmarshal([]byte(must(t, r.environ, "topic list s -o json").stdout), &listed))
	producer, deletes := r.Kafka(kgo.ProducerBatchCompression(kgo.NoCompression())), map[string]bool{}
	for _, l := range listed {
		r.compareViews(l.Name, l.Options)
		if got, want := r.settingsOf("new."+l.Name), r.settingsOf("s."+l.Name); !maps.Equal(got, want) {
			t.Errorf("%s is restored with %v, and has %v", l.Name, got, want)
		}
		streams := []string{"s.", "new.", "old."}
		if _, isOld := old[l.Name]; !isOld {
			streams = streams[:2]
		}
		name := streams[r.rng.IntN(len(streams))] + l.Name
		deletes[name] = retentionIn(t, r.settingsOf(name)).deletesProbe(r.addReader(name))
		r.probe(producer, name, probeBatches)
	}

	// Each round ends when a message that is younger than all probes has expired, so the second has had a whole pass.
	must(t, r.environ, "topic create canary --retention 2ms")
	for range 2 {
		r.probe(producer, "canary", 1)
		r.until("the canary has expired", func() bool { return r.messagesIn("canary") == 0 })
	}
	for name, want := range deletes {
		_, topic, _ := strings.Cut(name, ".")
		what := fmt.Sprintf("%s with %v after %q", name, r.settingsOf(name), r.history[topic])
		if want {
			r.until("retention deletes from "+what, func() bool { return r.messagesIn(name) < probeBatches })
		} else if r.messagesIn(name) < probeBatches {
			t.Errorf("retention has deleted from %s", what)
		}
	}
	outcomes := slices.Collect(maps.Values(deletes))
	if len(listed) != len(r.history) || !slices.Contains(outcomes, true) || !slices.Contains(outcomes, false) {
		t.Errorf("%d of %d topics are listed, with the outcomes %v; want both", len(listed), len(r.history), outcomes)
	}
}
