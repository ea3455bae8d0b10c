package policy

import (
	"encoding/binary"
	"slices"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

var le = binary.LittleEndian

// Size is the number of bytes that the section of AppendSection adds to a snapshot.
func (pt *Table) Size(level schema.Level) int {
	if cow.Len(pt.byName) == 0 {
		return 0
	}
	if level >= schema.Level5 { // The section of the members has paid for the count of sections.
		return 1 + 4 + pt.byName.Bytes
	}
	return 1 + 1 + 4 + pt.byName.Bytes
}

// AppendSection appends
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
func (pt *Table) AppendSection(b []byte) []byte {
	var all []*Principal
	cow.Each(pt.byName, func(_ string, p *Principal) bool { all = append(all, p); return true })
	return stored.AppendList(b, all, func(b []byte, p *Principal) []byte {
		return le.AppendUint64(stored.AppendList(appendQuotas(stored.AppendUint64s(stored.AppendName(b, p.Name), p.Rates[:]...), p.Quotas), p.ACLs, appendACL), p.restore)
	})
}

func appendACL(b []byte, a ACL) []byte {
	b = append(stored.AppendName(append(b, uint8(a.Resource), a.flags()), a.Name), uint8(a.Operation))
	if a.Host != "" {
		b = stored.AppendName(b, a.Host)
	}
	return b
}

func readACLs(r *stored.Reader, most uint64) []ACL {
	return stored.ReadList(r, most, ACLSizeMin, func() ACL {
		resource, flags := ACLResource(r.Uint8()), r.Uint8()
		a := ACL{Resource: resource, Prefixed: flags&aclPrefixed != 0, Deny: flags&aclDenies != 0, Name: r.Name(1, galgo.NameMax), Operation: ACLOperation(r.Uint8())}
		if flags&aclHasHost != 0 {
			a.Host = r.Name(1, galgo.NameMax)
		}
		if flags != a.flags() {
			r.Fail(stored.ErrCorrupt, "an ACL has the unknown flags %#x", flags)
		}
		if err := a.Check(); err != nil {
			r.Fail(stored.ErrCorrupt, "ACL: %v", err)
		}
		return a
	})
}

// DecodeSection fills an empty table with at most principalsMax entries.
func (pt *Table) DecodeSection(r *stored.Reader, principalsMax uint64) {
	before := ""
	for i := range r.Count(principalsMax, principalSizeMin-1) {
		p := &Principal{readPrincipalName(r), Rates{r.Uint64(), r.Uint64()}, readQuotas(r, QuotasMax), readACLs(r, ACLsMax), r.Uint64()}
		if i == 0 && p.Name == enforcedMark && p.isEmpty() && p.restore == 0 {
			pt.Enforce(true)
			continue
		}
		if p.Name <= before || p.isEmpty() || !slices.IsSortedFunc(p.ACLs, CompareACLs) || len(slices.Compact(p.ACLs)) < len(p.ACLs) {
			r.Fail(stored.ErrCorrupt, "the principal %q is empty, or it or its ACLs are out of order", p.Name)
			return
		}
		if r.Err() != nil || !slices.Equal(changedQuotas(nil, p.Quotas), p.Quotas) {
			r.Fail(stored.ErrCorrupt, "a quota of the principal %q is 0 or out of order", p.Name)
			return
		}
		pt.put(p)
		before = p.Name
	}
}
