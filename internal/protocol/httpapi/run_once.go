package httpapi

// responseWeight is how many bytes of a cached response count as one unit of cache weight.
const responseWeight = 256

// RunOnce runs a write that the replicated state cannot deduplicate, and returns its response,
// which must not be modified. After a success, retries at this node get the cached response and do
// not run. It counts as the request's one write.
func (r *Request) RunOnce(write func() (response []byte, _ error)) ([]byte, error) {
	a, err := r.beginAttempt()
	if err != nil {
		return nil, err
	}
	if a.response == nil {
		a.response, err = write()
	}
	return a.response, err
}
