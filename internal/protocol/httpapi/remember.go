package httpapi

// answerWeight is how many bytes of a remembered answer weigh as much on a shelf as a write does.
const answerWeight = 256

// Remember runs a write that the log cannot recognise when it comes again, and returns its answer, which must not be changed.
// Once it has succeeded, its repeats at this node get that answer and do not run. It counts as the one write of the request.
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
