package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"galgo"
	"galgo/client"
)

var errDamaged = errors.New("a node has damage that is not mended")

// askDamage leaves the answer empty for a node of an earlier release.
func askDamage(ctx context.Context, c *client.Client, a *nodeAnswer) error {
	damage, err := c.Damage(ctx)
	if refusal, ok := errors.AsType[*galgo.Error](err); ok && refusal.Code == galgo.CodeInvalidCommand {
		return nil
	}
	if err != nil {
		return fmt.Errorf("its damage: %w", err)
	}
	a.Damage = &damage
	return nil
}

// tellDamage writes below the table, whose columns scripts rely on. It fails if something waits to be mended.
func (e *env) tellDamage(answers []nodeAnswer) (err error) {
	for i := range answers {
		name, d := printable(answers[i].Name), answers[i].Damage
		if d == nil {
			continue
		}
		round := "has not come round yet"
		if !d.Scrubbed.IsZero() {
			round = "last came round at " + d.Scrubbed.Format(time.RFC3339)
		}
		e.say("%s: the scrub %s; %d mended since the start, %d not mended", name, round, d.Mended, len(d.Waiting))
		for _, f := range d.Lately {
			e.say("%s: mended: %s", name, findingText(f))
		}
		for _, f := range d.Waiting {
			e.say("%s: NOT MENDED: %s", name, findingText(f))
			err = errDamaged
		}
	}
	return err
}

func findingText(f client.Finding) string {
	return printable(fmt.Sprintf("%s, group %d, %s: %s", f.Kind, f.Group, f.File, f.Detail))
}
