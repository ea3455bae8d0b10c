package registry

import (
	"iter"
	"slices"
	"strings"

	"galgo/internal/broker/schemas"
	"galgo/internal/metadata/subjects"
)

// subjectsWith yields the subjects that begin with a prefix, which may name a context, or anyContext.
func (r *request) subjectsWith(prefix string, f subjects.Filter) (iter.Seq[*subjects.Subject], error) {
	prefix, anywhere := strings.CutPrefix(prefix, anyContext)
	if !anywhere {
		return r.caller.Subjects(subjects.NameIn(r.name.Context, prefix), f)
	}
	all, err := r.caller.SubjectsFrom(subjects.Name{}, f)
	return func(yield func(*subjects.Subject) bool) {
		all(func(s *subjects.Subject) bool { return !strings.HasPrefix(s.Name.Subject, prefix) || yield(s) })
	}, err
}

func listSubjects(r *request) (any, error) {
	if !r.hasSubjectPrefix && r.http.PathValue("context") == "" {
		r.subjectPrefix = anyContext
	}
	all, err := r.subjectsWith(r.subjectPrefix, r.listFilter())
	return pageOf(r.page, all, func(s *subjects.Subject) any { return s.Name.String() }), err
}

func listVersions(r *request) (any, error) {
	if _, err := r.caller.Version(r.name, subjects.Latest, r.filter()); err != nil {
		return nil, err
	}
	all, err := r.caller.Versions(r.name, 0, r.listFilter())
	if subjects.CodeOf(err) == subjects.SubjectNotFound { // It has no deleted version.
		err = nil
	}
	return pageOf(r.page, all, func(e schemas.Entry) any {
		if e.Deleted && r.deletedAsNegative {
			return -int(e.Number)
		}
		return e.Number
	}), err
}

func getVersion(r *request) (any, error) {
	e, err := r.caller.Version(r.name, r.version, subjects.OnlyLive)
	if err != nil && r.filter() == subjects.WithDeleted { // A deleted version is the latest only if there is no other.
		e, err = r.caller.Version(r.name, r.version, subjects.WithDeleted)
	}
	return r.formatted(e, err)
}

func listReferrers(r *request) (any, error) {
	ids, err := r.caller.Referrers(r.name, r.version, r.listFilter())
	return pageOf(r.page, slices.Values(ids), itself), err
}

func lookUp(r *request) (any, error) {
	p, err := r.proposal()
	if err != nil {
		return nil, err
	}
	return r.formatted(r.caller.Lookup(p, r.filter()))
}

func register(r *request) (any, error) {
	p, err := r.proposal()
	if err != nil {
		return nil, err
	}
	e, err := r.caller.Register(p)
	if r.force && subjects.CodeOf(err) == subjects.Incompatible {
		return nil, subjects.Errorf(subjects.Incompatible, "%v; galgo does not support the parameter force, so set the compatibility NONE to skip this check", err)
	}
	return r.formatted(e, err)
}

func deleteVersions(r *request) (any, error) {
	numbers, err := r.caller.Delete(r.name, r.version, r.permanent)
	if err == nil && r.version != 0 {
		return numbers[0], nil
	}
	return numbers, err
}

func checkCompatibility(r *request) (any, error) {
	p, err := r.proposal()
	if err != nil {
		return nil, err
	}
	conflicts, err := r.caller.Check(p, r.version)
	messages := []string{}
	switch code := subjects.CodeOf(err); {
	case code == subjects.SubjectNotFound && r.version == subjects.Latest: // Builds check a schema before its first registration too.
	case code == subjects.SubjectNotFound:
		return nil, subjects.Errorf(subjects.VersionNotFound, "version %d: %v", r.version, err)
	case code == subjects.InvalidSchema && r.verbose:
		messages = append(messages, err.Error())
	case err != nil:
		return nil, err
	}
	for _, c := range conflicts {
		messages = append(messages, c.String())
	}
	verdict := object{"is_compatible": len(messages) == 0}
	if r.verbose {
		verdict["messages"] = messages
	}
	return verdict, nil
}

func listContexts(r *request) (any, error) {
	all, err := r.caller.Contexts()
	all = slices.DeleteFunc(all, func(name string) bool { return !strings.HasPrefix(name, strings.TrimPrefix(r.contextPrefix, ".")) })
	return pageOf(r.page, slices.Values(all), func(name string) any { return "." + name }), err
}

// getRevision lets a mirror see with one request whether anything has changed.
func getRevision(r *request) (any, error) {
	err := r.caller.Refresh()
	return r.caller.Table().ChangedOp(), err
}

// getAdditions tells a mirror which subjects have new versions since a mark, if that is all that has changed.
func getAdditions(r *request) (any, error) {
	err := r.caller.Refresh()
	if err != nil {
		return nil, err
	}
	told := object{"mark": r.caller.Mark(), "is_partial": !r.caller.MayReadAll()}
	added, ok := r.caller.AddedSince(r.since)
	if !ok {
		return told, nil
	}
	names := []string{}
	for v := range added {
		_, refusal := r.caller.Version(v.Name, v.Number, subjects.WithDeleted)
		if refusal == nil {
			names = append(names, v.Name.String())
		}
	}
	told["subjects"] = slices.Compact(names)
	return told, nil
}

// deleteContext has nothing to do, because a context is listed only while it has subjects.
func deleteContext(r *request) (any, error) {
	if err := r.caller.Refresh(); err != nil {
		return nil, err
	}
	for range r.caller.Table().Subjects(r.name, subjects.WithDeleted) {
		return nil, subjects.Errorf(contextNotEmpty, "%s has subjects; delete them permanently first", r.name.Describe())
	}
	return nil, nil
}
