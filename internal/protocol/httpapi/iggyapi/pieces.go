package iggyapi

import (
	"net/http"
	"sync"

	"github.com/go-faster/jx"
)

// Buffer sizes for long responses. Each piece costs two system calls and wakes the client twice, so
// a few concurrent polls get large pieces, which take 25% less time.
const (
	pieceSize      = 128 << 10
	largePieceSize = 2 << 20
	largePiecesMax = 8
)

// responder is what pieces needs of an httpapi.Request.
type responder interface {
	Begin(status int, contentType string)
	Write([]byte) (int, error)
	Bytes(status int, contentType string, body []byte) error
}

// pieces buffers JSON and writes it piece by piece.
type pieces struct {
	to    responder
	size  int
	b     []byte
	begun bool
	err   error // nothing is written after it

	ahead  payloadsAhead
	shared sharedMembers
	quoter jx.Writer // a local one would be allocated for each use
}

var (
	smallPieces = sync.Pool{New: func() any { return &pieces{size: pieceSize} }}
	largePieces = sync.Pool{New: func() any { return &pieces{size: largePieceSize} }}
	largeInUse  = make(chan struct{}, largePiecesMax)
)

func respondInPieces(to responder, fill func(*pieces)) error {
	return respondFrom(&smallPieces, to, fill)
}

// respondInLargePieces falls back to small pieces while all large buffers are in use.
func respondInLargePieces(to responder, fill func(*pieces)) error {
	select {
	case largeInUse <- struct{}{}:
		defer func() { <-largeInUse }()
		return respondFrom(&largePieces, to, fill)
	default:
		return respondInPieces(to, fill)
	}
}

func respondFrom(pool *sync.Pool, to responder, fill func(*pieces)) error {
	w := pool.Get().(*pieces)
	defer func() {
		w.to, w.b, w.begun, w.err, w.ahead.left = nil, w.b[:0], false, nil, nil
		pool.Put(w)
	}()
	w.to = to
	fill(w)
	switch {
	case w.err != nil:
		return w.err
	case !w.begun:
		return to.Bytes(http.StatusOK, jsonType, w.b)
	}
	_, err := to.Write(w.b)
	return err
}

func (w *pieces) text(s string) { w.b = append(w.b, s...) }

// spill writes the buffer once it holds a full piece.
func (w *pieces) spill() {
	if len(w.b) >= w.size {
		w.flush()
	}
}

func (w *pieces) flush() {
	if !w.begun {
		w.to.Begin(http.StatusOK, jsonType)
		w.begun = true
	}
	if w.err == nil {
		_, w.err = w.to.Write(w.b)
	}
	w.b = w.b[:0]
}
