package metadata

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"
	"unicode/utf8"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
)

const (
	// ACLsMax limits the ACLs of a principal, because a change copies them all.
	ACLsMax = 1 << 14
	// ACLsPerChangeMax limits each list of a PrincipalChange.
	ACLsPerChangeMax = 1000

	// principalNameMaxV1 limits the name in version 1 of a PrincipalChange.
	principalNameMaxV1 = 50
	principalChangeV2  = 2

	aclSizeMin       = 5
	principalSizeMin = 2 + 3*8 + 4
)

// Principal is what Kafka's admin requests have stored for a user name, or for all users under the name Wildcard. The
// user need not exist yet.
type Principal struct {
	Name   string
	Rates  Rates
	Quotas []Quota // those that are not Rates, sorted by compareQuotas
	ACLs   []ACL   // sorted by CompareACLs

	restore uint64 // the number of the restore that has created it, or 0
}

func (p *Principal) size() int {
	n := principalSizeMin - 1 + len(p.Name) + quotasSize(p.Quotas)
	for i := range p.ACLs {
		n += aclSizeMin - 1 + len(p.ACLs[i].Name) + min(1, len(p.ACLs[i].Host)) + len(p.ACLs[i].Host)
	}
	return n
}

func (p *Principal) isEmpty() bool { return p.Rates == Rates{} && len(p.Quotas)+len(p.ACLs) == 0 }

// principalTable holds the principals that are not empty.
type principalTable struct {
	byName         cow.Map[string, *Principal]
	reserved       cow.Map[string, int] // the number of ACLs, by their reservationKey
	acls, hostACLs int                  // the number of all ACLs, and of those for a host
	quotas         [len(QuotaNames)]int // the number of quotas of each kind
	index          aclIndex

	// origin is that of the op which is being applied, or of the requests for which a view is. It is not stored.
	origin RequestOrigin
}

// enforcedMark is the name of an empty principal, which is stored while ACLs are enforced.
const enforcedMark = ""

// ACLsEnforced reports whether ACLs allow no more than they do in Kafka. Otherwise they also allow what they did below Level5.
func (pt *principalTable) ACLsEnforced() bool { return cow.Has(pt.byName, enforcedMark) }

func (pt *principalTable) enforce(on bool) {
	if pt.remove(enforcedMark); on {
		cow.Set(&pt.byName, enforcedMark, &noPrincipal)
	}
}

// HasHostACLs reports whether any decision depends on the address of a client.
func (pt *principalTable) HasHostACLs() bool { return pt.hostACLs > 0 }

func newPrincipalTable() principalTable {
	return principalTable{byName: newTable[string, *Principal](), reserved: cow.New[string, int](), index: newACLIndex()}
}

func (pt *principalTable) copied() principalTable {
	c := *pt
	c.index = pt.index.copied()
	c.byName, c.reserved = cow.Clone(pt.byName), cow.Clone(pt.reserved)
	return c
}

func (pt *principalTable) put(p *Principal) {
	if pt.remove(p.Name); !p.isEmpty() {
		cow.Set(&pt.byName, p.Name, p)
		pt.count(p, 1)
	}
}

func (pt *principalTable) remove(name string) {
	if old, ok := cow.Get(pt.byName, name); ok {
		cow.Delete(&pt.byName, name)
		pt.count(old, -1)
	}
}

func (pt *principalTable) count(p *Principal, sign int) {
	for _, q := range p.AllQuotas() {
		pt.quotas[q.Kind] += sign
	}
	for _, a := range p.ACLs {
		if pt.acls += sign; a.Host != "" {
			pt.hostACLs += sign
		}
		pt.index.count(a, sign)
		if !a.reserves() {
			continue
		}
		key := reservationKey(a.Resource, a.Prefixed, a.Name)
		if n, _ := cow.Get(pt.reserved, key); n+sign > 0 {
			cow.Set(&pt.reserved, key, n+sign)
		} else {
			cow.Delete(&pt.reserved, key)
		}
	}
}

