package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/client"
	"galgo/internal/config"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/kafka/kafkatest"
)

// assignments are names with their values as people type them.
type assignments map[string]string

func (a assignments) flags() (flags string) {
	for name, value := range a {
		flags += " --set " + name + "=" + strings.ReplaceAll(value, " ", "")
	}
	return flags
}

func (a assignments) json() string {
	text, _ := json.Marshal(a)
	return string(text)
}

func (a assignments) options() (all []galgo.Header) {
	for name, value := range a {
		all = append(all, client.TopicOption(name, galgo.StringValue(value)))
	}
	return all
}

func (a assignments) configs() (all []kadm.AlterConfig) {
	for name, value := range a {
		all = append(all, kadm.AlterConfig{Name: name, Value: new(plainConfig(name, value))})
	}
	return all
}

// settingsRig has a client for each protocol. Its topics are in the stream s.
type settingsRig struct {
	toolsRig
	kafka *kadm.Client
	iggy  *client.Client
	count int
}

// way creates or changes the topic with a name.
type way struct {
	name             string
	options, configs bool // the names that it takes
	do               func(r *settingsRig, topic string, set assignments) error
}

func (w way) takes(name string) bool {
	return schema.IsConfigName(name) && w.configs || !schema.IsConfigName(name) && w.options
}

func byCommand(format string) way {
	return way{format, true, true, func(r *settingsRig, topic string, set assignments) error {
		result := run(strings.Fields(fmt.Sprintf(format, topic)+set.flags()), r.environ, "")
		if result.status != 0 {
			return errors.New(result.stderr)
		}
		return nil
	}}
}

func (r *settingsRig) post(path, body string) error {
	response := r.Do("POST /v1/streams/s/topics"+path, body)
	if response.Status >= 300 {
		return errors.New(response.Body)
	}
	return nil
}

func byAlteration(name string, alter func(*kadm.Client, context.Context, []kadm.AlterConfig, ...string) (kadm.AlterConfigsResponses, error)) way {
	return way{name, false, true, func(r *settingsRig, topic string, set assignments) error {
		responses, err := alter(r.kafka, r.t.Context(), set.configs(), "s."+topic)
		if err != nil {
			return err
		}
		return responses[0].Err
	}}
}

var waysToCreate = []way{
	{"CreateTopics", false, true, func(r *settingsRig, topic string, set assignments) error {
		configs := map[string]*string{}
		for _, c := range set.configs() {
			configs[c.Name] = c.Value
		}
		_, err := r.kafka.CreateTopic(r.t.Context(), 1, -1, configs, "s."+topic)
		return err
	}},
	{"Iggy", true, false, func(r *settingsRig, topic string, set assignments) error {
		_, err := r.iggy.CreateTopic(r.t.Context(), galgo.NamedID("s"), client.TopicSpec{Name: topic, Partitions: 1, Options: set.options()})
		return err
	}},
	{"v1", true, true, func(r *settingsRig, topic string, set assignments) error {
		return r.post("", fmt.Sprintf(`{"name":%q,"options":%s}`, topic, set.json()))
	}},
	byCommand("topic create s.%s"), byCommand("topic create s %s 1"), byCommand("topic create s.%s -r 1"),
}

var waysToChange = []way{
	byAlteration("IncrementalAlterConfigs", (*kadm.Client).AlterTopicConfigs), byAlteration("AlterConfigs", (*kadm.Client).AlterTopicConfigsState),
	{"Iggy", true, false, func(r *settingsRig, topic string, set assignments) error {
		return r.iggy.UpdateTopic(r.t.Context(), galgo.NamedID("s"), galgo.NamedID(topic), topic, set.options()...)
	}},
	{"v1", true, true, func(r *settingsRig, topic string, set assignments) error {
		return r.post("/"+topic+"/options", `{"options":`+set.json()+`}`)
	}},
	byCommand("topic update s.%s"),
}

// sampleOf derives a value other than the default from the row of a setting.
func sampleOf(t *testing.T, s *schema.Setting, name string) string {
	candidates, otherwise := append(strings.Fields(s.OneOf), "1", "*"), s.Default
	accepts := func(value string) bool { return schema.TopicConfigSpecs.Set(map[string]string{}, name, &value) == nil }
	if name == s.Option {
		candidates, otherwise = regexp.MustCompile(`0\.5|\w+`).FindAllString(s.Forms, -1), s.Listed().Default.String()
		accepts = func(value string) bool {
			block := schema.AppendOption(nil, name, galgo.StringValue(value))
			_, err := schema.ParseTopicOptions(block, 1)
			return err == nil || schema.CheckTopicUpdate(block) == nil
		}
	}
	switch {
	case s.Unit == schema.UnitAge:
		return "2 days"
	case s.Option == galgo.OptionMaxTopicSize: // Iggy's clients cannot go below the size of a segment.
		return "2 GiB"
	case s.Unit == schema.UnitSize:
		return "8 MiB"
	}
	i := slices.IndexFunc(candidates, func(value string) bool { return value != otherwise && accepts(value) })
	if i < 0 {
		t.Fatalf("%s: none of %q is a value", name, candidates)
	}
	return candidates[i]
}

