package backend

import (
	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Result returns the payload and the code of an operation of the metadata group. Two outcomes carry no code, and each
// protocol reports them differently: evicted is the code for a session that has ended, and dropped the code for a
// request that is malformed or reuses a request number.
func Result(a metadata.Response, evicted, dropped galgo.Code) (payload []byte, code galgo.Code) {
	switch a.Outcome {
	case metadata.OutcomeEvict:
		return nil, evicted
	case metadata.OutcomeDrop:
		return nil, dropped
	case metadata.OutcomeReply:
		code, payload, err := schema.SplitResult(a.Body)
		if err != nil {
			return nil, galgo.CodeError
		}
		return payload, code
	}
	return nil, a.Code
}
