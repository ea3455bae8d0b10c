package authn

// recent is a map that keeps at least the max most recently added entries, and at most twice as many.
type recent[K comparable, V any] struct {
	max          int
	newer, older map[K]V
}

func (r *recent[K, V]) get(key K) (V, bool) {
	value, ok := r.newer[key]
	if !ok {
		value, ok = r.older[key]
	}
	return value, ok
}

func (r *recent[K, V]) put(key K, value V) {
	if r.newer == nil || len(r.newer) >= r.max {
		r.newer, r.older = map[K]V{}, r.newer
	}
	r.newer[key] = value
}