// TestEverySettingInEveryWay takes its cases from schema.TopicSettings, so a new row there is tested too.
func TestEverySettingInEveryWay(t *testing.T) {
	t.Parallel()
	for _, creation := range waysToCreate {
		t.Run(strings.ReplaceAll(creation.name, "%s", "t"), func(t *testing.T) {
			r := &settingsRig{toolsRig: newToolsRigWith(t, func(c *config.Config) { c.Store.URL = "file://" + t.TempDir() })}
			r.kafka, r.iggy = kadm.NewClient(r.Kafka()), r.Client()
			must(t, r.environ, "stream create s")
			for i := range schema.TopicSettings {
				s := &schema.TopicSettings[i]
				for _, name := range slices.DeleteFunc([]string{s.Option, s.Config}, func(name string) bool { return name == "" }) {
					r.try(creation, s, name)
				}
			}
		})
	}
}

// try gives a setting to a new topic, and then to an existing one in each way.
func (r *settingsRig) try(creation way, s *schema.Setting, name string) {
	set := assignments{name: sampleOf(r.t, s, name)}
	if schema.IsCompactionOption(s.Option) && s.Option != galgo.OptionCompaction {
		maps.Copy(set, map[bool]assignments{true: {galgo.OptionCompaction: "true"}, false: {schema.ConfigCleanupPolicy: "compact"}}[name == s.Option])
	}
	create := func(set assignments) string {
		r.count++
		topic := fmt.Sprint("t", r.count)
		if err := creation.do(r, topic, set); err != nil {
			r.t.Fatalf("creating a topic with %v: %v", set, err)
		}
		return topic
	}
	check := func(how, topic string) {
		for _, fault := range r.read(topic, s, name, set[name]) {
			r.t.Errorf("%v by %s: %s", set, how, fault)
		}
	}
	// The flag -r has the place of that option.
	if creation.takes(name) && !(name == galgo.OptionReplicationFactor && strings.Contains(creation.name, "-r")) {
		check("the creation", create(set))
	}
	for _, change := range waysToChange {
		if !change.takes(name) {
			continue
		}
		topic := create(assignments{})
		err := change.do(r, topic, set)
		if fixed := name == s.Option && !s.Listed().Updatable; fixed != (err != nil) {
			r.t.Errorf("%v by %s: fixed at creation: %v, error: %v", set, change.name, fixed, err)
		} else if !fixed {
			check(change.name, topic)
		}
	}
}

// read reads a topic in each way, and returns what does not show the value that was given under a name.
func (r *settingsRig) read(topic string, s *schema.Setting, name, value string) (faults []string) {
	want := func(ok bool, format string, args ...any) {
		if !ok {
			faults = append(faults, fmt.Sprintf(format, args...))
		}
	}
	ctx, stream, id := r.t.Context(), galgo.NamedID("s"), galgo.NamedID(topic)
	if s.Config != "" {
		described, err := r.kafka.DescribeTopicConfigs(ctx, "s."+topic)
		noError(r.t, err)
		i := slices.IndexFunc(described[0].Configs, func(c kadm.Config) bool { return c.Key == s.Config })
		c := described[0].Configs[max(i, 0)]
		sameValue := c.MaybeValue() == plainConfig(s.Config, value) || name == galgo.OptionCompaction && c.MaybeValue() == "compact"
		want(i >= 0 && sameValue && c.Source == kmsg.ConfigSourceDynamicTopicConfig, "DescribeConfigs has %s=%s from %v", c.Key, c.MaybeValue(), c.Source)
	}
	if s.Option != "" {
		d, err := r.iggy.Topic(ctx, stream, id)
		noError(r.t, err)
		want(slices.ContainsFunc(d.Options, func(o galgo.Header) bool {
			shown := strings.ReplaceAll(shownOption(o), " ", "")
			return o.Key.String() == s.Option && (shown == strings.ReplaceAll(value, " ", "") || name == schema.ConfigCleanupPolicy && shown == "true")
		}), "Iggy's protocol has the options %v", d.Options)
	}

	retention, err := r.iggy.TopicRetention(ctx, stream, id)
	noError(r.t, err)
	var overHTTP struct{ Settings []client.TopicSetting }
	noError(r.t, json.Unmarshal([]byte(r.Do("GET /v1/topics/s."+topic, "").Body), &overHTTP))
	want(slices.Equal(overHTTP.Settings, retention.Settings), "/v1 has %v, and the Go client %v", overHTTP.Settings, retention.Settings)
	rows := slices.DeleteFunc(overHTTP.Settings, func(row client.TopicSetting) bool {
		shownAs := map[string]string{galgo.OptionCompressionAlgorithm: schema.ConfigCompression, galgo.OptionSegmentSize: schema.ConfigSegmentBytes}
		return row.Name != s.Option && row.Name != s.Config && row.Name != s.PartOf && row.Name != shownAs[s.Option]
	})
	if !s.HasEffect("", schema.LevelKnown) && len(rows) == 0 { // It has none in this topic.
		return faults
	}
	if len(rows) != 1 {
		return append(faults, fmt.Sprintf("the settings have it %d times: %v", len(rows), rows))
	}
	row := rows[0]
	sameValue := row.Value == value || row.Name == s.PartOf || name == galgo.OptionCompaction && row.Value == "compact"
	want(sameValue && row.Origin == "topic", "the settings have %+v", row)
	printed := strings.Join(strings.Fields(must(r.t, r.environ, "topic get s."+topic+" -o words").stdout), " ")
	want(strings.Count(printed, " "+row.Name+" "+row.Value) == 1 && !strings.Contains(printed, "922337"), "topic get prints %s", printed)
	return faults
}

