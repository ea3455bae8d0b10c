package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/mirror/source"
	"galgo/internal/sys/clock"
)

// Copier copies something that gives records their meaning or their protection. Its first call reads all of the source, and later
// calls of Follow may find a change only after some time. One task uses it at a time, but one on each node.
type Copier interface {
	Follow(ctx context.Context, m *mirrors.Mirror, s adminapi.MirrorSettings, c adminapi.MirrorCredentials, from source.Cluster, dryRun bool) ([]adminapi.MirrorOmission, error)
	// CatchUp copies what the records that the source has now need.
	CatchUp(ctx context.Context, m *mirrors.Mirror, s adminapi.MirrorSettings, c adminapi.MirrorCredentials, from source.Cluster) ([]adminapi.MirrorOmission, error)
}

const (
	// The paces are the least times between two times that a node catches up with the source. A registry of Confluent's kind takes several requests.
	galgoPace = 100 * time.Millisecond
	otherPace = 500 * time.Millisecond
	// failedPauseMax keeps a failure from having a whole registry read again and again.
	failedPauseMax = 3 * time.Second
)

// prerequisites makes records and points wait for the schemas and denials that the source had when they were read (M10). It is safe
// for concurrent use, and one call of catchUp serves all who wait.
type prerequisites struct {
	*link
	begun atomic.Uint64 // counts the calls of catchUp

	turn    *clock.Semaphore // for the following
	copiers []Copier
	failure error // of the last one
	next    time.Time
	backoff clock.Backoff
}

func newPrerequisites(l *link) *prerequisites {
	return &prerequisites{link: l, turn: clock.NewSemaphore(l.Clock, 1), copiers: l.Copiers()}
}

// await returns the result of a catchUp that has begun after the call, or the failure of a recent one.
func (p *prerequisites) await(ctx context.Context) error {
	earlier := p.begun.Load()
	err := p.turn.Acquire(ctx, 1)
	if err != nil {
		return err
	}
	defer p.turn.Release(1)
	pause := p.next.Sub(p.Clock.Now())
	if p.begun.Load() > earlier || p.failure != nil && pause > 0 {
		return p.failure
	}
	if pause > 0 && !clock.Sleep(ctx, p.Clock, min(pause, otherPace)) {
		return ctx.Err()
	}
	p.catchUp(ctx)
	return p.failure
}

func (p *prerequisites) catchUp(ctx context.Context) {
	p.begun.Add(1)
	pace := otherPace
	if p.mirror.IsGalgo && p.settings.Registry == "" {
		pace = galgoPace
	}
	p.next, p.failure = p.Clock.Now().Add(pace), nil
	for _, c := range p.copiers {
		omissions, err := c.CatchUp(ctx, p.mirror, p.settings, p.credentials, p.source)
		if err == nil && p.settings.Whole {
			err = lackOf(omissions)
		}
		if err != nil {
			p.next, p.failure = p.Clock.Now().Add(p.backoff.Next(pace, failedPauseMax)), fmt.Errorf("records wait for their schemas and denials: %w", err)
			return
		}
	}
	p.backoff = clock.Backoff{}
	now, exists := p.Backend.View().Mirrors().Get(p.mirror.ID)
	if !exists || now.Promoted && !p.mirror.Promoted { // The copiers have then written nothing.
		p.failure = errors.New("the mirror was promoted or deleted while records waited for their schemas and denials")
	}
}

// follow also copies what no record has asked for, and what the source has withdrawn.
func (p *prerequisites) follow(ctx context.Context) ([]adminapi.MirrorOmission, error) {
	err := p.turn.Acquire(ctx, 1)
	if err != nil {
		return nil, err
	}
	defer p.turn.Release(1)
	return p.followWith(ctx, p.copiers, false)
}

func (l *link) followWith(ctx context.Context, copiers []Copier, dryRun bool) (omissions []adminapi.MirrorOmission, failures error) {
	for _, e := range copiers {
		some, err := e.Follow(ctx, l.mirror, l.settings, l.credentials, l.source, dryRun)
		if err != nil && failures != nil { // A delay is shown as one line.
			err = fmt.Errorf("%w. Also: %w", failures, err)
		}
		omissions, failures = append(omissions, some...), cmp.Or(err, failures)
	}
	return omissions, failures
}

// lackOf returns nil if no omission is essential. The reasons name the ways to go on.
func lackOf(omissions []adminapi.MirrorOmission) error {
	var reasons []string
	for _, o := range mostImportant(omissions) {
		if o.Essential && len(reasons) < namesShown {
			reasons = append(reasons, fmt.Sprintf("%s %q: %s", o.Kind, o.Name, o.Reason))
		}
	}
	if len(reasons) == 0 {
		return nil
	}
	return errors.New(strings.Join(reasons, ". "))
}

func isEssential(o adminapi.MirrorOmission) bool { return o.Essential }
