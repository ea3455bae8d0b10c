package archive

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"galgo/internal/storage/cipher"
	"galgo/internal/storage/objstore"
)

// ErrNoSeries means that a store lacks the marker of a series. It is not permanent, because the mount may return.
var ErrNoSeries = errors.New("the store does not have the series")

// Catalog opens the series of a store when they are first needed, because uploads may be in any of them. It is safe for
// concurrent use.
type Catalog struct {
	store objstore.Store
	keys  *cipher.Ring
	open  sync.Map // SeriesID to *Series
}

// NewCatalog makes no request. keys may be nil.
func NewCatalog(store objstore.Store, keys *cipher.Ring) *Catalog {
	return &Catalog{store: store, keys: keys}
}

// Series returns a series, with a request only until that has succeeded once.
func (c *Catalog) Series(ctx context.Context, id SeriesID) (*Series, error) {
	if s, ok := c.open.Load(id); ok {
		return s.(*Series), nil
	}
	s, err := Open(ctx, c.store, id, c.keys)
	if errors.Is(err, objstore.ErrNotFound) {
		return nil, fmt.Errorf("%v: %w %v; %s, and if it has moved, copy that directory into it", c.store, ErrNoSeries, id, MountAdvice)
	} else if err != nil {
		return nil, err
	}
	c.open.Store(id, s)
	return s, nil
}
