package schemasync

import (
	"cmp"
	"slices"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata/subjects"
	"galgo/internal/mirror/schemacopy"
)

// finished is a copy of all that the source had at a reading, apart from its omissions.
type finished struct {
	*reading
	here subjects.Mark // of the cluster's registry
	// Records must wait for the blocking omissions.
	blocking, others []adminapi.MirrorOmission
	awaitsWithdrawal bool // it was not made by Follow, and has left versions for that
}

// advanceTo returns false if the cluster's registry has changed so that all must be compared again. New versions do not matter,
// such as those that other nodes copy, but any change may have made room for a schema that was kept out.
func (f *finished) advanceTo(now *subjects.View) bool {
	if now.ChangedOp() == f.here.Op {
		return true
	}
	if len(f.blocking) > 0 || !now.HasOnlyGrownSince(f.here) {
		return false
	}
	f.here = now.Mark()
	return true
}

// isLeftImporting reports whether a copied subject is in the mode IMPORT, as after the crash of another node.
func (f *finished) isLeftImporting(now *subjects.View) bool {
	for c := range now.AllConfigured() {
		if c.Mode == subjects.Import && f.Source != nil && f.HasSubject(c.Name) {
			return true
		}
	}
	return false
}

// omissions may be called on nil.
func (f *finished) omissions() []adminapi.MirrorOmission {
	if f == nil {
		return nil
	}
	return slices.Concat(f.blocking, f.others)
}

func (f *finished) omitAll(reason string) {
	f.blocking = appendNew(f.blocking, adminapi.MirrorOmission{Kind: "schema", Name: "*", Reason: reason, Essential: true})
}

func (f *finished) omitLeftOut(plan *schemacopy.Plan) {
	if f.IsPartial {
		f.omitAll("the login may not read every subject, and a record may need any; at the source, run galgo acl add USER read --subject '*', or give --without schemas")
	}
	for _, note := range plan.Conflicts {
		switch {
		case note.Undecodable:
			f.omit(note, "; delete what is in its way here with galgo schema delete, and again with --permanent, or give --without schemas if the copied records need none")
		case note.HasStandIn:
			f.omit(note, "; its records are decoded all the same. If its producers cannot register it, delete the subject here, but not permanently")
		default:
			f.omit(note, "")
		}
	}
	for _, note := range f.Unsupported {
		f.omit(note, ", which galgo does not support; the rest is copied")
	}
}

func (f *finished) omit(note schemacopy.Note, suffix string) {
	o := adminapi.MirrorOmission{
		Kind: "schema", Name: cmp.Or(note.Subject, ":.:"), Misread: note.Undecodable, Essential: note.Undecodable || note.HasStandIn,
	}
	o.Reason = note.Text + suffix
	if note.Undecodable {
		f.blocking = appendNew(f.blocking, o)
	} else {
		f.others = appendNew(f.others, o)
	}
}

// omissionsMax is as many as a status shows.
const omissionsMax = 1000

// appendNew drops those beyond omissionsMax, unless they are essential.
func appendNew(list []adminapi.MirrorOmission, o adminapi.MirrorOmission) []adminapi.MirrorOmission {
	if len(list) >= omissionsMax && !o.Essential || slices.Contains(list[:min(len(list), omissionsMax)], o) {
		return list
	}
	return append(list, o)
}
