package audit

import (
	"regexp"
	"strconv"
	"strings"
	"sync"

	"galgo/internal/metadata/policy"
)

// Records store ACLs and permissions as lists in text, which filters read back. A name is quoted wherever it could be taken for
// the syntax of its list.
const (
	quotedName = `"(?:[^"\\]|\\.)*"`
	separators = ` /:"`
	pathName   = `(` + quotedName + `|[^` + separators + `]+)`
)

var (
	listedACL = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(` on ([a-z ]+?)( prefix)? (` + quotedName + `)(?: from host ` + quotedName + `)?`)
	})
	listedRight = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(pathName + `(?:/` + pathName + `)?:`)
	})
)

func quoteIfNeeded(name string) string {
	if strings.ContainsAny(name, separators) {
		return strconv.Quote(name)
	}
	return name
}

func unquote(name string) string {
	if plain, err := strconv.Unquote(name); err == nil && name[0] == '"' {
		return plain
	}
	return name
}

// ACLPatterns returns the resource, the name and the kind of pattern of each ACL that the details of a record add or remove.
func ACLPatterns(details map[string]string) (all []policy.ACL) {
	for _, key := range [...]string{"acls_added", "acls_removed"} {
		for _, m := range listedACL().FindAllStringSubmatch(details[key], -1) {
			if resource, err := policy.ParseACLResource(m[1]); err == nil {
				all = append(all, policy.ACL{Resource: resource, Prefixed: m[2] != "", Name: unquote(m[3])})
			}
		}
	}
	return all
}

// Target is a topic, or a stream if Topic is empty.
type Target struct{ Stream, Topic string }

// PermissionTargets returns what the permissions in the details of a record are on, except for global ones.
func PermissionTargets(details map[string]string) (all []Target) {
	for _, key := range [...]string{"rights", "granted", "revoked"} {
		for _, m := range listedRight().FindAllStringSubmatch(details[key], -1) {
			all = append(all, Target{unquote(m[1]), unquote(m[2])})
		}
	}
	return all
}
