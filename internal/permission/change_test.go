package permission

import (
	"testing"
	"time"

	"galgo"
)

func TestRewriterRepeatsAnOverwrittenChange(t *testing.T) {
	polls := &galgo.Permissions{Global: galgo.GlobalPermissions{PollMessages: true}}
	stale := &galgo.Permissions{Global: galgo.GlobalPermissions{PollMessages: true, SendMessages: true}}
	for overwrites, succeeds := range map[int]bool{1: true, rewritesMax: false} {
		stored := polls
		err := Rewriter{
			Read:  func() (*galgo.Permissions, error) { return stored, nil },
			Write: func(p *galgo.Permissions) error { stored = p; return nil },
			Now:   time.Now,
			Sleep: func(time.Duration) {
				if overwrites--; overwrites >= 0 {
					stored = stale
				}
			},
		}.Run(Change{Revoke: polls})
		if (err == nil) != succeeds || succeeds && stored.Global != (galgo.GlobalPermissions{SendMessages: true}) {
			t.Errorf("got %v and %+v, want success: %v", err, stored.Global, succeeds)
		}
	}
}
