package metadata

import (
	"net/netip"

	"galgo"
	"galgo/internal/metadata/schema"
)

// Request is a client's request to the metadata group. The sender is already authenticated, and the
// acting user comes from the client table.
type Request struct {
	Operation  schema.Operation
	Client     galgo.ClientID
	Session    uint64 // 0 on Register
	Request    uint64
	RequestSum [16]byte
	User       uint32
	Body       []byte // must not be modified afterwards
	// Audit has the records that commit with a change, from schema.Level5 on; see AuditOp.
	Audit []AuditRecord
	// Host is the client's address, by which the op of a change is authorized. It needs schema.Level5, and may be zero.
	Host netip.Addr
	// Revokes says that the request may take access away, although its operation does not show that. Only this node reads it.
	Revokes bool
	// Decodes says that the body is a GroupBatch within its limits, all of whose writes have passed FitsBatch. Only this node reads it.
	Decodes bool
}

// Outcome is the type of a Response.
type Outcome uint8

// The outcomes of a request. The values are sent between nodes.
const (
	// OutcomeReply: Body is the committed reply, including the result section.
	OutcomeReply Outcome = iota
	// OutcomeStatus: the request was rejected with Code before it was proposed.
	OutcomeStatus
	// OutcomeResult: the request failed with Code 57, 58, 59 or 51, which may be transient.
	OutcomeResult
	// OutcomeEvict: the session is gone; Reason says why.
	OutcomeEvict
	// OutcomeDrop: the client gets no response. Its session was never issued, or its request number
	// was used for another request.
	OutcomeDrop
)

// Response is the result of a Request.
type Response struct {
	Outcome   Outcome
	Body      []byte // shared, must not be changed
	Operation schema.Operation
	Op        uint64 // the request's op, also for a duplicate; for a Register, the session number
	Born      uint64 // of a Register: the op that made the client's entry
	Timestamp uint64
	Code      galgo.Code
	Reason    schema.SessionEnd
}
