package metadata

import (
	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// Balance is what the operator has decided about the moves of replicas. The state machine does not interpret it.
type Balance struct {
	Paused bool
	// Rate limits the bytes per second that each node copies. 0 stands for the default of the release.
	Rate uint64
}

// Balance returns the zero value until an op has changed it.
func (v *View) Balance() Balance { return v.s.balance }

// BalanceOp is the body of schema.OperationBalance. It keeps the fields that it does not set, so that two operators do not
// undo each other's changes.
//
//	size  field
//	   1  version      1
//	   1  sets_paused  0 or 1
//	   1  sets_rate    0 or 1
//	   9  balance      see appendBalance
type BalanceOp struct {
	SetsPaused, SetsRate bool
	Balance
}

// Encode returns the body.
func (o BalanceOp) Encode() []byte {
	return appendBalance(stored.AppendBool(stored.AppendBool([]byte{stored.BodyVersion}, o.SetsPaused), o.SetsRate), o.Balance)
}

// DecodeBalanceOp reads the body of schema.OperationBalance.
func DecodeBalanceOp(body []byte) (BalanceOp, error) {
	r := stored.NewReader("balance body", body)
	r.Version(stored.BodyVersion)
	o := BalanceOp{r.Bool(), r.Bool(), readBalance(r)}
	return o, r.End()
}

func (m *Machine) onBalance(in *Input) Output {
	o := decoded(in, DecodeBalanceOp)
	if !m.s.level.Has(schema.Membership) {
		return Output{Body: schema.AppendResultError(nil, galgo.CodeFeatureUnavailable)}
	}
	if o.SetsPaused {
		m.s.balance.Paused = o.Paused
	}
	if o.SetsRate {
		m.s.balance.Rate = o.Rate
	}
	return Output{Body: schema.AppendResultOK(nil)}
}

func (b Balance) used() bool { return b != Balance{} }

// sectionSize includes the tag.
func (b Balance) sectionSize() int {
	if !b.used() {
		return 0
	}
	return 1 + 1 + 8
}

// appendBalance appends
//
//	size  field
//	   1  paused  0 or 1
//	   8  rate    bytes per second; 0: the default
func appendBalance(b []byte, balance Balance) []byte {
	return le.AppendUint64(stored.AppendBool(b, balance.Paused), balance.Rate)
}

func readBalance(r *stored.Reader) Balance { return Balance{r.Bool(), r.Uint64()} }

func (s *state) appendBalanceSection(b []byte) []byte { return appendBalance(b, s.balance) }

func (s *state) decodeBalanceSection(r *stored.Reader) {
	s.balance = readBalance(r)
	if !s.level.Has(schema.Membership) {
		r.Fail(stored.ErrCorrupt, "the moves of replicas have settings at level %d, want level %d", s.level, schema.Level4)
	}
}