func reservationKey(resource ACLResource, prefixed bool, name string) string {
	return string(appendBool([]byte{uint8(resource)}, prefixed)) + name
}

// isReserved reports whether an ACL gives a group or a transactional id to some user, so that others may not take it first.
func (pt *principalTable) isReserved(resource ACLResource, name string) bool {
	if cow.Len(pt.reserved) == 0 {
		return false
	}
	key := reservationKey(resource, true, name)
	for cut := range len(name) {
		if cow.Has(pt.reserved, key[:len(key)-cut]) {
			return true
		}
	}
	return cow.Has(pt.reserved, reservationKey(resource, false, name))
}

var noPrincipal Principal

// Principal returns an empty principal if nothing is stored under the name.
func (pt *principalTable) Principal(name string) *Principal {
	if p, ok := cow.Get(pt.byName, name); ok {
		return p
	}
	return &noPrincipal
}

// Principals yields the principals by name.
func (pt *principalTable) Principals() iter.Seq[*Principal] {
	return func(yield func(*Principal) bool) {
		cow.Each(pt.byName, func(name string, p *Principal) bool { return name == enforcedMark || yield(p) })
	}
}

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

// Level returns the lowest feature level that has the change.
func (c PrincipalChange) Level() schema.Level {
	if c.Name == enforcedMark || len(c.Name) > principalNameMaxV1 || strings.HasPrefix(c.Name, notAUser) || len(c.Quotas) > 0 ||
		slices.ContainsFunc(c.Add, ACL.needsLevel5) || slices.ContainsFunc(c.Remove, ACL.needsLevel5) {
		return schema.Level5
	}
	return schema.Level3
}

// CheckLevel returns a *galgo.Error if a cluster at a level cannot store the change.
func (c PrincipalChange) CheckLevel(level schema.Level) error {
	switch {
	case level >= c.Level():
		return nil
	case c.Level() == schema.Level3:
		return needsLevel3("a change of ACLs or quotas")
	}
	what := fmt.Sprintf("the principal %q", PrincipalOf(c.Name))
	if acls := slices.Concat(c.Add, c.Remove); c.Name == enforcedMark {
		what = "the enforcement of ACLs"
	} else if len(c.Quotas) > 0 {
		what = fmt.Sprint("the quota ", c.Quotas[0])
	} else if i := slices.IndexFunc(acls, ACL.needsLevel5); i >= 0 {
		what = fmt.Sprint("the ACL ", acls[i])
	}
	return galgo.Errorf(galgo.CodeFeatureUnavailable, "%s needs a cluster at level %d, and this one is at level %d; see galgo cluster upgrade", what, c.Level(), level)
}

func (c PrincipalChange) version() uint8 {
	if c.Level() >= schema.Level5 {
		return principalChangeV2
	}
	return internalVersion
}

func (c PrincipalChange) Append(b []byte) []byte {
	b = appendName(append(b, c.version()), c.Name)
	for d, rate := range c.Rates {
		b = le.AppendUint64(appendBool(b, c.SetRate[d]), rate)
	}
	if b = appendList(appendList(appendQuotas(b, c.Quotas), c.Remove, appendACL), c.Add, appendACL); c.Name == enforcedMark {
		b = appendBool(b, c.enforce)
	}
	return b
}

func decodePrincipalChange(body []byte) (PrincipalChange, error) {
	r := reader{part: "alter principal body", b: body}
	c := readPrincipalChange(&r)
	return c, r.end()
}

func readPrincipalChange(r *reader) PrincipalChange {
	version := r.u8()
	c := PrincipalChange{Name: readPrincipalName(r)}
	for d := range c.Rates {
		c.SetRate[d], c.Rates[d] = r.bool(), r.u64()
	}
	c.Quotas = readQuotas(r, QuotasPerChangeMax)
	c.Remove, c.Add = readACLs(r, ACLsPerChangeMax), readACLs(r, ACLsPerChangeMax)
	if c.Name == enforcedMark {
		if c.enforce = r.bool(); len(c.Add)+len(c.Remove) > 0 || c.changesQuotas() {
			r.fail(ErrCorrupt, "a change of ACLs or quotas has no name")
		}
	}
	if version != c.version() {
		r.fail(ErrVersion, "the change of a principal has version %d, want %d", version, c.version())
	}
	return c
}

