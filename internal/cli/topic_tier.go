package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/human"
)

func isLocalRetention(o galgo.Header) bool { return o.Key.String() == galgo.OptionLocalRetention }

// tierRefusal is the refusal of a valid local_retention, for which the server gives only a code.
type tierRefusal struct {
	error
	off bool
}

func (r tierRefusal) Unwrap() error { return r.error }

// explainTier adds the reason to a tierRefusal, and leaves other errors as they are.
func explainTier(ctx context.Context, c *client.Client, err error) error {
	r, ok := errors.AsType[tierRefusal](err)
	if !ok {
		return err
	}
	if r.off {
		return fmt.Errorf("%w: local_retention=off needs store.url on each node, and room there for the cold bytes that galgo topic get shows; "+
			"lower the retention, trim the topic or enlarge the disks first", err)
	}
	switch s, unknown := c.Admin().Backups(ctx); {
	case unknown != nil:
		return fmt.Errorf("%w: local_retention needs a topic that is not compacted, and nodes with store.url and a backup.interval above 0", err)
	case s.Store == "":
		return fmt.Errorf("%w: local_retention needs store.url, where the old segments go; give every node the same one, and restart them one by one", err)
	case s.IntervalSeconds == 0:
		return fmt.Errorf("%w: local_retention needs a backup.interval above 0, because only backups can restore cold segments, and free their space", err)
	}
	return fmt.Errorf("%w: local_retention needs a topic that is not compacted; if galgo topic get shows that this is none, the nodes differ in their settings for backups", err)
}

// inYears rewrites a local_retention whose age is whole years. The server gives those in days or hours.
func inYears(value string) string {
	age, _, _ := strings.Cut(value, ",")
	year, _ := galgo.ParseDuration("1y")
	if µs, err := galgo.ParseDuration(age); err == nil && µs > 0 && µs%year == 0 {
		return fmt.Sprintf("%dy%s", µs/year, value[len(age):])
	}
	return value
}

// addTier adds the sizes to a table of properties, unless they are nil.
func addTier(t *table, s *client.TierSizes) {
	if s != nil {
		t.add(inBytes("Local"), sizeCell(s.Local))
		t.add(inBytes("Cold"), sizeCell(s.Cold))
		t.add(inBytes("Waiting for upload"), sizeCell(s.Backlog))
	}
}

func noteSingleCopy(e *env, s *client.TierSizes) {
	if s != nil {
		e.say("Cold data has one copy, in the store, which the backups share. galgo backup copy URL makes a second.")
	}
}

// addTierColumns fetches the sizes of the topics with local_retention. Only people get the columns, because scripts rely on theirs.
func addTierColumns(ctx context.Context, e *env, c *client.Client, t table, topics []namedTopic) {
	var tiered []namedTopic
	var places []int
	for i, v := range topics {
		if slices.ContainsFunc(v.Options, isLocalRetention) && !v.isIncomplete() {
			tiered, places = append(tiered, v), append(places, i)
		}
	}
	found := false
	for i, r := range retentionOfEach(ctx, c, tiered) {
		topics[places[i]].tier, found = r.Tier, found || r.Tier != nil
	}
	if !found || !e.humanized() {
		return
	}
	t[0] = append(t[0], "Local", "Cold", "To Upload")
	for i, v := range topics {
		cells := []any{"", "", ""}
		if s := v.tier; s != nil {
			cells = []any{sizeCell(s.Local), sizeCell(s.Cold), sizeCell(s.Backlog)}
		}
		t[i+1] = append(t[i+1], cells...)
	}
}

// tierQueryTime is short, because the status is needed most when the cluster cannot respond.
const tierQueryTime = time.Second

// queryTier returns nil if the cluster has no cold tier, or does not say so in time.
func queryTier(ctx context.Context, c *client.Client) *client.TierSizes {
	ctx, cancel := context.WithTimeout(ctx, tierQueryTime)
	defer cancel()
	s, _ := c.Admin().Backups(ctx)
	return s.Tier
}

func sayTier(e *env, s *client.TierSizes) {
	if s != nil {
		e.say("Cold tier: %s local, %s cold, %s waiting for upload.", human.Size(s.Local), human.Size(s.Cold), human.Size(s.Backlog))
		noteSingleCopy(e, s)
	}
}
