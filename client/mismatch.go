package client

import (
	"errors"
	"fmt"

	"galgo"
)

// mismatchError is a refusal with galgo.CodeSchemaMismatch or galgo.CodeKeyMisplaced that names its record.
type mismatchError struct {
	code   galgo.Code
	record uint64 // index in its batch
	reason string
}

func (m *mismatchError) Error() string { return m.Unwrap().Error() }

func (m *mismatchError) Unwrap() error {
	return galgo.Errorf(m.code, "record %d of the batch: %s", m.record, m.reason)
}

// locateMismatch names a refused record as the program can count it, which knows nothing of a Writer's batches.
func (b *writerBatch) locateMismatch(err error) error {
	m, isMismatch := errors.AsType[*mismatchError](err)
	e, ok := err.(*Error)
	if !isMismatch || !ok {
		return err
	}
	for _, to := range b.recipients {
		if uint64(to.index) == m.record {
			place := fmt.Sprintf("record %d of those sent, counted from 1", to.slot)
			if to.call != nil {
				place = fmt.Sprintf("records[%d] of a call of Write", to.slot)
			}
			return &Error{Call: e.Call, Outcome: e.Outcome, Err: galgo.Errorf(m.code, "%s: %s", place, m.reason)}
		}
	}
	return err
}
