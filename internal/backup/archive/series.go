package archive

import (
	"context"
	"errors"
	"fmt"

	"galgo/internal/storage/cipher"
	"galgo/internal/storage/objstore"
)

const (
	markerName  = "STORE"
	keysDir     = "keys"
	dataKeySize = 32
)

// marker is the content of a series' STORE.
type marker struct {
	Series    string `json:"series"`
	Encrypted bool   `json:"encrypted"`
}

// Series gives access to the objects of one series. It is safe for concurrent use.
type Series struct {
	store  objstore.Store
	id     SeriesID
	key    *cipher.Ring // the data key; nil unless the series is encrypted
	secret []byte       // of key
	opened cipher.ID    // the key of the operator that has decrypted it

	encryptedSecret []byte // the object that opened has decrypted
	siblings        *Catalog
}

// Create starts a series, which is encrypted unless keys is nil. It must be called at most once for an id. random fills
// a buffer with secret random bytes.
func Create(ctx context.Context, store objstore.Store, id SeriesID, keys *cipher.Ring, random func([]byte)) error {
	s := &Series{store: store, id: id}
	if keys != nil {
		s.secret = make([]byte, dataKeySize)
		random(s.secret)
		if err := s.AddKey(ctx, keys); err != nil {
			return err
		}
	}
	return s.put(ctx, s.path(markerName), encodeDocument(marker{id.String(), keys != nil}))
}

// Open reads the marker and the data key of a series. keys may be nil, and is ignored if the series is not encrypted.
func Open(ctx context.Context, store objstore.Store, id SeriesID, keys *cipher.Ring) (*Series, error) {
	s := &Series{store: store, id: id, siblings: NewCatalog(store, keys)}
	var m marker
	if err := readDocument(ctx, store, s.path(markerName), &m); err != nil {
		return nil, err
	}
	switch {
	case m.Series != id.String():
		return nil, fmt.Errorf("%s: %w: it is the marker of series %.20q", s.path(markerName), ErrCorrupt, m.Series)
	case m.Encrypted && keys == nil:
		return nil, fmt.Errorf("%w is not set, but the backups of series %v are encrypted", ErrKey, id)
	case m.Encrypted:
		return s, s.openKey(ctx, keys)
	}
	return s, nil
}

// CheckMarker returns an error unless the store still has the series. A directory whose mount has gone does not.
func (s *Series) CheckMarker(ctx context.Context) error {
	return readDocument(ctx, s.store, s.path(markerName), new(marker))
}

// ConfirmAbsence calls read, and returns objstore.ErrNotFound only if the object is missing while the store has the marker.
func (s *Series) ConfirmAbsence(ctx context.Context, read func() error) error {
	return confirmAbsence(read, func() error {
		err := s.CheckMarker(ctx)
		if errors.Is(err, objstore.ErrNotFound) {
			return fmt.Errorf("the store no longer has series %v; %s", s.id, MountAdvice)
		}
		return err
	})
}

func (s *Series) openKey(ctx context.Context, keys *cipher.Ring) error {
	entries, err := s.store.List(ctx, s.path(keysDir))
	if err != nil {
		return err
	}
	var names []string
	var corrupt error
	for _, e := range entries {
		names = append(names, e.Name)
		name := s.path(keysDir + "/" + e.Name)
		err := rereading(func() error { return s.tryKey(ctx, name, keys) })
		if errors.Is(err, ErrCorrupt) {
			corrupt = err
		} else if err != nil {
			return named(name, err)
		}
	}
	switch {
	case s.key != nil:
		return nil
	case corrupt != nil:
		return corrupt
	}
	return fmt.Errorf("%w has the key %v, but series %v opens only with the keys %v; add one of them to the file", ErrKey, keys.Current(), s.id, names)
}

// tryKey decrypts a copy of the data key, unless it belongs to another key or the current key has been tried with success.
func (s *Series) tryKey(ctx context.Context, name string, keys *cipher.Ring) error {
	if s.opened == keys.Current() {
		return nil
	}
	b, err := s.store.Get(ctx, name, documentMax)
	if err != nil {
		return err
	}
	id, _ := cipher.IDOf(b)
	if name != s.keyPath(id) {
		return fmt.Errorf("%s: %w: it names another key", name, ErrCorrupt)
	}
	if !keys.Holds(id) {
		return nil
	}
	secret, err := keys.Decrypt(nil, b, []byte(name))
	if err != nil {
		return fmt.Errorf("%s: %w: it does not decrypt", name, ErrCorrupt)
	}
	key, err := cipher.NewKey(secret)
	if err != nil {
		return fmt.Errorf("%s: %w: %v", name, ErrCorrupt, err)
	}
	s.key, s.secret, s.opened, s.encryptedSecret = keys.Derive(key), secret, id, b
	return nil
}

// AddKey makes the current key of the operator open an encrypted series, if it does not yet. Older keys keep working.
func (s *Series) AddKey(ctx context.Context, keys *cipher.Ring) error {
	if s.secret == nil || s.opened == keys.Current() {
		return nil
	}
	name := s.keyPath(keys.Current())
	return s.put(ctx, name, keys.Encrypt(nil, s.secret, []byte(name)))
}

func (s *Series) keyPath(id cipher.ID) string { return s.path(keysDir + "/" + id.String()) }

func (s *Series) path(name string) string { return s.id.String() + "/" + name }

func (s *Series) put(ctx context.Context, name string, data []byte) error {
	return named(name, s.store.Put(ctx, name, data))
}

func (s *Series) blocks(kind Kind, o Object) blockCodec { return blockCodec{s.key, s.id.path(kind, o)} }

// ID returns the id of the series.
func (s *Series) ID() SeriesID { return s.id }

// Encrypted reports whether the packs and indexes are encrypted.
func (s *Series) Encrypted() bool { return s.key != nil }

// RequireEncrypted returns an error unless the series is encrypted. It is for those who have a key, and so expect that.
func (s *Series) RequireEncrypted() error {
	if s.Encrypted() {
		return nil
	}
	return fmt.Errorf("%w is set, but the backups of series %v are not encrypted, so anyone who can write to the store "+
		"could have made them; if you know that they were made without a key, add --allow-unencrypted", ErrKey, s.id)
}

// Listed is an object in a listing.
type Listed struct {
	Object
	Size uint64
}

// List returns the objects of a kind, ascending. It leaves out files that galgo has not named.
func (s *Series) List(ctx context.Context, kind Kind) ([]Listed, error) {
	return ListObjects(ctx, s.store, s.id, kind)
}

// ListObjects is Series.List without a key.
func ListObjects(ctx context.Context, store objstore.Store, id SeriesID, kind Kind) (objects []Listed, err error) {
	entries, err := store.List(ctx, id.String()+"/"+string(kind))
	for _, e := range entries {
		if o, ok := parseObject(kind, e.Name); ok && !e.Dir {
			objects = append(objects, Listed{o, uint64(e.Size)})
		}
	}
	return objects, err
}
