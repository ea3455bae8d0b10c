package archive

import (
	"context"
	"fmt"

	"galgo/internal/message/batch"
)

// BlockSize is the size in bytes up to which batches share a block.
const BlockSize = 1 << 20

// PackWriter builds a pack in memory.
type PackWriter struct {
	object Object
	codec  blockCodec
	bytes  []byte
}

// NewPack starts a pack in buffer, whose content it discards.
func (s *Series) NewPack(o Object, buffer []byte) *PackWriter {
	return &PackWriter{o, s.blocks(Packs, o), buffer[:0]}
}

// Append adds a block of valid batches. It extends e if e ends where the block starts, and else reports that the
// returned extent is a new one. e may be nil. The size of the pack in the extent is set by the caller, once it is known.
func (w *PackWriter) Append(e *Extent, batches []byte) (_ Extent, isNew bool) {
	position := uint64(len(w.bytes))
	isNew = e == nil || e.Pack.Object != w.object || e.Position+e.Length != position
	if isNew {
		e = &Extent{Pack: Pack{Object: w.object}, Position: position, First: batch.Batch(batches).BaseOffset()}
	}
	grown := *e
	for b := range batch.All(batches) {
		grown.add(b)
	}
	w.bytes = w.codec.append(w.bytes, batches)
	grown.Length = uint64(len(w.bytes)) - grown.Position
	return grown, isNew
}

// Pack returns the name and the current size of the pack.
func (w *PackWriter) Pack() Pack { return Pack{w.object, uint64(len(w.bytes))} }

// Buffer returns the memory of the pack, for NewPack.
func (w *PackWriter) Buffer() []byte { return w.bytes }

// WritePack stores a pack.
func (s *Series) WritePack(ctx context.Context, w *PackWriter) error {
	return s.put(ctx, w.codec.name, w.bytes)
}

// WriteIndex stores an index.
func (s *Series) WriteIndex(ctx context.Context, o Object, x *Index) error {
	codec, plain := s.blocks(Indexes, o), x.encode()
	if len(plain) > indexMax-BlockSize {
		return fmt.Errorf("%s would have %d bytes, and the limit of an index is %d", codec.name, len(plain), indexMax-BlockSize)
	}
	return s.put(ctx, codec.name, codec.append(nil, append([]byte{x.version()}, compressIndex(plain)...)))
}

// WriteManifest stores a manifest. From then on, readers take the backup for finished.
func (s *Series) WriteManifest(ctx context.Context, m *Manifest) error {
	return s.put(ctx, s.id.path(Manifests, Object{Number: m.ID.Number}), encodeDocument(m))
}

// WriteOwner records an attempt. The Random of o is its token.
func (s *Series) WriteOwner(ctx context.Context, o Object) error {
	return s.put(ctx, s.id.path(Owners, o), nil)
}

// WritePlace records the place of a data directory.
func (s *Series) WritePlace(ctx context.Context, o Object) error {
	return s.put(ctx, s.id.path(Places, o), nil)
}

// WritePin records that the backup with an index is pinned.
func (s *Series) WritePin(ctx context.Context, index Object) error {
	return s.put(ctx, s.id.path(Pins, index), nil)
}

// Delete removes an object.
func (s *Series) Delete(ctx context.Context, kind Kind, o Object) error {
	name := s.id.path(kind, o)
	return named(name, s.store.Delete(ctx, name))
}
