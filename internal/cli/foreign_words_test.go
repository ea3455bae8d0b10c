package cli

import "testing"

func TestWordsOfOtherToolsLeadToOurs(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "user create svc secret-1")
	for line, says := range map[string]string{
		"topic produce s.a -k ada":               "here that is galgo produce",
		"topic add-partitions s.a --num 2":       "galgo partition create",
		"topic copy s.a s.b":                     "galgo topic import",
		"topic --list":                           "is a subcommand",
		"topic create s.a -c retention.ms=1":     "--retention",
		"topic get --topic s.a":                  "The topic is an argument",
		"produce s.a -f a.csv":                   "--file",
		"produce s.a -Z":                         "--tombstone",
		"consume s.a -f %s":                      "takes --format",
		"consume s.a -o beginning":               "write --from beginning",
		"consume -t s.a":                         "-t is --token",
		"token create ci --expiry 90d":           "NAME 90d",
		"user create app --password secret-1":    "the second argument",
		"user password svc secret-2":             "reset-password",
		"user password svc --new-password words": "reset-password",
	} {
		wantExit(t, environ, line, ExitUsage, says)
	}
	wantExit(t, environ, "user password svc forgotten secret-2", ExitDenied, "reset-password")
	wantExit(t, environ, "topic create s.a --set cleanup.policy=compact", ExitError, "here it is --compact")
	wantExit(t, environ, "token create svc", ExitOK, "It has your permissions")
}
