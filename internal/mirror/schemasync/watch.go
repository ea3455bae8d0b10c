package schemasync

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"

	"galgo/internal/mirror/schemacopy"
)

const (
	// idsProbed is how many ids above the highest are asked for. A failed registration or a permanent deletion leaves one unused.
	idsProbed = 3
	// idsRechecked is how many ids below the highest are asked for, if a read has not met them. They may have been given meanwhile,
	// in a subject that it had passed.
	idsRechecked = 64
	// A sample repeats at least sampleMin of the requests about single subjects, and samplesPerTurn samples repeat them all.
	sampleMin      = 20
	samplesPerTurn = 60
)

// watch records the requests of one read of a registry, and repeats a few to see whether it has changed. Confluent's API has no
// counter of changes. New subjects and the next ids show at once, and anything else when its turn comes.
type watch struct {
	api schemacopy.API

	mu             sync.Mutex // for Get
	always, inTurn []request
	turn           int

	overtaken bool       // a schema may have been added during the read
	missed    []schemaID // by the read, although they are below its highest
}

type request struct {
	path  string
	query url.Values
	sum   [sha256.Size]byte // of the response or the error
}

func (w *watch) ask(ctx context.Context, path string, query url.Values) (_ request, body json.RawMessage, found bool, err error) {
	found, err = w.api.Get(ctx, path, query, &body)
	return request{path, maps.Clone(query), sha256.Sum256(fmt.Append(body, found, err))}, body, found, err
}

// Get implements schemacopy.API.
func (w *watch) Get(ctx context.Context, path string, query url.Values, into any) (bool, error) {
	r, body, found, err := w.ask(ctx, path, query)
	if found && json.Unmarshal(body, into) != nil { // Its error quotes the response, which could repeat the credentials.
		return false, fmt.Errorf("GET %s: the response is not that of a schema registry; check its URL", path)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if strings.Count(path, "/") == 1 {
		w.always = append(w.always, r)
	} else {
		w.inTurn = append(w.inTurn, r)
	}
	return found, err
}

// noteRevision precedes the read. The next id of galgo may be far above its last, where no probe would find it.
func (w *watch) noteRevision(ctx context.Context) (isGalgo bool) {
	r, _, found, _ := w.ask(ctx, "/galgo-revision", nil)
	if found {
		w.always = append(w.always, r)
	}
	return found
}

func (w *watch) exists(ctx context.Context, id schemaID) bool {
	_, _, found, _ := w.ask(ctx, id.path(), id.query()) // Some registries forbid an unknown id.
	return found
}

// complete follows the read, whose former reading may be zero.
func (w *watch) complete(ctx context.Context, read *schemacopy.Source, former *reading) {
	var before map[string]uint32
	if former.Source != nil {
		before = former.LastIDs()
	}
	if read.IsAddition {
		w.inherit(former.watch)
	}
	met := map[schemaID]bool{}
	for _, v := range read.Versions() {
		met[idOf(v)] = true
	}
	for name, last := range read.LastIDs() {
		for id := (schemaID{name, max(before[name], last-min(last, idsRechecked)) + 1}); id.number < last; id.number++ {
			if !met[id] && w.exists(ctx, id) {
				w.missed = append(w.missed, id)
			}
		}
	}
	// A higher id that a second read misses too is of a subject that the login may not see.
	w.overtaken = w.probe(ctx, read.LastIDs()) && !maps.Equal(read.LastIDs(), before) || len(w.missed) > 0
}

// inherit takes over the requests that the read of an addition has not made again.
func (w *watch) inherit(former *watch) {
	repeated := map[string]bool{}
	for _, r := range w.inTurn {
		repeated[r.path] = true
	}
	dueFirst := slices.Concat(former.inTurn[former.turn:], former.inTurn[:former.turn])
	w.inTurn = append(slices.DeleteFunc(dueFirst, func(r request) bool { return repeated[r.path] }), w.inTurn...)
}

// probe adds the requests for the ids that come next in each context, and reports whether one of them exists.
func (w *watch) probe(ctx context.Context, lastIDs map[string]uint32) (exists bool) {
	for name, last := range lastIDs {
		for i := range uint32(idsProbed) {
			id := schemaID{name, last + 1 + i}
			r, _, found, _ := w.ask(ctx, id.path(), id.query())
			w.always, exists = append(w.always, r), exists || found
		}
	}
	return exists
}

func (w *watch) hasNothingNew(ctx context.Context) bool {
	return !w.overtaken && w.areRepeated(ctx, w.always)
}

func (w *watch) isSampleUnchanged(ctx context.Context) bool {
	var sample []request
	for range min(len(w.inTurn), max(sampleMin, len(w.inTurn)/samplesPerTurn+1)) {
		sample, w.turn = append(sample, w.inTurn[w.turn]), (w.turn+1)%len(w.inTurn)
	}
	return w.areRepeated(ctx, sample)
}

func (w *watch) areRepeated(ctx context.Context, requests []request) bool {
	for _, r := range requests {
		if again, _, _, _ := w.ask(ctx, r.path, r.query); again.sum != r.sum {
			return false
		}
	}
	return true
}
