package mirror

import (
	"fmt"
	"slices"
	"strings"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
)

// uncopiedParts returns what a mirror from below schema.WholeCopies lacks, although nobody has said that it may. A node of 0.5.0 may
// run it, so it copies no more than that would.
func uncopiedParts(m *mirrors.Mirror, s *adminapi.MirrorSettings) []string {
	lacks := map[string]bool{adminapi.MirrorSchemas: m.IsGalgo && s.Registry == "", adminapi.MirrorDenials: !s.ACLs, adminapi.MirrorProtected: m.IsGalgo}
	return slices.DeleteFunc(slices.Clone(adminapi.MirrorParts), func(part string) bool {
		return s.Whole || m.Promoted || !lacks[part] || slices.Contains(s.Without, part)
	})
}

// refuseBeforeUpgrade is for a new mirror.
func refuseBeforeUpgrade(m *mirrors.Mirror, s *adminapi.MirrorSettings) error {
	parts := uncopiedParts(m, s)
	if len(parts) == 0 {
		return nil
	}
	return invalid("the copy would lack what gives its records their meaning or protection; run galgo cluster upgrade first, or give --without %s", strings.Join(parts, ","))
}

// uncheckedOmissions is for one that exists. They are essential only after the upgrade, whose steps wait for a healthy cluster.
// From then on protection follows by itself.
func uncheckedOmissions(level schema.Level, m *mirrors.Mirror, s *adminapi.MirrorSettings) (omissions []adminapi.MirrorOmission) {
	o := adminapi.MirrorOmission{Essential: level.Has(schema.WholeCopies)}
	o.Reason = fmt.Sprintf("the mirror is from before galgo cluster upgrade, and copies these only on request; after that upgrade, run galgo mirror update %s", m.Name)
	parts := uncopiedParts(m, s)
	if slices.Contains(parts, adminapi.MirrorSchemas) {
		o.Kind, o.Name = omittedSchema, "*"
		omissions = append(omissions, o)
	}
	if slices.Contains(parts, adminapi.MirrorDenials) {
		o.Kind, o.Name = omittedACL, "denials"
		omissions = append(omissions, o)
	}
	return omissions
}
