package policy

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"unicode/utf8"

	"galgo"
	"galgo/internal/metadata/stored"
)

const (
	// QuotasMax limits Principal.Quotas, because a change copies them all.
	QuotasMax = 1 << 14
	// QuotasPerChangeMax limits PrincipalChange.Quotas.
	QuotasPerChangeMax = 1000
	// AnyUser is the name of the principal with the quotas that name only a client id. All users of an id share them, while
	// each user has those of Wildcard for itself.
	AnyUser = notAUser

	// CodeTooManyQuotas is the result of a change that would exceed QuotasMax.
	CodeTooManyQuotas = galgo.CodeInvalidSizeBytes

	quotaSizeMin = 3 + 8
)

// QuotaKind is what a quota limits.
type QuotaKind uint8

const (
	Produce     QuotaKind = iota // bytes a second
	Consume                      // bytes a second
	RequestTime                  // percent of one CPU
	Mutations                    // partitions that are created or deleted in a second
)

// QuotaNames has Kafka's name for each QuotaKind, which is also the name of the limit.
var QuotaNames = [...]string{"producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate"}

func (k QuotaKind) String() string { return QuotaNames[k] }

// Rates are the quotas Produce and Consume for AllClients, the only ones below Level5. 0 means none.
type Rates [2]uint64

// QuotaScope says which clients of a principal have a quota.
type QuotaScope uint8

const (
	AllClients   QuotaScope = iota // together
	EachClientID                   // for itself: Kafka's default client id
	OneClientID
)

// Quota is a limit that each node applies by itself.
type Quota struct {
	Scope    QuotaScope
	ClientID string // only with OneClientID
	Kind     QuotaKind
	Value    float64 // 0 in a change removes the quota
}

func (q Quota) String() string {
	text := q.Kind.String() + "=" + strconv.FormatFloat(q.Value, 'f', -1, 64)
	switch q.Scope {
	case EachClientID:
		return text + " for each client id"
	case OneClientID:
		return fmt.Sprintf("%s for client id %q", text, q.ClientID)
	}
	return text
}

// Check says why a quota cannot be part of a change.
func (q Quota) Check() error {
	switch {
	case q.Scope > OneClientID || q.Kind > Mutations:
		return fmt.Errorf("a quota has the unknown scope %d or kind %d", q.Scope, q.Kind)
	case (q.Scope == OneClientID) != (q.ClientID != "") || len(q.ClientID) > galgo.NameMax || !utf8.ValidString(q.ClientID):
		return fmt.Errorf("the client id is %.100q, want 1 to %d bytes of UTF-8", q.ClientID, galgo.NameMax)
	case math.IsNaN(q.Value) || math.IsInf(q.Value, 0) || q.Value < 0:
		return fmt.Errorf("%v is %v, want a finite number above 0", q.Kind, q.Value)
	case q.Kind <= Consume && (q.Value > math.MaxInt64 || q.Value != math.Trunc(q.Value)):
		return fmt.Errorf("%v is %v, want a whole number of bytes a second, from 1", q.Kind, q.Value)
	}
	return nil
}

// isRate reports whether the quota is stored in Rates.
func (q Quota) isRate() bool { return q.Scope == AllClients && q.Kind <= Consume }

// compareQuotas ignores the values.
func compareQuotas(a, b Quota) int {
	return cmp.Or(cmp.Compare(a.Scope, b.Scope), cmp.Compare(a.ClientID, b.ClientID), cmp.Compare(a.Kind, b.Kind))
}

// SetQuota adds a quota to the change, in the form that needs the lowest level.
func (c *PrincipalChange) SetQuota(q Quota) {
	if q.isRate() {
		c.SetRate[q.Kind], c.Rates[q.Kind] = true, uint64(q.Value)
	} else {
		c.Quotas = append(c.Quotas, q)
	}
}

func (c PrincipalChange) ChangesQuotas() bool { return c.SetRate != [2]bool{} || len(c.Quotas) > 0 }