func TestEveryViewSaysThatUnreadMessagesAreKept(t *testing.T) {
	r := newToolsRig(t, 1, "retention.ms=60000")
	kafka := kadm.NewClient(r.Kafka())
	must(t, r.environ, "topic create kept.t --retention 1m --keep-unread --set protected=true")
	wantOutput(t, r.environ, "topic get kept.t -o words", "retention.ms 1 minute (keeps unread messages) keep.unread true protected true")
	wantOutput(t, r.environ, "topic get kept.t", "keep.unread true")
	wantOutput(t, r.environ, "topic list -o words", "1 minute unlimited no protected, keeps unread s.t")
	wantOutput(t, r.environ, "topic get s.t -o words", "retention.ms 1 minute (deletes unread messages too)")
	must(t, r.environ, "topic update kept.t --retention 2m")
	r.Do("GET /v1/topics?stream=kept", "").Want(200, `"keeps_unread":true`, `"protected":true`)

	wantExit(t, r.environ, "topic create freed.t --retention 1m", ExitOK, "whether or not they have been read", "--keep-unread")
	wantOutput(t, r.environ, "topic get freed.t -o words", "retention.ms 1 minute (deletes unread messages too)")
	_, err := r.Client().CreateTopic(t.Context(), galgo.NamedID("kept"), client.TopicSpec{Name: "iggy", Partitions: 1})
	noError(t, err)
	// Declarative tools compare, and MirrorMaker copies, only the configs whose source is the topic.
	for topic, want := range map[string]string{"kept.iggy": "true STATIC_BROKER_CONFIG", "kept.t": "true DYNAMIC_TOPIC_CONFIG", "freed.t": "", "s.t": ""} {
		described, err := kafka.DescribeTopicConfigs(t.Context(), topic)
		noError(t, err)
		got := ""
		for _, c := range described[0].Configs {
			if c.Key == schema.ConfigKeepUnread {
				got = fmt.Sprint(c.MaybeValue(), " ", c.Source)
			}
		}
		if got != want {
			t.Errorf("%s: keep.unread is %q, want %q", topic, got, want)
		}
	}
}

func TestATopicSaysWhetherItSyncs(t *testing.T) {
	r := newToolsRigWith(t, func(c *config.Config) { c.Partition.Durability = config.DurabilityMemory })
	for flags, want := range map[string]string{
		"a":                            "durability replicated (default; a send is acknowledged before it is synced",
		"b --set durability=persisted": "durability persisted (a send is synced",
		"c --set enforce_fsync=false":  "enforce_fsync false (a send is acknowledged before it is synced",
	} {
		must(t, r.environ, "topic create "+flags)
		wantOutput(t, r.environ, "topic get "+flags[:1]+" -o words", want)
	}
}

func TestAMirroredTopicIsMarkedAndShowsWhatItsSourceHasSet(t *testing.T) {
	source := kafkatest.Start(t)
	source.Topic("s.t", 1, "retention.ms=60000")
	r := newToolsRigWith(t, func(*config.Config) {})
	must(t, r.environ, "mirror create old --from "+source.Addr)
	r.until("the topic is copied", func() bool { return r.Do("GET"+toolsTopic, "").Status == 200 })

	wantOutput(t, r.environ, "topic list -o words", "no read-only")
	wantOutput(t, r.environ, "topic get s.t -o words",
		"Read-only while the mirror old copies it retention.ms 1 minute (deletes unread messages too) key_hash kafka", "cleanup.policy delete (default)")
	r.Do("POST"+toolsTopic+"/options", `{"options":{"retention.ms":"1d"}}`).Want(409, "read-only")
}

func TestTopicsKeepingUnreadAreThoseThatTheUserSees(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	for _, line := range []string{"topic create s.kept --retention 1d --keep-unread", "topic create s.freed -c retention.ms=1d", "topic create hidden.kept --retention 1d --keep-unread",
		"user create app app-secret -s s:r_top"} {
		must(t, environ, line)
	}
	c, err := client.Dial(t.Context(), strings.TrimPrefix(environ[1], "GALGO_ADDRESS="), client.WithPassword("app", "app-secret"))
	noError(t, err)
	defer c.Close()
	names, err := c.Admin().TopicsKeepingUnread(t.Context())
	if err != nil || !slices.Equal(names, []string{"s.kept"}) {
		t.Errorf("got %q, %v", names, err)
	}
}

func plainConfig(name, value string) string {
	plain, _ := schema.PlainConfig(name, value)
	return plain
}
