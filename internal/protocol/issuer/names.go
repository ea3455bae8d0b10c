package issuer

import (
	"encoding/json"
	"log/slog"
	"slices"
	"strings"

	"galgo"
	"galgo/internal/metadata/schema"
)

// usernameIn returns the name of the user of a verified token, or "" if the issuer has a user_id.
func (i *issuer) usernameIn(all claims) (string, *Refusal) {
	if i.UsernameClaim == "" {
		return i.Username, nil
	}
	var claimed string
	err := json.Unmarshal(all[i.UsernameClaim], &claimed)
	name := i.UsernamePrefix + claimed
	switch {
	case err != nil || claimed == "" || schema.ValidateUsername(name) != nil:
		return "", refuse("has no claim %q with a user name of 1 to %d bytes", i.UsernameClaim, galgo.NameMax-len(i.UsernamePrefix)).advise("correct username_claim")
	case !slices.ContainsFunc(i.names(), func(p namePattern) bool { return p.matches(name) }):
		return "", refuse("names %q, for whom its issuer is not trusted", claimed).advise("add the name to allowed_users")
	}
	return name, nil
}

// namePattern is a user name, or all names that begin with it.
type namePattern struct {
	text     string
	isPrefix bool
}

func (p namePattern) matches(name string) bool {
	return name == p.text || p.isPrefix && strings.HasPrefix(name, p.text)
}

func (p namePattern) overlaps(q namePattern) bool { return p.matches(q.text) || q.matches(p.text) }

// names returns the users that a claim of the issuer can name.
func (i *issuer) names() (all []namePattern) {
	if i.UsernameClaim != "" && len(i.AllowedUsers) == 0 {
		return []namePattern{{i.UsernamePrefix, true}}
	}
	for _, allowed := range i.AllowedUsers {
		text, isPrefix := strings.CutSuffix(allowed, "*")
		all = append(all, namePattern{i.UsernamePrefix + text, isPrefix})
	}
	return all
}

// warnOfSharedNames warns because a name is unique only within its issuer. Whoever can register it at another one acts as
// that user.
func warnOfSharedNames(issuers []*issuer, log *slog.Logger) {
	for at, i := range issuers {
		if i.UsernameClaim != "" && i.UsernamePrefix == "" && len(i.AllowedUsers) == 0 {
			log.Warn(`a trusted issuer can name any user but root, administrators too: set username_prefix or allowed_users in http.jwt.trusted_issuers, or allowed_users = ["*"] if that is meant`, "issuer", i.Issuer)
		}
		for _, other := range issuers[:at] {
			theirs := other.names()
			if other.Issuer != i.Issuer && slices.ContainsFunc(i.names(), func(p namePattern) bool { return slices.ContainsFunc(theirs, p.overlaps) }) {
				log.Warn("two trusted issuers can name the same users: give each its own username_prefix or allowed_users in http.jwt.trusted_issuers", "issuer", i.Issuer, "other_issuer", other.Issuer)
			}
		}
	}
}