func readPrincipalName(r *reader) string {
	name := string(r.bytes(uint64(r.u8())))
	if !utf8.ValidString(strings.TrimPrefix(name, notAUser)) {
		r.fail(ErrCorrupt, "the principal %q is not UTF-8", name)
	}
	return name
}

func (m *Machine) alterPrincipal(c call, change PrincipalChange) result {
	rule := RuleManageQuotas
	if len(change.Add)+len(change.Remove) > 0 || change.Name == enforcedMark {
		rule = RuleManageUsers
	}
	a := authorizerOf(&m.s)
	if !a.allows(c.user, rule, 0, 0) || change.changesQuotas() && !a.allows(c.user, RuleManageQuotas, 0, 0) {
		return rejected(galgo.CodeUnauthorized)
	}
	if change.Level() > max(m.s.level, schema.Level3) {
		return rejected(galgo.CodeFeatureUnavailable)
	}
	var before *state
	if m.s.level >= schema.Level5 && slices.ContainsFunc(change.Remove, ACL.allowsUseOfName) {
		before = new(m.s.copied())
	}
	code := m.s.principals.apply(&change)
	if before != nil {
		releaseNames(&m.s, before, losesName(before, &m.s))
	}
	if code == galgo.CodeOK && rule == RuleManageUsers {
		endLostMemberships(&m.s, cmp.Or(change.Name, Wildcard))
	}
	return result{code: code}
}

func (pt *principalTable) apply(c *PrincipalChange) galgo.Code {
	if on, is := c.Enforcement(); is {
		pt.enforce(on)
		return galgo.CodeOK
	}
	p := *pt.Principal(c.Name)
	p.Name = c.Name
	for d, set := range c.SetRate {
		if set {
			p.Rates[d] = c.Rates[d]
		}
	}
	if p.Quotas = changedQuotas(p.Quotas, c.Quotas); len(p.Quotas) > QuotasMax {
		return CodeTooManyQuotas
	}
	removed := slices.SortedFunc(slices.Values(c.Remove), CompareACLs)
	p.ACLs = append(slices.DeleteFunc(slices.Clone(p.ACLs), func(a ACL) bool {
		_, found := slices.BinarySearchFunc(removed, a, CompareACLs)
		return found
	}), c.Add...)
	slices.SortFunc(p.ACLs, CompareACLs)
	if p.ACLs = slices.Compact(p.ACLs); len(p.ACLs) > ACLsMax {
		return fullCode(schema.OperationAlterPrincipal)
	}
	pt.put(&p)
	return galgo.CodeOK
}

// rename adds the ACLs and quotas of a user to those of its new name, so that the next user of the old one inherits nothing.
func (pt *principalTable) rename(from, to string) galgo.Code {
	old, ok := cow.Get(pt.byName, from)
	if !ok || from == to {
		return galgo.CodeOK
	}
	change := old.Change(to, old.ACLs)
	change.Quotas = old.Quotas
	code := pt.apply(&change)
	if code == galgo.CodeOK {
		pt.remove(from)
	}
	return code
}

// Change returns the change that gives a name the Rates of p, and adds ACLs.
func (p *Principal) Change(name string, acls []ACL) PrincipalChange {
	return PrincipalChange{Name: name, SetRate: [2]bool{p.Rates[Produce] > 0, p.Rates[Consume] > 0}, Rates: p.Rates, Add: acls}
}

// removeRestored removes what a restore has created.
func (pt *principalTable) removeRestored(number uint64) {
	for _, p := range slices.Collect(pt.Principals()) {
		if p.restore == number {
			pt.remove(p.Name)
		}
	}
}

func (pt *principalTable) mostACLs() (most int) {
	for p := range pt.Principals() {
		most = max(most, len(p.ACLs))
	}
	return most
}

