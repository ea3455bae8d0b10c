package httpapi

import "context"

// ReserveGrowth reserves n more bytes of the memory budget, for a route that decodes a body to much
// more than its size. The route calls it after ReadBody and before it allocates.
func (r *Request) ReserveGrowth(n int) error {
	if n <= shortBody*bodyCopies {
		return nil
	}
	want, ok := r.body.charge+int64(n), false
	r.ReleaseMemory()
	ctx, cancel := context.WithTimeout(r.Context(), budgetWait)
	defer cancel()
	r.body.charge, ok = r.Conn.Acquire(ctx, want)
	if !ok {
		return busy()
	}
	return nil
}
