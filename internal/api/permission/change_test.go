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
			Read:      func() (*galgo.Permissions, error) { return stored, nil },
			Write:     func(p *galgo.Permissions) error { stored = p; return nil },
			CreatedAt: func(Target) (uint64, error) { return 1, nil },
			Now:       time.Now,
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

func TestRewriterGrantsNothingToASuccessor(t *testing.T) {
	for replaced, name := range []string{"user", "stream"} {
		var created [2]uint64
		writes := 0
		err := Rewriter{
			Read:      func() (*galgo.Permissions, error) { return nil, nil },
			Write:     func(*galgo.Permissions) error { writes++; return nil },
			CreatedAt: func(on Target) (uint64, error) { return created[len(on)], nil },
			Now:       time.Now,
			Sleep:     func(time.Duration) { created[replaced]++ },
		}.Run(Change{Grant: &galgo.Permissions{Streams: []galgo.StreamPermissions{{PollMessages: true}}}})
		if err == nil || writes != 1 {
			t.Errorf("a new %s: got %v after %d writes, want an error after one", name, err, writes)
		}
	}
}
