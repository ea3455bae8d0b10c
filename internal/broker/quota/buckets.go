package quota

import (
	"strings"
	"time"

	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/sys/clock"
)

const (
	// clientIDsMax limits the buckets that a user gets for client ids which no quota names. Its further ids share one.
	clientIDsMax = 4096
	// limitClientIDs is the name of that limit.
	limitClientIDs = "quota_client_ids"
	// ClientIDMax is how many bytes of a client id count. It is one more than a quota can name.
	ClientIDMax = metadata.NameMax + 1

	sweepInterval = 10 * time.Second
	// forgetAfter is how long a debt or a total is kept after its last use.
	forgetAfter = time.Hour
)

// key identifies the clients that share a bucket.
type key struct {
	user     schema.Actor // zero with anyUser
	anyUser  bool
	overflow bool // for the client ids beyond clientIDsMax
	clientID string
	kind     policy.QuotaKind
}

func keyOf(who Client, q *policy.AppliedQuota) key {
	k := key{anyUser: q.Principal == policy.AnyUser, kind: q.Kind}
	if !k.anyUser {
		k.user = who.Actor
	}
	if q.Scope != policy.AllClients {
		k.clientID = who.ID[:min(len(who.ID), ClientIDMax)]
	}
	return k
}

// bucket is what the clients of one key have used.
type bucket struct {
	clock.Bucket
	chosenBy *schema.Actor // the user towards whose clientIDsMax it counts, or nil
}

// charge returns the seconds of debt without and with the amount.
func (b *bucket) charge(q *policy.Quota, amount float64, now time.Time) (before, after float64) {
	rule := rules[q.Kind]
	b.Rate = q.Value
	used := b.Add(amount, now)
	b.Used = min(b.Used, b.Rate*(rule.burst+rule.debtMax))
	return max(used/b.Rate-rule.burst, 0), max(b.Used/b.Rate-rule.burst, 0)
}

// buckets holds only those that were used recently, because a new one is as good as one that has filled up.
type buckets struct {
	byKey  map[key]*bucket
	chosen map[schema.Actor]int
}

// find returns the bucket of a client, or nil, and its key.
func (bs *buckets) find(who Client, q *policy.AppliedQuota) (*bucket, key) {
	k := keyOf(who, q)
	b := bs.byKey[k]
	if b == nil && q.Scope == policy.EachClientID && bs.chosen[who.Actor] >= clientIDsMax {
		k = key{user: who.Actor, overflow: true, kind: q.Kind}
		b = bs.byKey[k]
	}
	return b, k
}

func (bs *buckets) add(k key, by schema.Actor, scope policy.QuotaScope) *bucket {
	b := new(bucket)
	if scope == policy.EachClientID && !k.overflow {
		b.chosenBy = new(by)
		bs.chosen[by]++
	}
	k.clientID = strings.Clone(k.clientID) // It may be the start of a long string.
	bs.byKey[k] = b
	return b
}

func (bs *buckets) sweep(now time.Time) {
	clear(bs.chosen)
	for k, b := range bs.byKey {
		if b.UsedAt(now) == 0 || now.Sub(b.At) > forgetAfter {
			delete(bs.byKey, k)
		} else if b.chosenBy != nil {
			bs.chosen[*b.chosenBy]++
		}
	}
}
