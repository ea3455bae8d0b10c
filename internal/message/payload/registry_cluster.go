package payload

import (
	"context"
	"errors"
	"fmt"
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
	// Expected says that the topic has a subject. A value that names a schema then needs it.
	Expected bool
}

// ClusterRegistry is the cluster's own registry as one reader sees it. Readers do not share it, because their rights differ.
type ClusterRegistry struct {
	// Lookup may be nil. Its errors are outages: a later read may decode the record.
	Lookup func(context.Context, Ref) (Found, error)
	// Denies reports whether the reader lacks the right to a subject, which need not exist. It may be nil. Its errors are outages.
	Denies func(ctx context.Context, subject string) (bool, error)

	found map[Ref]Found
	size  int

	// These hold until expiry.
	missing map[Ref]bool
	expects map[string]bool // by topic, for those with a missing value; see Found.Expected
	denied  map[string]bool // by subject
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
	_, knowsTopic := c.expects[ref.Topic]
	if time.Now().After(c.expiry) {
		c.missing, c.expects, c.denied, c.failure = nil, nil, nil, nil
	} else if c.failure != nil || c.missing[ref] || ref.ID > c.lastID+newIDsMax && (knowsTopic || ref.IsKey) {
		return Found{Expected: c.expects[ref.Topic]}, c.failure
	}
	beforeWait(ctx)
	found, err := c.Lookup(ctx, ref)
	switch {
	case err != nil:
		c.failure, c.expiry = outageError{error: err}, time.Now().Add(missingFor)
	case found.Schema == nil:
		if c.missing == nil {
			c.missing, c.expects, c.expiry = map[Ref]bool{}, map[string]bool{}, time.Now().Add(missingFor)
		}
		c.missing[ref], c.lastID = true, found.LastID
		if !ref.IsKey {
			c.expects[ref.Topic] = found.Expected
		}
	default:
		if c.found == nil || c.size > foundMax {
			c.found, c.size = map[Ref]Found{}, 0
		}
		c.found[ref], c.size = found, c.size+found.Schema.Size()
	}
	return found, c.failure
}

// findInOrigin follows a find that has missed. A denial is no outage here, or any producer could stop a reader with a header.
func (c *ClusterRegistry) findInOrigin(ctx context.Context, ref Ref) (Found, error) {
	found, err := c.find(ctx, ref)
	if err == nil || c.Denies == nil {
		return found, err
	}
	denied, _ := c.Denies(ctx, ref.Subject()) // After an error it is false, and the outage stands.
	if !denied {
		return found, err
	}
	if c.failure = nil; c.missing != nil {
		c.missing[ref] = true
	}
	return Found{}, nil
}

// ErrOriginDenied is in the error for the copy of a dead letter whose schema the reader may not look up.
var ErrOriginDenied = errors.New("the user may not read the schemas of the topic in which it was a dead letter")

// checkOrigins explains why find has missed an id that the cluster has given. Its error depends only on the record and on the
// reader's rights, so it tells nobody which topics or subjects exist.
func (c *ClusterRegistry) checkOrigins(ctx context.Context, ref Ref, origins []string) error {
	if c.Denies == nil || max(ref.ID, 1) > c.lastID {
		return nil
	}
	for _, ref.Topic = range origins {
		denied, known := c.denied[ref.Subject()]
		if !known {
			beforeWait(ctx)
			var err error
			denied, err = c.Denies(ctx, ref.Subject())
			if err != nil {
				c.failure, c.expiry = outageError{error: err}, time.Now().Add(missingFor)
				return c.failure
			}
			if c.denied == nil {
				c.denied = map[string]bool{}
			}
			c.denied[ref.Subject()] = denied
		}
		if denied {
			return fmt.Errorf("the value seems to have %v, but %w; that needs read_topic on the topic %q, or the ACL Read on the subject %q", ref, ErrOriginDenied, ref.Topic, ref.Subject())
		}
	}
	return nil
}
