package httpapi

// responseWeight is how many bytes of a cached response count as one unit of cache weight.
const answerWeight = 256

// RunOnce runs a write that the replicated state cannot deduplicate, and returns its response,
// which must not be modified. After a success, retries at this node get the cached response and do
// not run. It counts as the request's one write.
func (r *Request) Remember(write func() (answer []byte, _ error)) ([]byte, error) {
	a, err := r.beginAttempt()
	if err != nil {
		return nil, err
	}
	if a.answer == nil {
		a.answer, err = write()
	}
	return a.answer, err
}
