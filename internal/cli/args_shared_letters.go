package cli

import (
	"errors"
	"fmt"
	"slices"

	"galgo"
)

// The letters -p, -t and -o are the global flags whatever their values, although rpk and kcat have other meanings for them.
// A password that is given is used for the login or refused, so one that was meant as a partition cannot be overlooked.

// partitionSpellings and outputSpellings say what to write for those other meanings, by command.
var (
	partitionSpellings = map[string]string{
		"consume": "--partition", "produce": "--partition", "topic create": "--partitions", "topic trim": "--partition", "topic import": "--partition",
		"group seek": "--partition", "queue seek": "--partition",
		"queue jobs": jobSpelling, "queue run": jobSpelling, "queue cancel": jobSpelling, "queue retry": jobSpelling, "queue discard": jobSpelling,
	}
	outputSpellings = map[string]string{
		"consume":      "For offsets and times write --from and --to.",
		"topic trim":   "For an offset write --offset.",
		"message poll": "For an offset write --offset.",
		"snapshot":     "For a directory write --out-dir.",
	}
)

const jobSpelling = "PARTITION:OFFSET"

var (
	errNoUser         = usagef("no user name: give --username, or set GALGO_USERNAME")
	errUnusedPassword = usagef("--password would have no effect, because a token signs in: give --username too, or leave it out")
	errTwoPasswords   = usagef("--password is given twice, with different values")
)

// checkSharedLetters looks at every value, because a flag keeps only its last.
func (l *commandLine) checkSharedLetters(path string) error {
	for _, value := range l.values("output") {
		if !l.isGlobal("output") || isOutputFormat(value) {
			continue
		}
		err := usagef("--output %s: want table, words or json", value)
		if outputSpellings[path] != "" {
			err = withHint(err, "-o is --output. "+outputSpellings[path])
		}
		return err
	}
	passwords := l.values("password")
	before, _, _ := parseGlobals(l.e.leading) // They have been read once.
	if before.password != "" {
		passwords = append(passwords, before.password)
	}
	if len(slices.Compact(passwords)) > 1 {
		return errTwoPasswords
	}
	if l.command.legacyShorthands["p"] != "" && l.usesLetter(l.command.legacyShorthands["p"]) && l.mayLackPassword() {
		return usagef("-p beside a user name may be meant as the password: write --%s or --password", l.command.legacyShorthands["p"])
	}
	return nil
}

func (l *commandLine) isGlobal(flag string) bool {
	_, marked := l.flags.Lookup(flag).Annotations[globalMark]
	return marked
}

// mayLackPassword reports whether a user is named without a password in the same place.
func (l *commandLine) mayLackPassword() bool {
	s, _ := givenSources(l.e) // The login reports the error.
	if s.flags == nil || s.flags.password != "" || s.flags.token != "" {
		return false
	}
	return s.flags.username != "" || s.variables.username != "" && s.variables.password+s.variables.token == ""
}

// explainPasswordLetter names the spelling for partitions if the password of the command line has not signed in.
func (l *commandLine) explainPasswordLetter(path string, err error) error {
	code, _ := galgo.CodeOf(err)
	password := l.e.globals.password
	hasFailed := code == galgo.CodeInvalidCredentials || code == galgo.CodeInvalidConfiguration && len(password) < galgo.PasswordMin ||
		errors.Is(err, errNoUser) || errors.Is(err, errUnusedPassword) || errors.Is(err, errTwoPasswords)
	if !hasFailed || password == "" || partitionSpellings[path] == "" {
		return err
	}
	return fmt.Errorf("%w\n-p is --password; for partitions write %s", err, partitionSpellings[path])
}
