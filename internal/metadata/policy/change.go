package policy

import (
	"slices"
	"strings"
	"unicode/utf8"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// PrincipalChange is the body of schema.OperationAlterPrincipal. Repeating it does no harm.
//
//	size  field
//	   1  version  1, or 2 if the change needs level 5
//	 1+n  name     as in the snapshot; empty in a change of the enforcement
//	  18  rates    for producing and for consuming: 1 if the rate is set, and the rate as u64
//	 8+n  quotas   only if there are any: as in the snapshot, but at most 1000, in any order; the value 0 removes one
//	 4+n  remove   count, at most 1000; each as in the snapshot
//	 4+n  add      the same
//	   1  enforce  only with an empty name, and then the rest is empty: 0 or 1
type PrincipalChange struct {
	Name        string
	SetRate     [2]bool
	Rates       Rates
	Quotas      []Quota // see SetQuota
	Remove, Add []ACL

	enforce bool
}

// EnforceACLs returns the change that turns the enforcement of ACLs on or off.
func EnforceACLs(on bool) PrincipalChange { return PrincipalChange{Name: enforcedMark, enforce: on} }

// Enforcement reports whether the change is from EnforceACLs, and its argument.
func (c PrincipalChange) Enforcement() (on, is bool) { return c.enforce, c.Name == enforcedMark }

// CheckEnforcement returns a *galgo.Error if the change would end the enforcement at a level that always has it.
func (c PrincipalChange) CheckEnforcement(level schema.Level) error {
	on, is := c.Enforcement()
	if is && !on && level.Has(schema.UniformRules) {
		return galgo.Errorf(galgo.CodeFeatureUnavailable, "the enforcement of ACLs cannot be switched off in this cluster; "+
			"give a user what it lacks with galgo acl add or galgo user grant, and see galgo acl check for the reason of a refusal")
	}
	return nil
}

// Level returns the lowest feature level that has the change.
func (c PrincipalChange) Level() schema.Level {
	if c.Name == enforcedMark || len(c.Name) > principalNameMaxV1 || strings.HasPrefix(c.Name, notAUser) || len(c.Quotas) > 0 ||
		slices.ContainsFunc(c.Add, ACL.needsLevel5) || slices.ContainsFunc(c.Remove, ACL.needsLevel5) {
		return schema.EnforcedACLs.Level
	}
	return schema.ACLs.Level
}

func (c PrincipalChange) version() uint8 {
	if c.Level() >= schema.Level5 {
		return principalChangeV2
	}
	return stored.BodyVersion
}

func (c PrincipalChange) Append(b []byte) []byte {
	b = stored.AppendName(append(b, c.version()), c.Name)
	for d, rate := range c.Rates {
		b = le.AppendUint64(stored.AppendBool(b, c.SetRate[d]), rate)
	}
	if b = stored.AppendList(stored.AppendList(appendQuotas(b, c.Quotas), c.Remove, appendACL), c.Add, appendACL); c.Name == enforcedMark {
		b = stored.AppendBool(b, c.enforce)
	}
	return b
}

func DecodePrincipalChange(body []byte) (PrincipalChange, error) {
	r := stored.NewReader("alter principal body", body)
	c := ReadPrincipalChange(r)
	return c, r.End()
}

func ReadPrincipalChange(r *stored.Reader) PrincipalChange {
	version := r.Uint8()
	c := PrincipalChange{Name: readPrincipalName(r)}
	for d := range c.Rates {
		c.SetRate[d], c.Rates[d] = r.Bool(), r.Uint64()
	}
	c.Quotas = readQuotas(r, QuotasPerChangeMax)
	c.Remove, c.Add = readACLs(r, ACLsPerChangeMax), readACLs(r, ACLsPerChangeMax)
	if c.Name == enforcedMark {
		if c.enforce = r.Bool(); len(c.Add)+len(c.Remove) > 0 || c.ChangesQuotas() {
			r.Fail(stored.ErrCorrupt, "a change of ACLs or quotas has no name")
		}
	}
	if version != c.version() {
		r.Fail(stored.ErrVersion, "the change of a principal has version %d, want %d", version, c.version())
	}
	return c
}

func readPrincipalName(r *stored.Reader) string {
	name := string(r.Bytes(uint64(r.Uint8())))
	if !utf8.ValidString(strings.TrimPrefix(name, notAUser)) {
		r.Fail(stored.ErrCorrupt, "the principal %q is not UTF-8", name)
	}
	return name
}
