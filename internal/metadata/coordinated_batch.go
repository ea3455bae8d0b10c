package metadata

import (
	"unicode/utf8"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// GroupBatchMax limits the writes of a GroupBatch.
const GroupBatchMax = 1024

// GroupBatch is the body of schema.OperationGroupBatch. Its writes run in order, and each has the effect and the result
// that it would have alone in that op.
//
//	size  field
//	   1  version  1
//	   4  writes   count, at most 1024; each:
//	   4    user
//	   n    write  as GroupWrite says; it has nothing but commits
type GroupBatch []UserWrite

// UserWrite is a GroupWrite with the user for whom it commits.
type UserWrite struct {
	User uint32
	GroupWrite
}

// OnlyCommits reports whether a write may be part of a GroupBatch.
func (w *GroupWrite) OnlyCommits() bool {
	return !w.Delete && w.Rebalance == nil && len(w.Adoptions) == 0
}

// FitsBatch reports whether a GroupBatch with the write decodes, as far as that depends on it.
func (w *GroupWrite) FitsBatch() bool {
	for i := range w.Commits {
		if len(w.Commits[i].Text) > schema.CommitTextMax {
			return false
		}
	}
	return w.OnlyCommits() && len(w.Name) >= 1 && len(w.Name) <= NameMax && utf8.ValidString(w.Name)
}

func (batch GroupBatch) Encode() []byte {
	size := 1 + 4
	for i := range batch {
		size += 4 + batch[i].CommitsSize()
	}
	return stored.AppendList(append(make([]byte, 0, size), stored.BodyVersion), batch, func(b []byte, w UserWrite) []byte { return w.append(le.AppendUint32(b, w.User)) })
}

// DecodeGroupBatch reads the body of schema.OperationGroupBatch.
func DecodeGroupBatch(body []byte) (GroupBatch, error) {
	r := stored.NewReader("batch of coordinated groups", body)
	limitGroupWrite(r, body)
	r.Version(stored.BodyVersion)
	batch := make(GroupBatch, r.Count(GroupBatchMax, 4+groupWriteSizeMin))
	for i := range batch {
		if batch[i] = (UserWrite{r.Uint32(), readGroupWrite(r)}); !batch[i].OnlyCommits() {
			r.Fail(stored.ErrCorrupt, "write %d has more than commits", i)
		}
	}
	return batch, r.End()
}

// GroupResult is the result of a GroupWrite. The response to a GroupBatch has one for each write:
//
//	size  field
//	   4  code
//	   n  commits  if the code is 0, a byte for each commit
type GroupResult struct {
	Code    galgo.Code
	Commits []byte // each a CommitResult
}

// Of returns the result of the commit with an index.
func (r GroupResult) Of(commit int) CommitResult { return CommitResult(r.Commits[commit]) }

// Results reads the payload of the response to the batch. The results share its memory.
func (batch GroupBatch) Results(payload []byte) ([]GroupResult, error) {
	r := stored.NewReader("results of coordinated groups", payload)
	results := make([]GroupResult, len(batch))
	for i := range results {
		if results[i].Code = galgo.Code(r.Uint32()); results[i].Code == galgo.CodeOK {
			results[i].Commits = r.Bytes(uint64(len(batch[i].Commits)))
		}
	}
	return results, r.End()
}

// applyGroupBatch first keeps one copy of the state for all writes, because each copy makes the next write copy its paths
// in the tables again. Only if a write must be rolled back does it start over, with a copy for each.
func (s *state) applyGroupBatch(batch GroupBatch) Output {
	before := s.copied()
	body, fits := batch.run(newGroupWriter(s).try)
	if !fits {
		*s = before
		gw := newGroupWriter(s)
		body, _ = batch.run(func(w *UserWrite) (result, bool) { return gw.run(w), true })
	}
	return Output{Body: body}
}

// run returns the body of the response, or false as soon as a write does not fit.
func (batch GroupBatch) run(write func(*UserWrite) (result, bool)) (body []byte, fits bool) {
	body = schema.AppendResultOK(make([]byte, 0, 4+8*len(batch)))
	for i := range batch {
		res, fits := write(&batch[i])
		if !fits {
			return nil, false
		}
		body = append(le.AppendUint32(body, uint32(res.code)), res.payload...)
	}
	return body, true
}
