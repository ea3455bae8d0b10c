package httpapi

// FollowSecrets derives the keys of login tokens from shared secrets that change while the server runs, unless
// http.jwt has its own. Call it before the server serves.
func (s *Server) FollowSecrets(secrets func() [2]string) {
	if len(s.tokens.JWT.Keys()) == 0 {
		s.tokens.secrets = secrets
	}
}

// followedSecrets returns empty strings without FollowSecrets.
func (t *tokens) followedSecrets() (secrets [2]string) {
	if t.secrets != nil {
		secrets = t.secrets()
	}
	return secrets
}
