package cli

import (
	"cmp"
	"slices"
	"time"

	"galgo/client"
	"galgo/internal/cli/escape"
)

// target is the server of a command, with the way to reach it and the login.
//
// The address is chosen first. Variables, a context and a saved login then count only if that address is their own, so
// no secret goes to another server. A saved secret also keeps the TLS with which it was saved.
type target struct {
	address   string // a comma-separated list, with ports
	transport client.Transport
	tls       tlsSettings
	login     credentials // may be incomplete; see env.credentials
	context   string      // the name of the context that applies, if one does
	session   string      // the key of the saved login at this address, if there is one

	// savedTLS names the source whose TLS is used although no flag or variable asks for it.
	savedTLS string
	// withheld has the sources whose credentials are for another address.
	withheld []*source
	// unprotected is why the login must not be sent. A command that needs none may go on.
	unprotected error
}

// target finds the server once, so that a galgo context use in another shell cannot redirect a command that is running.
// The result is never nil.
func (e *env) target() (*target, error) {
	e.targetOnce.Do(func() {
		s, err := allSources(e)
		if err == nil {
			e.found, err = s.resolve(e.ignoreLogin)
		}
		e.targetErr = err
		if err == nil {
			s.sayAddress(e, &e.found)
		}
	})
	return &e.found, e.targetErr
}

// server is target for callers that have connected, or that leave the error to the connection.
func (e *env) server() *target {
	t, _ := e.target()
	return t
}

// serverAddress returns the comma-separated addresses of the server.
func (e *env) serverAddress() string { return e.server().address }

func (s sources) resolve(ignoreLogin bool) (t target, err error) {
	err = cmp.Or(s.chooseAddress(&t), checkAddress(t.address))
	if err != nil {
		return t, err
	}
	if s.context != nil && !s.context.owns(t.address, t.transport) {
		if s.selectedBy == selectedByFlag || s.selectedBy == selectedByVariable && s.flags.address == "" {
			return t, usagef("%s names %s, which is for %s and not for %s: give only one of them, or create a context with both addresses",
				s.selectedBy, s.context.name, s.context.address, t.address)
		}
		t.withheld = append(t.withheld, s.context)
		s.context, s.contextName, s.selectedBy = nil, "", ""
	}
	t.context, t.session = s.contextName, s.sessionAt(t.address)
	stored := s.sessions[t.session]
	session := stored.source()
	own := s.ranked(session)
	if ignoreLogin || !stored.valid(time.Now()) || !s.suits(&stored) {
		own = s.ranked(nil)
	}
	variablesApply := s.variables.owns(t.address, t.transport)
	if !variablesApply {
		own = slices.DeleteFunc(own, func(other *source) bool { return other == s.variables })
		t.withheld = append(t.withheld, s.variables)
	}
	var keeper *source
	t.login, keeper = chooseLogin(own)

	saved := s.savedWay(keeper, session)
	if s.transportName() == "" {
		t.transport, err = parseTransport(saved.transport)
	}
	s.chooseTLS(&t, saved, variablesApply)
	if s.noTLS && t.tls.Enabled {
		return t, refuseNoTLS(&t)
	}
	if keeper != nil && keeper.saved {
		t.unprotected = checkProtection(t.tls, keeper)
	}
	return t, err
}

// transportName returns the transport that a flag, --context or a variable asks for, or "".
func (s *sources) transportName() string {
	if s.selectedBy == selectedByFlag {
		return cmp.Or(s.flags.transport, s.context.transport, s.variables.transport)
	}
	return cmp.Or(s.flags.transport, s.variables.transport)
}

func (s *sources) chooseAddress(t *target) (err error) {
	all, from := s.ranked(nil), &source{address: defaultHost}
	i := slices.IndexFunc(all, func(s *source) bool { return s.address != "" })
	if i >= 0 {
		from = all[i]
	}
	t.transport, err = parseTransport(cmp.Or(s.transportName(), from.transport))
	t.address = withPorts(from.address, defaultPorts[t.transport])
	return err
}

// savedWay returns the saved source whose transport and TLS are used. keeper has the secret of the login, and may be nil.
// A saved login that has expired still tells that its server has TLS, so the password for the next one is protected too.
func (s *sources) savedWay(keeper, session *source) source {
	last := *session
	last.tls.Insecure = false // That risk was accepted for one login only.
	switch {
	case keeper != nil && keeper.saved && keeper.tls.Enabled:
		return *keeper
	case s.context != nil && (s.context.tls.Enabled || !last.tls.Enabled && keeper != session):
		return *s.context
	}
	return last
}

// chooseTLS takes the variables of another server only if nothing is known about this one, where they err on the safe side.
func (s *sources) chooseTLS(t *target, saved source, variablesApply bool) {
	variables, byFlag := s.variables.tls, s.selectedBy == selectedByFlag
	if byFlag && saved.tls.Enabled || !variablesApply && (byFlag || saved.tls.Enabled) {
		variables = tlsSettings{}
	}
	given := s.flags.tls.over(variables)
	if saved.tls.Enabled && !given.Enabled {
		t.savedTLS = saved.name
	}
	t.tls = given.overSaved(saved.tls)
	// Some commands go on from QUIC to TCP or HTTP, and must keep its encryption there.
	t.tls.Enabled = t.tls.Enabled || t.transport == client.QUIC
}

func checkProtection(used tlsSettings, keeper *source) error {
	setting := used.weakens(keeper.tls)
	if setting == "" {
		return nil
	}
	return usagef("the secret of %s is sent only with the check of the server that was saved with it, which %s changes: "+
		"leave that out, give credentials in flags or variables, or save them anew", keeper.name, setting)
}

// sayAddress prints which address the command uses, if the sources disagree.
func (s *sources) sayAddress(e *env, t *target) {
	var by, others string
	for _, from := range s.ranked(nil) {
		switch {
		case from.address == "":
		case by == "":
			by = from.name
		case !from.owns(t.address, t.transport):
			others += "; " + from.name + " is " + withPorts(from.address, defaultPorts[t.transport])
		}
	}
	if others != "" {
		e.say("Connecting to %s, set by %s%s.", escape.Text(t.address), by, escape.Text(others))
	}
}
