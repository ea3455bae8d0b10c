//go:build linux

package test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"galgo"
	"galgo/internal/testutil/testenv"
)

func TestCommandsOfAThrottledUser(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := newElastic(t, 1)
	k, err := kgo.NewClient(kgo.SeedBrokers(withKafka(c.nodes[0])), kgo.ConsumeTopics("s.t"))
	check(t, err)
	defer k.Close()
	c.nodes[0].start()
	admin := c.nodes[0].dial()
	stream, topic := createTopic(t, admin, 1)
	_, err = admin.CreateConsumerGroup(t.Context(), stream, topic, "g")
	check(t, err)
	_, err = kadm.NewClient(k).AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user"}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 100}, {Key: "consumer_byte_rate", Value: 200}},
	}})
	check(t, err)
	_, err = admin.SendMessages(t.Context(), stream, topic, galgo.Balanced(), []galgo.Message{{Payload: make([]byte, 900_000)}})
	check(t, err)
	check(t, k.PollFetches(t.Context()).Err())

	for _, to := range []string{"--timestamp 2020-01-01T00:00:00Z", "--by 1", "--first", "--end"} {
		c.command(0, "group seek s t g "+to, 0, "")
	}
	for line, quota := range map[string]string{"message poll s t 0 --first": "consumer_byte_rate=200", "message send s t text": "producer_byte_rate=100"} {
		out, status := c.nodes.run(0, line+" --timeout 3s")
		if status == 0 || !strings.Contains(out, `user "iggy" has exceeded the default quota `+quota) || strings.Contains(out, "stalled") {
			t.Errorf("galgo %s: status %d:\n%s", line, status, out)
		}
	}
}
