package cli

import (
	"context"
	"fmt"
	"time"

	"galgo/client"
	"galgo/internal/cli/escape"
)

// queryCorruption fetches a node's corruption report.
func queryCorruption(ctx context.Context, c *client.Client, a *nodeStatus) error {
	damage, err := c.Damage(ctx)
	if err != nil {
		return fmt.Errorf("get corruption report: %w", err)
	}
	a.Damage = &damage
	return nil
}

// printCorruption prints the corruption reports below the table instead of in it, because scripts
// rely on the table's columns. With brief it skips the nodes that have found nothing.
func (e *env) printCorruption(statuses []nodeStatus, brief bool) {
	for i := range statuses {
		name, d := escape.Text(statuses[i].Name), statuses[i].Damage
		if d == nil || brief && d.Mended == 0 && len(d.Waiting) == 0 {
			continue
		}
		scrub := "has not completed yet"
		if !d.Scrubbed.IsZero() {
			scrub = "last completed at " + d.Scrubbed.Format(time.RFC3339)
		}
		e.say("%s: the scrub %s; %d repaired since the start, %d not repaired", name, scrub, d.Mended, len(d.Waiting))
		for _, f := range d.Lately {
			e.say("%s: repaired: %s", name, findingText(f))
		}
		for _, f := range d.Waiting {
			e.say("%s: NOT REPAIRED: %s", name, findingText(f))
		}
	}
}

func findingText(f client.Finding) string {
	return escape.Text(fmt.Sprintf("%s, consensus group %d, %s: %s", f.Kind, f.Group, f.File, f.Detail))
}
