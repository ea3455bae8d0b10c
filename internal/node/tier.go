package node

import (
	"context"
	"fmt"

	"galgo/internal/api/adminapi"
	"galgo/internal/backup/archive"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
	"galgo/internal/tier"
	"galgo/internal/tier/cache"
)

// coldTier is this node's part in the cold tier, and the store that it shares with the backups.
type coldTier struct {
	store    objstore.Store // It retries by itself. It is nil without store.url.
	keys     *cipher.Ring
	requests *objstore.Counters
	catalog  *archive.Catalog // of the cache
	cache    *cache.Cache
	service  *tier.Service
	ready    chan struct{} // closed once service is set
}

// newColdTier prepares the reads, which other nodes may ask for at once. It makes no request, so that a node starts while
// the store is away.
func newColdTier(n *Node) (_ *coldTier, err error) {
	c, t := &n.cfg, &coldTier{requests: new(objstore.Counters), ready: make(chan struct{})}
	if t.keys, err = StoreKeys(c.Store); err != nil {
		return nil, err
	}
	if c.Store.URL != "" {
		store, err := n.extras.OpenStore(c.Store, c.Store.URL)
		if err != nil {
			return nil, fmt.Errorf("store.url: %w", err)
		}
		store = objstore.Counting(store, t.requests)
		t.store, t.catalog = objstore.Retrying(store, clock.System{}, randomUint64), archive.NewCatalog(store, t.keys)
	}
	t.cache = cache.New(cache.Options{
		Catalog: t.catalog, Clock: clock.System{}, Bytes: int64(c.ColdReadMemory()), Log: n.log, Unreadable: t.suspect,
		Produced: n.engine.Replicas().Background().Produced,
	})
	return t, nil
}

func (t *coldTier) use() broker.StoreUse {
	use := broker.StoreUse{Requests: t.countRequests()}
	if err := t.requests.Failure(); err != nil {
		use.Failure = err.Error()
	}
	select {
	case <-t.ready:
		use.Borrowed = t.service.Status().Borrowed
	default:
	}
	return use
}

func (t *coldTier) countRequests() adminapi.StoreRequests {
	c := t.requests
	r := adminapi.StoreRequests{Gets: c.Get.Requests.Load(), Puts: c.Put.Requests.Load(), Lists: c.List.Requests.Load(), Deletes: c.Delete.Requests.Load()}
	for _, counter := range c.All() {
		r.Failed += counter.Errors.Load()
	}
	return r
}

func (t *coldTier) suspect(u partition.Upload, _ error) {
	select {
	case <-t.ready:
		t.service.Suspect(u)
	default: // The next read reports it again.
	}
}

func (t *coldTier) skipLost(ctx context.Context, group, offset uint64) (first, last uint64, _ error) {
	select {
	case <-t.ready:
		return t.service.SkipLost(ctx, group, offset)
	case <-ctx.Done():
		return 0, 0, context.Cause(ctx)
	}
}

// makeService needs the backups.
func (t *coldTier) makeService(n *Node) {
	o := tier.Options{
		Rate: uint64(n.cfg.Store.Rate), Memory: n.cfg.JobMemory(), Spend: n.engine.Replicas().Background().Spend, Free: n.space.Free,
		ScrubInterval: n.cfg.Store.ColdScrubInterval, ReadOnly: n.cfg.Store.ReadOnly,
		View: n.engine.View, Replicas: n.engine.Tier(), Clock: clock.System{}, Random: randomUint64, Log: n.log,
	}
	if t.store != nil {
		o.Catalog, o.OwnSeries = archive.NewCatalog(t.store, t.keys), n.backups.scheduler.OwnSeries
	}
	if n.cluster != nil {
		o.Peers = n.cluster.services.Load().TierPeers()
	}
	t.service = tier.New(o)
	n.space.Advise(t.service.SpaceAdvice)
	close(t.ready)
}

// readSeries spares the first cold reader up to three round trips. After an error that reader tries again.
func (t *coldTier) readSeries(ctx context.Context, records metadata.Backups) {
	if t.catalog != nil && records.Created {
		_, _ = t.catalog.Series(ctx, archive.SeriesID(records.Series))
	}
}