// changedQuotas returns a sorted list. The last change of a quota counts.
func changedQuotas(stored, changes []Quota) []Quota {
	if len(changes) == 0 {
		return stored
	}
	all := slices.Concat(stored, changes)
	slices.SortStableFunc(all, compareQuotas)
	kept := all[:0]
	for i, q := range all {
		if q.Value > 0 && (i+1 == len(all) || compareQuotas(q, all[i+1]) != 0) {
			kept = append(kept, q)
		}
	}
	return kept
}

// AllQuotas returns the Rates and the Quotas, sorted by scope, client id and kind.
func (p *Principal) AllQuotas() (all []Quota) {
	for kind, rate := range p.Rates {
		if rate > 0 {
			all = append(all, Quota{Kind: QuotaKind(kind), Value: float64(rate)})
		}
	}
	return append(all, p.Quotas...)
}

func (p *Principal) valueOf(q Quota) float64 {
	if q.isRate() {
		return float64(p.Rates[q.Kind])
	}
	if i, found := slices.BinarySearchFunc(p.Quotas, q, compareQuotas); found {
		return p.Quotas[i].Value
	}
	return 0
}

// HasQuotas reports whether anybody has a quota of the kind.
func (pt *View) HasQuotas(kind QuotaKind) bool { return pt.quotas[kind] > 0 }

// AppliedQuota is the quota that binds a client. Its Value is 0 if there is none.
type AppliedQuota struct {
	Quota
	User      string // the name of the client's user
	Principal string // that has the quota: User, Wildcard or AnyUser
}

// QuotaOf returns the most specific quota of a user's client, in Kafka's order. No quota of client ids binds a client without one.
func (pt *View) QuotaOf(name, clientID string, kind QuotaKind) AppliedQuota {
	candidates := []Quota{{OneClientID, clientID, kind, 0}, {EachClientID, "", kind, 0}, {AllClients, "", kind, 0}}
	if clientID == "" {
		candidates = candidates[2:]
	}
	for _, principal := range [...]string{name, Wildcard, AnyUser} {
		p := pt.Principal(principal)
		for _, q := range candidates {
			if q.Value = p.valueOf(q); q.Value > 0 {
				return AppliedQuota{q, name, principal}
			}
		}
	}
	return AppliedQuota{}
}

func (pt *View) MostQuotas() (most int) {
	for p := range pt.Principals() {
		most = max(most, len(p.Quotas))
	}
	return most
}

// quotasMark stands where earlier releases expect the count of a list of ACLs, which is never that high.
const quotasMark = math.MaxUint32

func quotasSize(quotas []Quota) (n int) {
	for i := range quotas {
		n += quotaSizeMin + len(quotas[i].ClientID)
	}
	return n + min(len(quotas), 1)*(4+4)
}

// appendQuotas appends nothing for an empty list.
func appendQuotas(b []byte, quotas []Quota) []byte {
	if len(quotas) == 0 {
		return b
	}
	return stored.AppendList(le.AppendUint32(b, quotasMark), quotas, func(b []byte, q Quota) []byte {
		return le.AppendUint64(append(stored.AppendName(append(b, uint8(q.Scope)), q.ClientID), uint8(q.Kind)), math.Float64bits(q.Value))
	})
}

func readQuotas(r *stored.Reader, most uint64) []Quota {
	ahead := *r
	if ahead.Uint32() != quotasMark {
		return nil
	}
	*r = ahead
	quotas := stored.ReadList(r, most, quotaSizeMin, func() Quota {
		q := Quota{QuotaScope(r.Uint8()), r.Name(0, galgo.NameMax), QuotaKind(r.Uint8()), math.Float64frombits(r.Uint64())}
		if err := q.Check(); err != nil {
			r.Fail(stored.ErrCorrupt, "%v", err)
		} else if q.isRate() {
			r.Fail(stored.ErrCorrupt, "the quota %v belongs to the rates", q)
		}
		return q
	})
	if len(quotas) == 0 {
		r.Fail(stored.ErrCorrupt, "the list of quotas is empty")
	}
	return quotas
}
