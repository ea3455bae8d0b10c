package node

import (
	"testing"
	"time"

	"galgo"
	"galgo/client"
)

// The time is virtual.
func TestMaintenanceFollowsTheTimesOfATopic(t *testing.T) {
	watch(t, 1, func(w *watched) {
		w.start(0, empty()).serves(w.T)
		c := w.openShop()
		fill := func(topic string, options ...string) {
			spec := client.TopicSpec{Name: topic, Partitions: 1}
			for i := 0; i < len(options); i += 2 {
				spec.Options = append(spec.Options, galgo.Header{Key: galgo.StringValue(options[i]), Value: galgo.StringValue(options[i+1])})
			}
			w.must(c.CreateTopic(w.Context(), shop, spec))
			writer, a, b := client.NewWriter(c, client.WriterConfig{Topic: "shop." + topic}), []byte("a"), []byte("b")
			for _, r := range []galgo.Record{{Key: a, Value: a}, {Key: b, Value: a}, {Key: a, Tombstone: true}, {Key: b, Value: b}} {
				w.must(nil, writer.Send(w.Context(), r, nil))
			}
			w.must(nil, writer.Close(w.Context()))
		}
		fill("compacted", galgo.OptionCompaction, "true", galgo.OptionSegmentAge, "100ms", galgo.OptionTombstoneRetention, "100ms")
		fill("expired", galgo.OptionMessageExpiry, "1s")
		fill("young", galgo.OptionMessageExpiry, "16s")
		time.Sleep(15 * time.Second)
		for topic, want := range map[string]uint64{"compacted": 1, "expired": 0, "young": 4} {
			if d, err := c.Topic(w.Context(), shop, galgo.NamedID(topic)); err != nil || d.MessagesCount != want {
				w.Errorf("%s has %d messages, want %d; %v", topic, d.MessagesCount, want, err)
			}
		}
	})
}
