package authn

import "sync"

// tokenMakersMax is the number of logins whose last access token a node remembers at least.
const tokenMakersMax = 4096

// LoginKey tells the logins of a cluster apart. A client cannot choose it.
type LoginKey struct {
	Claims  string // Claims.ID, for a login whose requests each have a session of their own
	Session uint64 // otherwise the op that began its session
}

// madeTokens has the last access token that each login has made at this node. The metadata knows only which credential has
// made a token, and a thief may have the same.
type madeTokens struct {
	mu      sync.Mutex
	byLogin recent[LoginKey, uint64]
}

// NoteToken records the op in which a login has made an access token.
func (s *Service) NoteToken(by LoginKey, op uint64) {
	s.made.mu.Lock()
	defer s.made.mu.Unlock()
	s.made.byLogin.put(by, op)
}

// LastToken returns the last op that NoteToken has recorded for a login, or 0.
func (s *Service) LastToken(by LoginKey) (op uint64) {
	s.made.mu.Lock()
	defer s.made.mu.Unlock()
	op, _ = s.made.byLogin.get(by)
	return op
}
