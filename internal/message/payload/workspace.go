package payload

import "sync"

// reusedSizeMax is the longest value or JSON whose workspace serves another value, so that a rare large one leaves no memory behind.
const reusedSizeMax = 64 << 10

// workspaces keeps the buffers and stacks with which values are encoded or decoded, so that a value allocates little but its result.
type workspaces[T any] struct{ pool sync.Pool }

// get returns a workspace as its last user has left it.
func (w *workspaces[T]) get() *T {
	reused, ok := w.pool.Get().(*T)
	if !ok {
		return new(T)
	}
	return reused
}

// put takes the longer of the input and the output that the workspace was used for.
func (w *workspaces[T]) put(used *T, size int) {
	if size <= reusedSizeMax {
		w.pool.Put(used)
	}
}
