package cli

import (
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
				use: "create NAME", short: "Save a server's address and credentials", args: exactly(1), connects: true, plain: true,
				long: `Save the address and credentials in this command's flags under a name. Passwords
and tokens are stored in plain text, in a file in GALGO_HOME or ~/.galgo that only
its owner can read.`,
				example: "  galgo context create prod -a broker.example.com:8090 -u ann\n  galgo context use prod",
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
	g := &e.globals
	if g.token != "" && g.username != "" {
		return usagef("--token and --username exclude each other")
	}
	return e.changeProfile(func(p *profile) error {
		if _, taken := p.Contexts[args[0]]; taken {
			return usagef("context %q already exists; delete it first", args[0])
		}
		if p.Contexts == nil {
			p.Contexts = map[string]profileContext{}
		}
		p.Contexts[args[0]] = profileContext{e.globals.address, g.username, g.password, g.token}
		e.say("Context %s is created.", args[0])
		return nil
	})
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
		return nil
	})
}

func contextDelete(_ context.Context, e *env, args []string) error {
	return e.changeProfile(func(p *profile) error {
		if _, ok := p.Contexts[args[0]]; !ok {
			return errNoContext
		}
		delete(p.Contexts, args[0])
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
	Name     string `json:"name"`
	Active   bool   `json:"active"`
	Address  string `json:"address,omitempty"`
	Username string `json:"username,omitempty"`
	Password bool   `json:"password"`
	Token    bool   `json:"token"`
}

func (p *profile) view(name string) contextView {
	c := p.Contexts[name]
	return contextView{name, name == p.Active, c.Address, c.Username, c.Password != "", c.Token != ""}
}

func printContexts(e *env, v any, list ...contextView) error {
	t := table{{"Name", "Active", "Address", "Username", "Password", "Token"}}
	yes := func(b bool) string { return map[bool]string{true: "yes", false: "-"}[b] }
	for _, c := range list {
		t.add(c.Name, yes(c.Active), orElse(c.Address, "-"), orElse(c.Username, "-"), yes(c.Password), yes(c.Token))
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
		list = append(list, p.view(name))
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
	v := p.view(args[0])
	return printContexts(e, v, v)
}
