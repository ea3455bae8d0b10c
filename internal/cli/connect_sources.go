package cli

import (
	"maps"
	"slices"
	"time"

	"galgo/client"
)

// source is a place that says how to connect: the flags, the variables, a context or a saved login.
type source struct {
	name      string
	address   string // as written; only flags and variables may have none
	transport string
	tls       tlsSettings
	credentials
	saved bool
}

func (s *profileSession) source() *source {
	return &source{name: "the saved login", transport: s.Transport, tls: s.TLS, credentials: credentials{token: s.Token, username: s.Username}, saved: true}
}

// owns reports whether the secrets of the source may go to all addresses of a list.
func (s *source) owns(list string, t client.Transport) bool {
	return s.address == "" || containsAddresses(s.address, list, defaultPorts[t])
}

// sources has all that may apply to a command.
type sources struct {
	flags, variables *source
	context          *source // nil if none is selected
	contextName      string
	selectedBy       string // selectedByFlag, selectedByVariable, or empty for galgo context use
	sessions         map[string]profileSession
	noTLS            bool // the command line has --tls=false
}

const selectedByFlag, selectedByVariable = "--context", "GALGO_CONTEXT"

// givenSources returns the flags and the variables, and nothing that is saved.
func givenSources(e *env) (sources, error) {
	g := &e.globals
	flags := &source{name: "the command line", address: g.address, transport: g.transport, tls: g.tls, credentials: credentials{g.token, g.username, g.password}}
	variables := &source{name: "GALGO_ADDRESS", address: e.getenv("GALGO_ADDRESS"), transport: e.getenv("GALGO_TRANSPORT"), credentials: credentials{
		token:    e.getenv("GALGO_TOKEN"),
		username: orElse(e.getenv("GALGO_USERNAME"), e.getenv("IGGY_USERNAME")),
		password: orElse(e.getenv("GALGO_PASSWORD"), e.getenv("IGGY_PASSWORD")),
	}}
	if g.token != "" && g.username != "" {
		return sources{}, usagef("--token and --username exclude each other")
	}
	for _, s := range []*source{flags, variables} {
		if withPorts(s.address, "") == "" { // A list of nothing but commas names no server.
			s.address = ""
		}
	}
	var err error
	variables.tls, err = tlsVariables(e)
	return sources{flags: flags, variables: variables, noTLS: g.noTLS}, err
}

func allSources(e *env) (sources, error) {
	s, err := givenSources(e)
	if err != nil {
		return s, err
	}
	p, err := e.profile()
	if err != nil {
		return s, err
	}
	s.sessions = p.Sessions
	name, by := selectedContext(e, &p)
	c, exists := p.Contexts[name]
	switch {
	case exists:
		s.contextName, s.selectedBy = name, by
		s.context = &source{
			name: "context " + name, address: orElse(c.Address, defaultHost), transport: c.Transport, tls: c.TLS,
			credentials: credentials{c.Token, c.Username, c.Password}, saved: true,
		}
	case by != "" && name != noContext:
		return s, usagef("%s %q: %v", by, name, errNoContext)
	}
	return s, nil
}

// selectedContext returns the name of the context in use, and the flag or variable that has chosen it.
func selectedContext(e *env, p *profile) (name, by string) {
	switch variable := e.getenv(selectedByVariable); {
	case e.globals.context != "":
		return e.globals.context, selectedByFlag
	case variable != "":
		return variable, selectedByVariable
	}
	return p.Active, ""
}

// ranked returns the sources in order of precedence. A saved login, which may be nil, stands in for the context.
func (s *sources) ranked(session *source) []*source {
	all := []*source{s.flags, s.variables, session, s.context}
	if s.selectedBy == selectedByFlag {
		all = []*source{s.flags, session, s.context, s.variables}
	}
	return slices.DeleteFunc(all, func(s *source) bool { return s == nil })
}

// sessionAt returns the key of the saved login that covers all addresses of a list, or "". It prefers the one that lasts longest.
func (s *sources) sessionAt(list string) (found string) {
	rank := func(key string) time.Time {
		end := s.sessions[key].Expires
		if !end.IsZero() {
			return end
		}
		return time.Unix(1<<40, 0)
	}
	exact := s.sessions[list]
	if exact.valid(time.Now()) {
		return list
	}
	for _, key := range slices.Sorted(maps.Keys(s.sessions)) {
		if containsAddresses(key, list, "") && (found == "" || rank(key).After(rank(found))) {
			found = key
		}
	}
	return found
}

// suits reports whether a saved login may stand in for the context. Two contexts may name one server with different users,
// and the less privileged one must not get the login of the other.
func (s *sources) suits(session *profileSession) bool {
	c := s.context
	return c == nil || c.username+c.token == "" || session.Context == s.contextName || session.Context == "" && s.selectedBy == ""
}
