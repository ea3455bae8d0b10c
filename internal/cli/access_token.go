package cli

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/api/when"
	"galgo/internal/broker/auth"
	"galgo/internal/cli/escape"
	"galgo/internal/config"
)

// tokenCommands holds the flags of the commands for access tokens.
type tokenCommands struct{ user string }

func tokenCommand() *command {
	var t tokenCommands
	userFlag := func(fs *flagSet) {
		fs.Func("user", "the `user` who has the tokens, if not the logged-in one; needs manage_users", func(user string) error {
			if user == "" { // An unset variable in a script must not give a service the token of its administrator.
				return errors.New("want the name or id of a user")
			}
			t.user = user
			return nil
		})
	}
	deletion := destructive(&command{use: "delete NAME...", short: "Delete tokens", args: atLeast(1)}, t.delete)
	yesFlag := deletion.flags
	deletion.flags = func(fs *flagSet) {
		yesFlag(fs)
		userFlag(fs)
	}
	return &command{
		use: "token", aliases: []string{"pat"}, short: "Access tokens, your own or those of another user", connects: true,
		subs: []*command{
			{
				use: "create NAME [EXPIRY...]", short: "Create a token and print it", args: atLeast(1), connects: true,
				long:    "Create a token and print it once: the server stores only a hash and cannot show it\nagain. Without EXPIRY the token is valid until it is deleted.\nIt cannot expire later than the credential that makes it, and ends\nwith it, unless an administrator gives --user.",
				example: "  galgo token create ci 30 days --user shop-service > token\n  galgo --token \"$(cat token)\" stream list",
				flags:   userFlag, run: t.create,
			},
			{use: "list", short: "List the tokens", args: exactly(0), connects: true, flags: userFlag, run: t.list},
			deletion,
		},
	}
}

// tokenStore is the tokens of one user. A client is that of its own user.
type tokenStore interface {
	Tokens(ctx context.Context) ([]client.Token, error)
	CreateToken(ctx context.Context, name string, life time.Duration) (string, error)
	DeleteToken(ctx context.Context, name string) error
}

type userTokens struct {
	admin client.Admin
	user  galgo.Identifier
}

func (u userTokens) Tokens(ctx context.Context) ([]client.Token, error) {
	return u.admin.Tokens(ctx, u.user)
}

func (u userTokens) CreateToken(ctx context.Context, name string, life time.Duration) (string, error) {
	return u.admin.CreateToken(ctx, u.user, name, life)
}

func (u userTokens) DeleteToken(ctx context.Context, name string) error {
	return u.admin.DeleteToken(ctx, u.user, name)
}

// with connects and calls do with the tokens of the user that --user names.
func (t *tokenCommands) with(ctx context.Context, e *env, do func(context.Context, tokenStore) error) error {
	return e.with(ctx, func(ctx context.Context, c *client.Client) error {
		if t.user == "" {
			return do(ctx, c)
		}
		user, err := resolveUser(ctx, c, t.user)
		if err != nil {
			return err
		}
		if _, err := c.User(ctx, user); isMissing(err) { // A missing token has the same code.
			return missing(galgo.CodeResourceNotFound, "user", user)
		}
		return do(ctx, userTokens{c.Admin(), user})
	})
}

// parseTTL parses the lifetime of a token; 0 means no expiry.
func parseTTL(words []string) (time.Duration, error) {
	if len(words) == 0 {
		return 0, nil
	}
	text := strings.Join(words, " ")
	if strings.EqualFold(text, "never") { // as galgo token list prints it
		return 0, nil
	}
	if end, ok := when.ParseZoned(text); ok { // an expiry time, as galgo token list prints it
		if ttl := time.Until(end).Truncate(time.Microsecond); ttl > 0 {
			return ttl, nil
		}
		return 0, usagef("EXPIRY %q: that time has passed", text)
	}
	ttl, err := config.ParseExpiry(text)
	switch {
	case err != nil:
		return 0, usagef("EXPIRY %q: %v", text, err)
	case ttl == galgo.Never:
		return 0, nil
	}
	return time.Duration(ttl) * time.Microsecond, nil
}

func (t *tokenCommands) create(ctx context.Context, e *env, args []string) error {
	ttl, err := parseTTL(args[1:])
	if err != nil {
		return err
	}
	return t.with(ctx, e, func(ctx context.Context, c tokenStore) error {
		token, err := c.CreateToken(ctx, args[0], ttl)
		if err != nil {
			return explainExpiry(err)
		}
		e.say("Token %s is created. It is not shown again.", args[0])
		if t.user == "" { // NAME is easily taken for the user, and a service would get the rights of its administrator.
			e.say("It has your permissions; --user makes a token of another user.")
		}
		return e.print(struct {
			Name  string `json:"name"`
			Token string `json:"token"`
		}{args[0], token}, table{{token}})
	})
}

