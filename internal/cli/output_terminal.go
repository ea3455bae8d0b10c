package cli

import (
	"os"

	"golang.org/x/term"
)

// isTerminal reports whether v is a file that is a terminal.
func isTerminal(v any) bool {
	f, ok := v.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// promptSecret reads a secret from the terminal, without echo.
func (e *env) promptSecret(prompt string) (string, error) {
	f, ok := e.program.Stdin.(*os.File)
	if !ok || !isTerminal(f) {
		return "", usagef("%s: give it as an argument, since there is no terminal to prompt at", prompt)
	}
	e.sayInline("%s: ", prompt)
	defer e.say("")
	secret, err := term.ReadPassword(int(f.Fd()))
	return string(secret), err
}
