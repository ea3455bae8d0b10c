package authn

import (
	"math"
	"sync"
	"time"

	"galgo/internal/broker/auth"
	"galgo/internal/metadata"
)

const (
	// tokenUseSpan is how long a token counts as used after its last use. It covers a job that runs daily.
	tokenUseSpan = 25 * time.Hour
	// tokenUseStep is how precisely the last use of a token is known.
	tokenUseStep = time.Minute
	// tokenWarningMax is the longest forewarning of an expiry, as for a certificate.
	tokenWarningMax = 14 * 24 * time.Hour
	// shortTokenLife is the life up to which a token is taken to be short-lived by design. It is a day, and some slack.
	shortTokenLife = 25 * time.Hour
)

// usedTokens has what this node knows about the access tokens that expire. It is not replicated, because a use must cost
// no operation of the metadata. Its size is bounded by the number of tokens.
type usedTokens struct {
	mu sync.Mutex
	// The metadata does not say when a token was made. The tokens up to firstOp are older than this process.
	firstOp uint64
	started bool
	byHash  map[metadata.TokenHash]tokenTimes

	// noted has the time of each use that was recorded since the last survey, so that most requests need not take the lock.
	noted sync.Map
}

// tokenTimes has zero for a token of unknown age, and for one that has not been used.
type tokenTimes struct{ appeared, used time.Time }

// timesOf is called with the lock held.
func (u *usedTokens) timesOf(t *metadata.Token, now time.Time) tokenTimes {
	times, known := u.byHash[t.Hash]
	if !known && u.started && t.Op > u.firstOp {
		times.appeared = now
	}
	return times
}

// NoteUse records that a client is signed in with a token. That of galgo login is meant to run out, and is ignored.
func (s *Service) NoteUse(t *metadata.Token) {
	if t.ExpiresAt == 0 || t.Name == auth.SavedLoginName {
		return
	}
	u, now := s.used, s.cfg.Clock.Now()
	noted, _ := u.noted.Load(t.Hash)
	last, known := noted.(time.Time)
	if known && now.Sub(last) < tokenUseStep {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	times := u.timesOf(t, now)
	times.used = now
	u.byHash[t.Hash] = times
	u.noted.Store(t.Hash, now)
}

// UsedToken is an access token that has been used at this node lately, and that will expire.
type UsedToken struct {
	*metadata.Token
	End time.Time
	// ShortLived means that it was made for a day or less.
	ShortLived bool
	// Due means that it is time to replace it.
	Due bool
}

// UsedTokens returns the tokens in use, those first that expire first. It also learns of new tokens and forgets the
// deleted ones, so it must be called regularly.
func (s *Service) UsedTokens() (inUse []UsedToken) {
	u, current := s.used, s.cfg.Backend.Current()
	u.mu.Lock()
	defer u.mu.Unlock()
	view, now := s.cfg.Backend.View(), s.cfg.Clock.Now()
	if !u.started && current {
		u.started, u.firstOp = true, view.Op()
	}
	kept := make(map[metadata.TokenHash]tokenTimes, len(u.byHash))
	for t := range view.ExpiringTokens() {
		times := u.timesOf(t, now)
		kept[t.Hash] = times
		if now.Sub(times.used) < tokenUseSpan && !HasExpired(t.ExpiresAt, s.cfg.Clock) {
			inUse = append(inUse, judge(view, t, times.appeared, now))
		}
	}
	u.byHash = kept
	u.noted.Clear()
	return inUse
}

// judge shortens the forewarning with the life of a token, or a program that replaces its token in good time would be
// reported all the time. A token of unknown age gets the whole forewarning.
func judge(view *metadata.View, t *metadata.Token, appeared, now time.Time) UsedToken {
	end := time.UnixMicro(int64(min(t.ExpiresAt, math.MaxInt64)))
	life, left := end.Sub(appeared), end.Sub(now)
	if life > shortTokenLife {
		return UsedToken{Token: t, End: end, Due: left < min(tokenWarningMax, life/4)}
	}
	return UsedToken{Token: t, End: end, ShortLived: true, Due: left < life/10 && !hasFollower(view, t)}
}

// hasFollower reports whether the user has got another token since, which lasts longer.
func hasFollower(view *metadata.View, t *metadata.Token) bool {
	_, owner, _ := view.TokenOwner(t.Hash)
	for other := range view.Tokens(owner) {
		if other.Op > t.Op && other.ExpiresAt > t.ExpiresAt && other.Name != auth.SavedLoginName {
			return true
		}
	}
	return false
}
