package registry

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"galgo/internal/metadata/subjects"
	"galgo/internal/protocol/httpapi"
)

// anyContext takes the place of a context before a subject in a query.
const anyContext = ":*:"

// target is what a path names. What it does not name is zero.
type target struct {
	name    subjects.Name // only a context, if the path has no subject
	version uint32
	id      uint32
	guid    subjects.Hash
}

func (t *target) parse(r *http.Request) error {
	context := strings.TrimPrefix(strings.Trim(r.PathValue("context"), ":"), ".") // ".a", "a" or ":.a:"
	if err := (subjects.Name{Context: context}).Check(); err != nil {
		return err
	}
	t.name = subjects.NameIn(context, r.PathValue("subject"))
	var ok bool
	switch version, id, guid := r.PathValue("version"), r.PathValue("id"), r.PathValue("guid"); {
	case version == "-1" || strings.EqualFold(version, "latest"):
		t.version = subjects.Latest
	case version != "":
		if t.version, ok = parseNumber(version); !ok {
			return subjects.Errorf(subjects.InvalidVersion, "%.50q is no version; want 1 to %d, or latest", version, subjects.NumberMax)
		}
	case id != "":
		if t.id, ok = parseNumber(id); !ok {
			return subjects.Errorf(subjects.SchemaNotFound, "schema %.50q not found; an id is 1 to %d", id, subjects.NumberMax)
		}
	case guid != "":
		if t.guid, ok = subjects.ParseHash(guid); !ok {
			return subjects.Errorf(subjects.SchemaNotFound, "schema %.50q not found; a GUID has 32 hexadecimal digits", guid)
		}
	}
	return nil
}

func parseNumber(text string) (_ uint32, ok bool) {
	n, err := strconv.ParseInt(text, 10, 32)
	return uint32(n), err == nil && n > 0
}

// query has the parameters of all routes. A route ignores those of other routes, because franz-go's client sends the
// parameters of one call with each request that the call makes.
type query struct {
	deleted, deletedOnly, deletedAsNegative, latestOnly bool
	normalize, verbose, fetchMaxID, defaultToGlobal     bool
	permanent, force, recursive                         bool

	format, referenceFormat, since        string
	subject, subjectPrefix, contextPrefix string
	hasSubjectPrefix                      bool
	page                                  page
}

func (q *query) parse(raw string) error {
	if raw == "" {
		return nil
	}
	values, err := url.ParseQuery(raw)
	if err != nil {
		return httpapi.Invalid("", "the query cannot be read: %v", err)
	}
	q.hasSubjectPrefix = values.Has("subjectPrefix")
	fields := map[string]any{
		"deleted": &q.deleted, "deletedOnly": &q.deletedOnly, "deletedAsNegative": &q.deletedAsNegative, "latestOnly": &q.latestOnly,
		"normalize": &q.normalize, "verbose": &q.verbose, "fetchMaxId": &q.fetchMaxID, "defaultToGlobal": &q.defaultToGlobal,
		"permanent": &q.permanent, "force": &q.force, "recursive": &q.recursive, "format": &q.format, "referenceFormat": &q.referenceFormat,
		"subject": &q.subject, "subjectPrefix": &q.subjectPrefix, "contextPrefix": &q.contextPrefix, "offset": &q.page.offset, "limit": &q.page.limit,
		"since":        &q.since,
		"deleted_only": &q.deletedOnly, "reference_format": &q.referenceFormat, // as Confluent's client for Python spells them
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if len(slices.Compact(values[name])) > 1 && fields[name] != nil {
			return httpapi.Invalid(name, "the parameter %s has several values", name)
		}
		if err := setParameter(fields[name], name, values.Get(name)); err != nil {
			return err
		}
	}
	switch {
	case q.page.offset < 0:
		return httpapi.Invalid("offset", "the parameter offset is %d, want 0 or more", q.page.offset)
	case !slices.Contains([]string{"", "default", "qualified"}, q.referenceFormat):
		return httpapi.Invalid("referenceFormat", "the parameter referenceFormat is %.50q, want default or qualified", q.referenceFormat)
	}
	return nil
}

func setParameter(field any, name, text string) (err error) {
	if text == "" { // Clients send the parameters that they have no value for.
		return nil
	}
	switch field := field.(type) {
	case *string:
		*field = text
	case *bool:
		if *field, err = strconv.ParseBool(text); err != nil {
			return httpapi.Invalid(name, "the parameter %s is %.50q, want true or false", name, text)
		}
	case *int:
		if *field, err = strconv.Atoi(text); err != nil {
			return httpapi.Invalid(name, "the parameter %s is %.50q, want a whole number", name, text)
		}
	default:
		if slices.Contains(missingParameters, name) && !strings.EqualFold(text, "false") {
			return unsupported("parameter", name)
		}
	}
	return nil
}

// filter is for a request for one thing, and listFilter for a list.
func (q *query) filter() subjects.Filter {
	if q.deleted || q.deletedOnly {
		return subjects.WithDeleted
	}
	return subjects.OnlyLive
}

func (q *query) listFilter() subjects.Filter {
	if q.deletedOnly {
		return subjects.OnlyDeleted
	}
	return q.filter()
}
