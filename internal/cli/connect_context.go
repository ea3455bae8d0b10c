package cli

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"galgo"
)

func contextCommand() *command {
	return &command{
		use: "context", short: "Named server connections",
		subs: []*command{
			{
				use: "create NAME", short: "Save a server's address, TLS and credentials", args: exactly(1), connects: true, plain: true,
				long: `Save the address, the transport and TLS that the flags or variables give, and the
credentials in the flags. These are sent only to that address, and with that TLS.
Passwords and tokens are stored in plain text, in a file in GALGO_HOME or ~/.galgo
that only its owner can read.`,
				example: "  galgo context create prod -a broker.example.com:8090 -u ann --tls-ca-file ca.crt\n  galgo context use prod\n  galgo --context prod topic list",
				run:     contextCreate,
			},
			{use: "list", short: "List the contexts", args: exactly(0), run: contextList},
			{use: "use NAME", short: "Switch to a context; default selects none", args: exactly(1), plain: true, run: contextUse},
			{use: "show NAME", short: "Show a context, without its secrets", args: exactly(1), run: contextShow},
			{use: "delete NAME", short: "Delete a context", args: exactly(1), plain: true, run: contextDelete},
		},
	}
}

// noContext is the name for "no context is in use".
const noContext = "default"

func checkContextName(name string) error {
	odd := strings.ContainsFunc(name, func(r rune) bool {
		return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '-' || r == '_')
	})
	if name == "" || name == noContext || odd || len(name) > galgo.NameMax {
		return usagef("context %q: want a name of letters, digits, - and _ that is not %s", name, noContext)
	}
	return nil
}

var errNoContext = errors.New("there is no context with this name; see galgo context list")

func contextCreate(_ context.Context, e *env, args []string) error {
	if err := checkContextName(args[0]); err != nil {
		return err
	}
	c, err := newContext(e)
	if err != nil {
		return err
	}
	return e.changeProfile(func(p *profile) error {
		if _, taken := p.Contexts[args[0]]; taken {
			return usagef("context %q already exists; delete it first", args[0])
		}
		if p.Contexts == nil {
			p.Contexts = map[string]profileContext{}
		}
		p.Contexts[args[0]] = c
		e.say("Context %s is created for %s, with %s.", args[0], c.Address, c.TLS)
		return nil
	})
}

// newContext takes nothing from other contexts. It reads the files for TLS, so that a wrong path shows now.
func newContext(e *env) (c profileContext, _ error) {
	g := &e.globals
	if g.context != "" {
		return c, usagef("--context selects a saved context; the name of a new one is the argument")
	}
	s, err := givenSources(e)
	if err != nil {
		return c, err
	}
	t, err := s.resolve(true)
	if err != nil {
		return c, err
	}
	c = profileContext{Address: t.address, Transport: transportNames[t.transport], Username: g.username, Password: g.password, Token: g.token}
	if !t.tls.Enabled {
		return c, nil
	}
	_, unreadable := t.tls.config()
	c.TLS, err = t.tls.forSaving()
	return c, cmp.Or(unreadable, err)
}

func contextUse(_ context.Context, e *env, args []string) error {
	return e.changeProfile(func(p *profile) error {
		name := args[0]
		if name == noContext {
			p.Active = ""
		} else if _, ok := p.Contexts[name]; !ok {
			return errNoContext
		} else {
			p.Active = name
		}
		e.say("Context %s is in use.", name)
		for _, variable := range []string{selectedByVariable, "GALGO_ADDRESS", "GALGO_TOKEN", "GALGO_USERNAME"} {
			if e.getenv(variable) != "" && name != noContext {
				e.say("%s is set, and takes precedence over it.", variable)
			}
		}
		return nil
	})
}

func contextDelete(_ context.Context, e *env, args []string) error {
	return e.changeProfile(func(p *profile) error {
		if _, ok := p.Contexts[args[0]]; !ok {
			return errNoContext
		}
		delete(p.Contexts, args[0])
		// A new context of this name may be for another user.
		maps.DeleteFunc(p.Sessions, func(_ string, s profileSession) bool { return s.Context == args[0] })
		if p.Active == args[0] {
			p.Active = ""
		}
		e.say("Context %s is deleted.", args[0])
		return nil
	})
}

// contextView is the printed form of a context. It shows whether secrets are set, but not their
// values.
type contextView struct {
	Name      string      `json:"name"`
	Active    bool        `json:"active"`
	Address   string      `json:"address,omitempty"`
	Username  string      `json:"username,omitempty"`
	Password  bool        `json:"password"`
	Token     bool        `json:"token"`
	Transport string      `json:"transport"`
	TLS       tlsSettings `json:"tls"`
}

func viewOfContext(e *env, p *profile, name string) contextView {
	c := p.Contexts[name]
	active, _ := selectedContext(e, p)
	return contextView{name, name == active, c.Address, c.Username, c.Password != "", c.Token != "", orElse(c.Transport, transportTCP), c.TLS}
}

// tlsCell lists the settings by the names of their flags.
func tlsCell(s tlsSettings) string {
	if !s.Enabled {
		return "-"
	}
	words := []string{map[bool]string{false: "yes", true: "insecure"}[s.Insecure]}
	for _, setting := range [][2]string{{"ca-file", s.CAFile}, {"domain", s.Domain}, {"cert-file", s.CertFile}} {
		if setting[1] != "" {
			words = append(words, setting[0]+"="+setting[1])
		}
	}
	return strings.Join(words, " ")
}

func printContexts(e *env, v any, list ...contextView) error {
	t := table{{"Name", "Active", "Address", "Username", "Password", "Token", "Transport", "TLS"}}
	yes := func(b bool) string { return map[bool]string{true: "yes", false: "-"}[b] }
	for _, c := range list {
		t.add(c.Name, yes(c.Active), orElse(c.Address, "-"), orElse(c.Username, "-"), yes(c.Password), yes(c.Token), c.Transport, tlsCell(c.TLS))
	}
	return e.print(v, t)
}

func contextList(_ context.Context, e *env, _ []string) error {
	p, err := e.profile()
	if err != nil {
		return err
	}
	list := []contextView{}
	for _, name := range slices.Sorted(maps.Keys(p.Contexts)) {
		list = append(list, viewOfContext(e, &p, name))
	}
	return printContexts(e, list, list...)
}

func contextShow(_ context.Context, e *env, args []string) error {
	p, err := e.profile()
	if err != nil {
		return err
	}
	if _, ok := p.Contexts[args[0]]; !ok {
		return errNoContext
	}
	v := viewOfContext(e, &p, args[0])
	return printContexts(e, v, v)
}
