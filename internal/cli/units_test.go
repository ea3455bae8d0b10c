package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/api/when"
	"galgo/internal/config"
)

// storedBy returns the topic that each way creates from a text, under the name of a flag, an option and a config.
func storedBy(r *settingsRig, flag, option, config, text string) map[string]*client.Topic {
	create := func(args ...string) func(string) bool {
		return func(topic string) bool {
			return run(append([]string{"topic", "create", "s." + topic}, args...), r.environ, "").status == 0
		}
	}
	post := func(name string) func(string) bool {
		return func(topic string) bool {
			return r.post("", fmt.Sprintf(`{"name":%q,"options":{%q:%q}}`, topic, name, text)) == nil
		}
	}
	all := map[string]*client.Topic{}
	for way, do := range map[string]func(string) bool{
		flag: create(flag, text), "--set " + option: create("--set", option+"="+text), "--set " + config: create("--set", config+"="+text),
		"/v1 " + option: post(option), "/v1 " + config: post(config),
	} {
		r.count++
		topic := fmt.Sprint("t", r.count)
		all[way] = nil
		if do(topic) {
			d, err := r.iggy.Topic(r.t.Context(), galgo.NamedID("s"), galgo.NamedID(topic))
			noError(r.t, err)
			all[way] = &d.Topic
		}
	}
	return all
}

func TestASizeOrATimeMeansTheSameEverywhere(t *testing.T) {
	r := &settingsRig{toolsRig: newToolsRigWith(t, func(*config.Config) {})}
	r.iggy = r.Client()
	must(t, r.environ, "stream create s")
	const day, refused = 24 * time.Hour, 0
	for text, want := range map[string]time.Duration{
		"90s": 90 * time.Second, "5m": 5 * time.Minute, "1.5 days": 36 * time.Hour, "1H 30MIN": 90 * time.Minute, "2w": 14 * day, "720h0m0s": 30 * day,
		"1 month": 2_630_016 * time.Second, "5M": refused, "1h 30": refused, "-1h": refused, "10GiB": refused, "1,5h": refused,
	} {
		got := map[string]time.Duration{}
		got["a setting"], _ = config.ParseDuration(text)
		got["a flag"], _ = parseSpan("--lease", text)
		got["an age"], _ = when.ParseAge(text)
		for way, topic := range storedBy(r, "--retention", galgo.OptionMessageExpiry, "retention.ms", text) {
			got[way] = refused
			if topic != nil {
				got[way] = time.Duration(topic.MessageExpiry) * time.Microsecond
			}
		}
		for way, d := range got {
			if d != want {
				t.Errorf("%q is %v as %s, want %v", text, d, way, want)
			}
		}
	}
	for text, want := range map[string]uint64{
		"2G": 2e9, "2 gb": 2e9, "2Gi": 2 << 30, "1.5 GiB": 3 << 29, ".5TB": 5e11, "3000000000": 3e9, "7d": refused, "2 Gbit": refused, "1,5GB": refused,
	} {
		size, _ := config.ParseSize(text)
		got := map[string]uint64{"a setting": uint64(size)}
		for way, topic := range storedBy(r, "-m", galgo.OptionMaxTopicSize, "retention.bytes", text) {
			got[way] = refused
			if topic != nil {
				got[way] = topic.MaxSize
			}
		}
		for way, n := range got {
			if n != want {
				t.Errorf("%q is %d as %s, want %d", text, n, way, want)
			}
		}
	}
	if result := run(strings.Fields("topic create s.months --retention 5M"), r.environ, ""); !strings.Contains(result.stderr, "minutes or months") {
		t.Errorf("the refusal is %q", result.stderr)
	}
}