// principalsSize is the number of bytes that the section of appendPrincipals adds to a snapshot.
func principalsSize(s *state) int {
	if cow.Len(s.principals.byName) == 0 {
		return 0
	}
	if s.level >= schema.Level5 { // The section of the members has paid for the count of sections.
		return listSectionSize(s.principals.byName.Bytes)
	}
	return 1 + 1 + 4 + s.principals.byName.Bytes
}

// appendPrincipals appends
//
//	size  field
//	   4  principals   count; each, ascending by name:
//	 1+n    name       of a user, or *, or the byte 255 and a principal of another type, or that byte alone for client ids of any user; empty, like the rest, if ACLs are enforced
//	  16    rates      bytes a second for producing and for consuming, u64 each; 0: none
//	   8    quotas     from level 5, only if there are any: 0xffffffff and the count; each, ascending:
//	   1      scope      0: all clients together; 1: each client id; 2: one client id
//	 1+n      client_id  empty unless the scope is 2
//	   1      kind       0: producing, 1: consuming, neither with scope 0; 2: request time; 3: mutations
//	   8      value      f64, above 0
//	   4    acls       count; each, ascending by resource, prefixed, name, operation, flags and host:
//	   1      resource   Kafka's number
//	   1      flags      1: prefixed; from level 5 also 2: deny, 4: has a host
//	 1+n      name
//	   1      operation  Kafka's number
//	 1+n      host       only with its flag
//	   8    restore    number of the restore that has created it, or 0
func appendPrincipals(s *state, b []byte) []byte {
	var all []*Principal
	cow.Each(s.principals.byName, func(_ string, p *Principal) bool { all = append(all, p); return true })
	return appendList(b, all, func(b []byte, p *Principal) []byte {
		return le.AppendUint64(appendList(appendQuotas(appendUint64s(appendName(b, p.Name), p.Rates[:]...), p.Quotas), p.ACLs, appendACL), p.restore)
	})
}

func appendACL(b []byte, a ACL) []byte {
	b = append(appendName(append(b, uint8(a.Resource), a.flags()), a.Name), uint8(a.Operation))
	if a.Host != "" {
		b = appendName(b, a.Host)
	}
	return b
}

func readACLs(r *reader, most uint64) []ACL {
	return readList(r, most, aclSizeMin, func() ACL {
		resource, flags := ACLResource(r.u8()), r.u8()
		a := ACL{Resource: resource, Prefixed: flags&aclPrefixed != 0, Deny: flags&aclDenies != 0, Name: r.name(1, NameMax), Operation: ACLOperation(r.u8())}
		if flags&aclHasHost != 0 {
			a.Host = r.name(1, NameMax)
		}
		if flags != a.flags() {
			r.fail(ErrCorrupt, "an ACL has the unknown flags %#x", flags)
		}
		if err := a.Check(); err != nil {
			r.fail(ErrCorrupt, "ACL: %v", err)
		}
		return a
	})
}

func decodePrincipals(s *state, r *reader) {
	before := ""
	for i := range r.count(StateMax, principalSizeMin-1) {
		p := &Principal{readPrincipalName(r), Rates{r.u64(), r.u64()}, readQuotas(r, QuotasMax), readACLs(r, ACLsMax), r.u64()}
		if i == 0 && p.Name == enforcedMark && p.isEmpty() && p.restore == 0 {
			s.principals.enforce(true)
			continue
		}
		if p.Name <= before || p.isEmpty() || !slices.IsSortedFunc(p.ACLs, CompareACLs) || len(slices.Compact(p.ACLs)) < len(p.ACLs) {
			r.fail(ErrCorrupt, "the principal %q is empty, or it or its ACLs are out of order", p.Name)
			return
		}
		if r.err != nil || !slices.Equal(changedQuotas(nil, p.Quotas), p.Quotas) {
			r.fail(ErrCorrupt, "a quota of the principal %q is 0 or out of order", p.Name)
			return
		}
		s.principals.put(p)
		before = p.Name
	}
}
