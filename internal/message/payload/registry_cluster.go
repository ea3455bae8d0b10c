package payload

import (
	"context"
	"time"
)

// Any producer chooses the ids in its records, and binary numbers look like ids, so a reader remembers what it has not found.
const (
	missingFor = time.Second
	// newIDsMax is how far above the highest known id a reader still asks during that time.
	newIDsMax = 1000
	// foundMax limits the memory of one reader's schemas.
	foundMax = 64 << 20
)

// Found is the result of a lookup in the cluster's registry.
type Found struct {
	Schema  *Schema // nil if there is none
	Subject string  // that has it
	LastID  uint32  // without a schema: the highest id that the registry has given
}

// ClusterRegistry is the cluster's own registry as one reader sees it. Readers do not share it, because their rights differ.
type ClusterRegistry struct {
	// Lookup may be nil. Its errors are outages: a later read may decode the record.
	Lookup func(context.Context, Ref) (Found, error)

	found map[Ref]Found
	size  int

	// These hold until expiry.
	missing map[Ref]bool
	lastID  uint32
	failure error
	expiry  time.Time
}

// Forget drops the schemas, so that a waiting reader holds none, and its rights are checked again.
func (c *ClusterRegistry) Forget() { c.found, c.size = nil, 0 }

func (c *ClusterRegistry) find(ctx context.Context, ref Ref) (Found, error) {
	if found, ok := c.found[ref]; ok || c.Lookup == nil {
		return found, nil
	}
	if time.Now().After(c.expiry) {
		c.missing, c.failure = nil, nil
	} else if c.failure != nil || c.missing[ref] || ref.ID > c.lastID+newIDsMax {
		return Found{}, c.failure
	}
	beforeWait(ctx)
	found, err := c.Lookup(ctx, ref)
	switch {
	case err != nil:
		c.failure, c.expiry = outageError{error: err}, time.Now().Add(missingFor)
	case found.Schema == nil:
		if c.missing == nil {
			c.missing, c.expiry = map[Ref]bool{}, time.Now().Add(missingFor)
		}
		c.missing[ref], c.lastID = true, found.LastID
	default:
		if c.found == nil || c.size > foundMax {
			c.found, c.size = map[Ref]Found{}, 0
		}
		c.found[ref], c.size = found, c.size+found.Schema.Size()
	}
	return found, c.failure
}
