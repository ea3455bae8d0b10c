package cli

import (
	"context"
	"strings"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/escape"
	"galgo/internal/config"
	"galgo/internal/when"
)

func tokenCommand() *command {
	return &command{
		use: "pat", short: "Personal access tokens of the logged-in user", connects: true,
		subs: []*command{
			{
				use: "create NAME [EXPIRY...]", aliases: []string{"c"}, short: "Create a token and print it", args: atLeast(1), connects: true,
				long:    "Create a token and print it once: the server stores only a hash and cannot show it\nagain. Without EXPIRY the token is valid until it is deleted.",
				example: "  galgo pat create ci 30 days > token\n  galgo --token \"$(cat token)\" stream list",
				run:     tokenCreate,
			},
			{use: "list", aliases: []string{"l"}, short: "List the tokens", args: exactly(0), connects: true, run: tokenList},
			destructive(&command{use: "delete NAME...", aliases: []string{"d"}, short: "Delete tokens", args: atLeast(1)}, tokenDelete),
		},
	}
}

// parseTTL parses the lifetime of a token; 0 means no expiry.
func parseTTL(words []string) (time.Duration, error) {
	if len(words) == 0 {
		return 0, nil
	}
	text := strings.Join(words, " ")
	if strings.EqualFold(text, "never") { // as galgo pat list prints it
		return 0, nil
	}
	if end, ok := when.ParseZoned(text); ok { // an expiry time, as galgo pat list prints it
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

func tokenCreate(ctx context.Context, e *env, args []string) error {
	ttl, err := parseTTL(args[1:])
	if err != nil {
		return err
	}
	return e.with(ctx, func(ctx context.Context, c *client.Client) error {
		token, err := c.CreateToken(ctx, args[0], ttl)
		if err != nil {
			return err
		}
		e.say("Token %s is created. It is not shown again.", args[0])
		return e.print(struct {
			Name  string `json:"name"`
			Token string `json:"token"`
		}{args[0], token}, table{{token}})
	})
}

type tokenView struct {
	Name    string `json:"name"`
	Expires string `json:"expires_at"`
}

func tokenList(ctx context.Context, e *env, _ []string) error {
	return e.with(ctx, func(ctx context.Context, c *client.Client) error {
		tokens, err := c.Tokens(ctx)
		if err != nil {
			return err
		}
		all, t := []tokenView{}, table{{"Name", "Token Expiry Time"}}
		for _, token := range tokens {
			v, shown := tokenView{token.Name, "never"}, any("never")
			if token.ExpiresAt != 0 {
				v.Expires, shown = when.Timestamp(token.ExpiresAt), dateCell(token.ExpiresAt)
			}
			all = append(all, v)
			t.add(v.Name, shown)
		}
		return e.print(all, t)
	})
}

func tokenDelete(ctx context.Context, e *env, yes bool, args []string) error {
	return e.with(ctx, func(limited context.Context, c *client.Client) error {
		loss := func(context.Context) (string, error) {
			return "the access tokens " + escape.Text(strings.Join(args, ", ")) + ": clients can no longer log in with them", nil
		}
		return e.confirmThen(ctx, limited, yes, loss, func(ctx context.Context) error {
			for _, name := range args {
				err := c.DeleteToken(ctx, name)
				if code, _ := galgo.CodeOf(err); code == galgo.CodeResourceNotFound {
					return missing(code, "token "+escape.Text(name))
				}
				if err != nil {
					return err
				}
				e.say("Token %s is deleted.", name)
			}
			return nil
		})
	})
}
