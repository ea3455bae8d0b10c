package policy

import (
	"iter"
	"slices"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/stored"
)

const (
	// ACLsMax limits the ACLs of a principal, because a change copies them all.
	ACLsMax = 1 << 14
	// ACLsPerChangeMax limits each list of a PrincipalChange.
	ACLsPerChangeMax = 1000

	// principalNameMaxV1 limits the name in version 1 of a PrincipalChange.
	principalNameMaxV1 = 50
	principalChangeV2  = 2

	ACLSizeMin       = 5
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
		n += ACLSizeMin - 1 + len(p.ACLs[i].Name) + min(1, len(p.ACLs[i].Host)) + len(p.ACLs[i].Host)
	}
	return n
}

func (p *Principal) isEmpty() bool { return p.Rates == Rates{} && len(p.Quotas)+len(p.ACLs) == 0 }

// View holds the principals that are not empty.
type View struct {
	byName         cow.Map[string, *Principal]
	reserved       cow.Map[string, int] // the number of ACLs, by their reservationKey
	acls, hostACLs int                  // the number of all ACLs, and of those for a host
	quotas         [len(QuotaNames)]int // the number of quotas of each kind
	index          aclIndex
}

// enforcedMark is the name of an empty principal, which is stored while ACLs are enforced.
const enforcedMark = ""

// ACLsEnforced reports whether ACLs allow no more than they do in Kafka. Otherwise they also allow what they did below Level5.
func (pt *View) ACLsEnforced() bool { return cow.Has(pt.byName, enforcedMark) }

func (pt *Table) Enforce(on bool) {
	if pt.Remove(enforcedMark); on {
		cow.Set(&pt.byName, enforcedMark, &noPrincipal)
	}
}

// HasHostACLs reports whether any decision depends on the address of a client.
func (pt *View) HasHostACLs() bool { return pt.hostACLs > 0 }

// CountACLs returns the number of ACLs of all principals.
func (pt *View) CountACLs() int { return pt.acls }

// Table is a View with the methods that change and store it. Only the state machine has one.
type Table struct{ View }

// New returns an empty table.
func New() Table {
	return Table{View{byName: cow.NewSized[string]((*Principal).size), reserved: cow.New[string, int](), index: newACLIndex()}}
}

// Clone copies the table in O(1); see cow.Clone.
func (pt *Table) Clone() Table {
	c := *pt
	c.index = pt.index.copied()
	c.byName, c.reserved = cow.Clone(pt.byName), cow.Clone(pt.reserved)
	return c
}

func (pt *Table) put(p *Principal) {
	if pt.Remove(p.Name); !p.isEmpty() {
		cow.Set(&pt.byName, p.Name, p)
		pt.count(p, 1)
	}
}

func (pt *Table) Remove(name string) {
	if old, ok := cow.Get(pt.byName, name); ok {
		cow.Delete(&pt.byName, name)
		pt.count(old, -1)
	}
}

func (pt *Table) count(p *Principal, sign int) {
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
	return string(stored.AppendBool([]byte{uint8(resource)}, prefixed)) + name
}

// IsReserved reports whether an ACL gives a group or a transactional id to some user, so that others may not take it first.
func (pt *View) IsReserved(resource ACLResource, name string) bool {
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
func (pt *View) Principal(name string) *Principal {
	if p, ok := cow.Get(pt.byName, name); ok {
		return p
	}
	return &noPrincipal
}

// Principals yields the principals by name.
func (pt *View) Principals() iter.Seq[*Principal] {
	return func(yield func(*Principal) bool) {
		cow.Each(pt.byName, func(name string, p *Principal) bool { return name == enforcedMark || yield(p) })
	}
}

// Apply changes nothing if the principal would exceed a limit.
func (pt *Table) Apply(c *PrincipalChange) galgo.Code {
	if on, is := c.Enforcement(); is {
		pt.Enforce(on)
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
		return galgo.CodeInvalidOptionValue
	}
	pt.put(&p)
	return galgo.CodeOK
}

// Rename adds the ACLs and quotas of a user to those of its new name, so that the next user of the old one inherits nothing.
func (pt *Table) Rename(from, to string) galgo.Code {
	old, ok := cow.Get(pt.byName, from)
	if !ok || from == to {
		return galgo.CodeOK
	}
	change := old.Change(to, old.ACLs)
	change.Quotas = old.Quotas
	code := pt.Apply(&change)
	if code == galgo.CodeOK {
		pt.Remove(from)
	}
	return code
}

// Change returns the change that gives a name the Rates of p, and adds ACLs.
func (p *Principal) Change(name string, acls []ACL) PrincipalChange {
	return PrincipalChange{Name: name, SetRate: [2]bool{p.Rates[Produce] > 0, p.Rates[Consume] > 0}, Rates: p.Rates, Add: acls}
}

// IsOlderThanRestore reports whether a principal exists, and was not created by the restore of a number.
func (pt *Table) IsOlderThanRestore(name string, number uint64) bool {
	p, exists := cow.Get(pt.byName, name)
	return exists && p.restore != number
}

// MarkRestored records that a restore has created a principal.
func (pt *Table) MarkRestored(name string, number uint64) {
	if p := *pt.Principal(name); !p.isEmpty() {
		p.restore = number
		pt.put(&p)
	}
}

// RemoveRestored removes what a restore has created.
func (pt *Table) RemoveRestored(number uint64) {
	for _, p := range slices.Collect(pt.Principals()) {
		if p.restore == number {
			pt.Remove(p.Name)
		}
	}
}

func (pt *View) MostACLs() (most int) {
	for p := range pt.Principals() {
		most = max(most, len(p.ACLs))
	}
	return most
}
