//go:build linux

package test

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"galgo"
	"galgo/internal/testutil/testenv"
)

// newColdLedger returns that of a topic whose messages become cold within about a minute.
func (c *agedChaos) newColdLedger(topic string) *ledger {
	l, k := c.newLedger(topic, "--local-retention 1s"), c.franz("franz-root", plain.Auth{User: "iggy", Pass: "iggy"}.AsMechanism(), c.presentSeeds())
	defer k.Close()
	sealAfter(c.t, k, topic, 10*time.Second)
	return l
}

// useTier writes a topic whose history is cold, and reads all of it after each step. Its first messages fill some segments.
func (c *agedChaos) useTier() {
	l, ballast := c.newColdLedger("app.cold"), []kgo.RecordHeader{{Key: "ballast", Value: testenv.Noise(400_000)}}
	c.writeWithFranz(l, func(number int) []kgo.RecordHeader {
		if number < 6 {
			return ballast
		}
		return nil
	})
	c.afterStep = append(c.afterStep, func() { c.readAgain(l) })
	c.awaitCold(true)
}

// recall turns the option off and on again, with a crash in between.
func (c *agedChaos) recall() {
	n := c.spareNode()
	c.command("topic update app.cold --local-retention off")
	c.kill(n)
	c.start(n)
	c.awaitCold(false)
	c.eventually("topic update app.cold --local-retention 1s")
	c.awaitCold(true)
}

func (c *agedChaos) awaitCold(want bool) {
	k := c.dialNodes()
	defer k.Close()
	c.await(fmt.Sprint("app.cold has cold segments: ", want), agedPatience, func() string {
		if r, err := k.TopicRetention(c.t.Context(), agedStream, galgo.NamedID("cold")); err != nil || (r.Tier != nil && r.Tier.Cold > 0) != want {
			return fmt.Sprintf("%+v, %v", r.Tier, err)
		}
		return ""
	})
}
