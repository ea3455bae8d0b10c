package config

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// issuersKey is the array of tables with the trusted issuers. It has no row in the table of keys.
const issuersKey = "http.jwt.trusted_issuers"

const issuersMax = 16

// TrustedIssuer is an identity provider. The bearer of one of its tokens for Audience acts as the
// user Username, the user that the claim UsernameClaim names, or the user UserID. Only one of them is set.
type TrustedIssuer struct {
	Issuer, Audience string
	AudienceClaim    string // has the Audience; empty means aud

	// Its public keys are at JWKSURL or in JWKSFile. The other two files are for the URL.
	JWKSURL, JWKSFile         string
	JWKSCAFile, JWKSTokenFile string

	UserID         int
	Username       string
	UsernameClaim  string
	UsernamePrefix string   // is put before the value of UsernameClaim
	AllowedUsers   []string // the values that UsernameClaim may have, where a final * matches any rest; empty means all
}

var issuerFields = []string{
	"issuer", "audience", "audience_claim", "jwks_url", "jwks_file", "jwks_ca_file", "jwks_token_file",
	"user_id", "username", "username_claim", "username_prefix", "allowed_users",
}

// values are in the order of issuerFields.
func (t *TrustedIssuer) values() []any {
	return []any{
		&t.Issuer, &t.Audience, &t.AudienceClaim, &t.JWKSURL, &t.JWKSFile, &t.JWKSCAFile, &t.JWKSTokenFile,
		&t.UserID, &t.Username, &t.UsernameClaim, &t.UsernamePrefix, &t.AllowedUsers,
	}
}

func issuerKey(index any, field string) string {
	return fmt.Sprintf("%s.%v.%s", issuersKey, index, field)
}

func (l *loader) setIssuer(index, field, shown string, source Source, assign func(p any) error) {
	name, all := issuerKey(index, field), &l.cfg.HTTP.JWT.TrustedIssuers
	i, err := parseIndex(index, issuersMax)
	if err != nil {
		l.fail(ErrUnknown, "key "+name, "", source.Where, err.Error())
		return
	}
	at := slices.Index(issuerFields, field)
	if at < 0 {
		l.fail(ErrUnknown, "key "+name, "", source.Where, "want "+orList(issuerFields))
		return
	}
	for len(*all) <= i {
		*all = append(*all, TrustedIssuer{})
	}
	if err := assign((*all)[i].values()[at]); err != nil {
		l.fail(ErrInvalid, name, shown, source.Where, err.Error())
		return
	}
	l.sources.of[name] = source
}

// setIssuerFromEnv reports whether the variable is about trusted issuers.
func (l *loader) setIssuerFromEnv(suffix, text string, source Source) bool {
	if suffix == envSuffix(issuersKey) {
		if list, err := parseList(text); err != nil || len(list) > 0 {
			l.fail(ErrInvalid, issuersKey, text, source.Where, "want a variable for each field, such as "+ownPrefix+suffix+"_0_ISSUER")
		}
		return true
	}
	rest, ok := strings.CutPrefix(suffix, envSuffix(issuersKey)+"_")
	if ok {
		index, field, _ := strings.Cut(rest, "_")
		l.setIssuer(index, strings.ToLower(field), text, source, func(p any) error { return setText(p, text) })
	}
	return ok
}

func (f *file) issuers(value any) {
	tables, ok := tablesOf(value)
	if !ok {
		f.fail(ErrInvalid, issuersKey, fmt.Sprint(value), f.source(issuersKey).Where, "want [["+issuersKey+"]], one table an issuer")
	}
	for i, table := range tables {
		for _, field := range slices.Sorted(maps.Keys(table)) {
			v := table[field]
			f.setIssuer(strconv.Itoa(i), field, fmt.Sprint(v), f.source(issuerKey(i, field)), func(p any) error { return setTOML(p, v) })
		}
	}
}

func (v *validation) issuers(j *JWT) {
	for i, t := range j.TrustedIssuers {
		if t.Issuer == "" {
			v.add(issuerKey(i, "issuer"), "", "want the iss claim of the issuer's tokens")
		}
		if t.Audience == "" {
			v.add(issuerKey(i, "audience"), "", "want the aud claim of the issuer's tokens for this server; if they have none, the value of another claim, which audience_claim names")
		}
		v.issuerKeys(i, &t)
		v.issuerUsers(i, &t)
	}
}

func (v *validation) issuerKeys(i int, t *TrustedIssuer) {
	switch {
	case t.JWKSFile != "" && t.JWKSURL+t.JWKSCAFile+t.JWKSTokenFile != "":
		v.add(issuerKey(i, "jwks_file"), t.JWKSFile, "want either jwks_file, or jwks_url with its jwks_ca_file and jwks_token_file")
	case t.JWKSFile == "" && !isProtectedURL(t.JWKSURL):
		v.add(issuerKey(i, "jwks_url"), t.JWKSURL, "want an https:// address without a password; http:// only at a loopback address; or set jwks_file")
	case t.JWKSCAFile != "" && !strings.HasPrefix(strings.ToLower(t.JWKSURL), "https:"):
		v.add(issuerKey(i, "jwks_url"), t.JWKSURL, "want an https:// address, as jwks_ca_file is set")
	}
}

func (v *validation) issuerUsers(i int, t *TrustedIssuer) {
	switch {
	case t.UsernameClaim != "" && (t.UserID != 0 || t.Username != ""):
		v.add(issuerKey(i, "username_claim"), t.UsernameClaim, "want only one of username_claim, username and user_id")
	case t.UserID == 0 && t.Username == "" && t.UsernameClaim == "":
		v.add(issuerKey(i, "user_id"), "0", "want the id of a user other than root, or better its name in username, or the claim that names it in username_claim")
	case t.UserID != 0 && t.Username != "":
		v.add(issuerKey(i, "user_id"), strconv.Itoa(t.UserID), "want either user_id or username, not both")
	case t.UsernameClaim == "" && (t.UsernamePrefix != "" || len(t.AllowedUsers) > 0):
		v.add(issuerKey(i, "username_claim"), "", "want the claim to which username_prefix and allowed_users apply")
	}
	for _, name := range t.AllowedUsers {
		if name == "" || strings.Contains(strings.TrimSuffix(name, "*"), "*") {
			v.add(issuerKey(i, "allowed_users"), name, "want names, or beginnings of names with one * at the end")
		}
	}
}

// isProtectedURL reports whether the URL is safe from tampering on the network: HTTPS, or HTTP to
// loopback.
func isProtectedURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.User != nil {
		return false
	}
	return u.Scheme == "https" || u.Scheme == "http" && IsLoopbackHost(u.Hostname())
}

func issuerRows(all []TrustedIssuer, sources Sources) (rows []Row) {
	for i := range all {
		for at, p := range all[i].values() {
			name := issuerKey(i, issuerFields[at])
			rows = append(rows, Row{name, valueText(p), sources.Of(name).Where})
		}
	}
	return rows
}

// writeIssuers writes the trusted issuers, which must come last in their section.
func writeIssuers(b *strings.Builder, all []TrustedIssuer) {
	if len(all) == 0 {
		b.WriteString(leaf(issuersKey) + " = []\n")
	}
	for i := range all {
		b.WriteString("\n[[" + issuersKey + "]]\n")
		for at, p := range all[i].values() {
			b.WriteString(issuerFields[at] + " = " + valueTOML(p) + "\n")
		}
	}
}