// explainExpiry adds what the binary protocol has no room for.
func explainExpiry(err error) error {
	if code, _ := galgo.CodeOf(err); code == galgo.CodeInvalidPersonalAccessTokenExpiry {
		return withHint(err, "The server refuses the expiry, because "+auth.OutlivingReason+": "+auth.OutlivingAdvice+".")
	}
	return err
}

type tokenView struct {
	Name     string `json:"name"`
	Expires  string `json:"expires_at"`
	EndsWith string `json:"ends_with,omitempty"`
}

func (t *tokenCommands) list(ctx context.Context, e *env, _ []string) error {
	return t.with(ctx, e, func(ctx context.Context, c tokenStore) error {
		tokens, err := c.Tokens(ctx)
		if err != nil {
			return err
		}
		links, err := readTokenLinks(ctx, c)
		if err != nil {
			return err
		}
		all, rows := []tokenView{}, table{{"Name", "Token Expiry Time", "Ends with"}}
		for _, token := range tokens {
			v, shown := tokenView{token.Name, "never", links[token.Name].EndsWith}, any("never")
			if token.ExpiresAt != 0 {
				v.Expires, shown = when.Timestamp(token.ExpiresAt), dateCell(token.ExpiresAt)
			}
			all = append(all, v)
			rows.add(v.Name, shown, links.cell(v.Name))
		}
		return e.print(all, rows)
	})
}

func (t *tokenCommands) delete(ctx context.Context, e *env, yes bool, args []string) error {
	return t.with(ctx, e, func(limited context.Context, c tokenStore) error {
		loss := func(ctx context.Context) (string, error) { return describeTokenLoss(ctx, c, args) }
		return e.confirmThen(ctx, limited, yes, loss, func(ctx context.Context) error { return deleteTokens(ctx, e, c, args) })
	})
}

func describeTokenLoss(ctx context.Context, c tokenStore, names []string) (string, error) {
	links, err := readTokenLinks(ctx, c)
	what := "the access tokens " + escape.Text(strings.Join(names, ", "))
	switch ending := links.endingWith(names); {
	case links == nil:
		what += ", and all that they have made"
	case len(ending) > 0:
		what += ", and with them " + escape.Text(strings.Join(ending, ", "))
	}
	return what + ": clients can no longer log in with them", err
}

// deleteTokens also names the tokens that have ended with these, and those that stay. The server does not know what has made
// a token of an earlier release, so the caller has to judge them.
func deleteTokens(ctx context.Context, e *env, c tokenStore, names []string) error {
	before, err := tokenNames(ctx, c)
	if err != nil {
		return err
	}
	for _, name := range names {
		successor, err := deleteToken(ctx, c, name)
		switch code, _ := galgo.CodeOf(err); {
		case code == galgo.CodeResourceNotFound && !slices.Contains(before, name): // Otherwise it has ended with an earlier one.
			return missing(code, "token "+escape.Text(name))
		case code != galgo.CodeResourceNotFound && err != nil:
			return err
		}
		e.say("Token %s is deleted.", name)
		if successor != "" {
			e.say("Token %s, which it has made, takes its place. To end that too, sign in with another credential and run galgo token delete with that name.", escape.Text(successor))
		}
		before = slices.DeleteFunc(before, func(other string) bool { return other == name })
	}
	left, err := tokenNames(ctx, c)
	if err != nil { // The login itself may have ended with a token.
		e.say("To see which tokens stay, run galgo token list.")
		return nil
	}
	if gone := slices.DeleteFunc(before, func(name string) bool { return slices.Contains(left, name) }); len(gone) > 0 {
		e.say("These tokens have ended too: %s.", escape.Text(strings.Join(gone, ", ")))
	}
	if left = slices.DeleteFunc(left, func(name string) bool { return slices.Contains(names, name) }); len(left) > 0 {
		e.say("These stay: %s. After a leak, delete those that you do not know.", escape.Text(strings.Join(left, ", ")))
	}
	return nil
}

// deleteToken asks for the successor first, because the login may end with the token. With --user there is none.
func deleteToken(ctx context.Context, c tokenStore, name string) (successor string, err error) {
	if own, ok := c.(*client.Client); ok {
		if successor, err = own.Admin().TokenSuccessor(ctx, name); err != nil {
			return "", err
		}
	}
	return successor, c.DeleteToken(ctx, name)
}

func tokenNames(ctx context.Context, c tokenStore) (names []string, _ error) {
	tokens, err := c.Tokens(ctx)
	for _, token := range tokens {
		names = append(names, token.Name)
	}
	return names, err
}
