package groups

import (
	"log/slog"
	"sync"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// claimsPerUserMax limits the claims that a user has in flight. A consumer's next write repeats one that was left out.
const claimsPerUserMax = 256

// claims records the owners of single consumers. No write of an offset waits for that, because partitions go on while the
// metadata has no quorum. It is safe for concurrent use.
type claims struct {
	backend backend.Backend

	mu       sync.Mutex
	inFlight map[claimKey]uint32 // the user
	counts   map[uint32]int      // by user
}

type claimKey struct{ stream, topic, consumer uint32 }

func newClaims(b backend.Backend) *claims {
	return &claims{backend: b, inFlight: map[claimKey]uint32{}, counts: map[uint32]int{}}
}

func (cs *claims) isOfOther(key claimKey, user uint32) bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	first, ok := cs.inFlight[key]
	return ok && first != user
}

func (cs *claims) begin(key claimKey, user uint32) bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if _, ok := cs.inFlight[key]; ok || cs.counts[user] >= claimsPerUserMax {
		return false
	}
	cs.inFlight[key] = user
	cs.counts[user]++
	return true
}

func (cs *claims) end(key claimKey) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.counts[cs.inFlight[key]]--
	delete(cs.inFlight, key)
}

func (cs *claims) propose(c metadata.ConsumerClaim, done func()) {
	cs.backend.Metadata(metadata.Request{Operation: schema.OperationClaimConsumer, Body: c.Encode()}, func(metadata.Response) { done() })
}

// release frees a single consumer after the deletion of an offset. If it has just had one, its claim may still be on the way.
func (cs *claims) release(who schema.Actor, group uint64, r partition.DeleteOffset, hadOffset bool) {
	c := metadata.ConsumerClaim{Partition: group, Key: r.Key, User: who, Release: true}
	view := cs.backend.View()
	if t, _ := c.Due(view); t != nil && r.Kind == galgo.ConsumerSingle && (hadOffset || c.HasOwner(view, t)) {
		cs.propose(c, func() {})
	}
}

// storeAs stores an offset, and makes the user the owner of a single consumer that has none.
func (c *Consumer) storeAs(who schema.Actor, r partition.WriteHeader, store partition.StoreOffset, done func(partition.OffsetReply)) {
	claim := metadata.ConsumerClaim{Partition: r.Group, Key: store.Key, User: who}
	key, isNew, code := c.checkClaim(store.Kind, claim)
	if code != galgo.CodeOK {
		done(partition.OffsetReply{Code: code})
		return
	}
	c.offsets.write(r, store, func(reply partition.OffsetReply) {
		switch {
		case reply.Code == galgo.CodeTooManyConsumerOffsets:
			c.reportOffsetLimit(claim.Partition, who.User)
		case reply.Code == galgo.CodeOK && isNew && c.claims.begin(key, who.User):
			c.claims.propose(claim, func() { c.claims.end(key) })
		}
		done(reply)
	})
}

// checkClaim refuses only users who do not manage the topic, and only while ACLs are enforced.
func (c *Consumer) checkClaim(kind galgo.ConsumerKind, claim metadata.ConsumerClaim) (key claimKey, isNew bool, _ galgo.Code) {
	if kind != galgo.ConsumerSingle {
		return key, false, galgo.CodeOK
	}
	view := c.cfg.Backend.View()
	t, atLimit := claim.Due(view)
	if t == nil {
		return key, false, galgo.CodeOK
	}
	key = claimKey{t.Stream, t.ID, claim.Key}
	switch {
	case atLimit: // The offset is stored without an owner, because the consumer may be one that is already running.
		c.cfg.Limits.Refused(metadata.LimitConsumersPerUser, slog.Any("user", claim.User.User))
	case !view.ACLsEnforced() || view.AllowsForwarded(claim.User, metadata.RuleManageTopic, t.Stream, t.ID):
	case c.claims.isOfOther(key, claim.User.User):
		return key, false, galgo.CodeTransientNotAccepted
	}
	return key, !atLimit, galgo.CodeOK
}
