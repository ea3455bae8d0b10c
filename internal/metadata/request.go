package metadata

import (
	"galgo"
	"galgo/internal/metadata/schema"
)

// Request asks the metadata group for an operation. Who sends it was checked; the user on whose behalf
// it is done comes from the client table.
type Request struct {
	Operation  schema.Operation
	Client     galgo.ClientID
	Session    uint64 // 0 on Register
	Request    uint64
	RequestSum [16]byte
	User       uint32
	Body       []byte // must not change any more
}

// Outcome says which kind of answer a request gets.
type Outcome uint8

// Outcomes of a request. Nodes send each other these numbers.
const (
	// OutcomeReply: Body is the committed answer, result section included.
	OutcomeReply Outcome = iota
	// OutcomeStatus: Code refuses the request before the log.
	OutcomeStatus
	// OutcomeResult: Code is a transient or terminal refusal: 57, 58, 59 or 51.
	OutcomeResult
	// OutcomeEvict: the session is gone; Reason says why.
	OutcomeEvict
	// OutcomeDrop: the request gets no answer. Its session was never given out, or its number belongs
	// to another request.
	OutcomeDrop
)

// Response is what a Request gets.
type Response struct {
	Outcome   Outcome
	Body      []byte // shared, must not be changed
	Operation schema.Operation
	Op        uint64 // position in the log, also of a request that was repeated; session of a Register
	Born      uint64 // of a Register: the op that made the client's entry
	Timestamp uint64
	Code      galgo.Code
	Reason    schema.SessionEnd
}
