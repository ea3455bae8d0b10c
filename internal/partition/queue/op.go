package queue

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"galgo/internal/message/codec"
)

// Op is all that the clients of one node want of one queue at a time. It takes effect in this order: the steps other than
// takes, the passage of time, the scan, and the takes. So a renewal wins over an expiry, and a take finds all that the op frees.
type Op struct {
	Queue      uint32
	Generation uint64 // of the purge to which the offsets belong
	Sender     Sender
	Rules      Rules
	Scan       Scan
	Steps      []Step
	// Repeated means that an earlier attempt has an unknown outcome. That one may still reach this primary or a later one, and
	// would take messages for which nobody waits. So this one goes through the log, even if it changes nothing else.
	Repeated bool

	// The primary sets these.
	Time    Time
	Crowded bool // the queue has used up its share of the shard's memory
	// Floor is the estimated size up to which a Crowded queue goes on, so that large queues do not stop the others. 0 stands for
	// FloorMax. Other values are lower, and need feature level 7.
	Floor uint64
}

func (op *Op) floor() uint64 { return cmp.Or(op.Floor, FloorMax) }

// Again returns a copy of the op that is Repeated. Others may still be reading the original.
func (op Op) Again() *Op {
	op.Repeated = true
	return &op
}

// Sender makes the retry of an op harmless: it gets the results of the first attempt. A node has one op of a queue in flight,
// and the ops of a process have ascending numbers. An op with the number 0 is not deduplicated.
type Sender struct {
	Node            uint16
	Process, Number uint64
}

// Rules are the settings of a queue. They travel in each op, because a partition cannot read the metadata.
type Rules struct {
	Attempts  uint32   // 0 means no limit
	LeasedMax uint32   // at most LeasedMax; 0 pauses the queue
	Backoff   []uint64 // ms after the first attempt, the second, and so on; the last one repeats

	// These need feature level 6.
	Order   Order
	DeadAge uint64 // ms after which a dead letter is discarded; 0 means never
	// Redrives remembers up to ExportedMax exported runs, and counts Status.Copies.
	Redrives bool

	// HiddenKeys means that the queue is ordered, and that the scan has AnyKey wherever a key may be hidden. It needs feature level 7.
	HiddenKeys bool
}

func (r *Rules) needsLevel6() bool { return r.Order != Unordered || r.DeadAge > 0 || r.Redrives }

// Scan says which messages there are between two offsets. The part that the queue has scanned already is ignored, so nodes may
// race. The runs ascend, and are not Leased. The time of a Retrying one, which only a restore has, is on the wall clock.
type Scan struct {
	From, To uint64
	Runs     []Run
}

// Action is the kind of a Step. Its numbers are stored.
type Action uint8

const (
	// Take leases up to Count messages to Holder for the duration Time. The result has them.
	Take Action = 1 + iota

	// These are the acknowledgements. They concern the offsets that Holder has leased, and the result has the others.

	// Accept finishes messages. With an Epoch it also succeeds if the lease has ended, unless the message is dead or leased again.
	Accept
	// Release ends an attempt. The message returns after the backoff of the queue, or dies with Reason at the limit of attempts.
	Release
	// Delay is Release with the duration Time in place of the backoff.
	Delay
	// Reject makes messages dead, with Reason.
	Reject
	// Renew lets the lease last for the duration Time from now, unless it lasts longer already.
	Renew
	// GiveBack undoes the take of messages, so that the attempt does not count. If State is Retrying, they return after the duration Time.
	GiveBack
	// Vanish finishes offsets at which a read has found no message.
	Vanish

	// Disconnect releases all that Holder has leased.
	Disconnect

	// These handle a portion of the offsets. If Result.Next is below To, the caller repeats the step from there.

	// Revive makes dead letters ready, with no attempts. Unless Time is 0, it spares those that have died after that time.
	// If State is Dead, it spares those that are Exported.
	Revive
	// Discard finishes dead letters, and spares like Revive.
	Discard
	// Export records that dead letters have a copy, and spares like Revive.
	Export

	// Start creates the queue at the offset From, unless it exists.
	Start
	// Seek makes the queue deliver all messages from the offset From on again, and finishes the earlier ones unless they are dead.
	// Count is for the primary alone; see GuardedSeek.
	Seek
	// Skip finishes the backlog between two offsets, where a read has found no message. Takes would need an op for each few
	// offsets of a gap that compaction has left.
	Skip
	// List returns up to Count messages in State, with times on the wall clock. An op that has it is never logged, and has no
	// other actions.
	List
	// Dump is like List, but returns a portion of the runs in all states from the offset From on. Result.Next is End after the last.
	// It needs feature level 6.
	Dump

	// These concern the one offset From, and need feature level 6. Result.Count is 1 if they have changed its message.

	// Cancel finishes a message that is scanned, and neither finished nor dead.
	Cancel
	// RunNow ends the delay of a message that is Retrying or Scheduled.
	RunNow
)

// IsQuery reports whether the action changes nothing.
func (a Action) IsQuery() bool { return a == List || a == Dump }

// IsAcknowledgement reports whether the action concerns leased offsets.
func (a Action) IsAcknowledgement() bool { return a >= Accept && a <= Vanish }

// Step is one request. The comment of each Action names its fields.
type Step struct {
	Action Action
	State  State
	Count  uint32
	Holder uint64 // a random number, which identifies a worker or one of its takes
	// Epoch, unless it is 0, restricts the step to that Status.Epoch.
	Epoch    uint64
	From, To uint64
	Time     uint64 // ms
	Reason   string
}

// Weight estimates the work of a step at worst, in runs.
func (s *Step) Weight() uint64 {
	const least = 32
	switch {
	case s.Action == Take:
		return least // All takes together are bounded by LeasedMax.
	case s.Action == Skip, s.Action == Cancel, s.Action == RunNow:
		return pageRunsMax
	case s.Action.IsAcknowledgement():
		return max(s.To-s.From, least)
	}
	return 2 * portion
}

// Validate returns an error if the step exceeds a limit.
func (s *Step) Validate() error {
	switch {
	case s.Action < Take || s.Action > RunNow || s.State >= States:
		return fmt.Errorf("action %d or state %d is unknown", s.Action, s.State)
	case s.Action.IsAcknowledgement() && (s.From >= s.To || s.To > 1<<63 || s.To-s.From > LeasedMax):
		return fmt.Errorf("the acknowledgement of the offsets from %d up to %d must have 1 to %d valid offsets", s.From, s.To, LeasedMax)
	case len(s.Reason) > ReasonMax:
		return fmt.Errorf("the reason has %d bytes, and the limit is %d", len(s.Reason), ReasonMax)
	case s.Time > TimeMax:
		return fmt.Errorf("the time of %d ms is out of range", s.Time)
	}
	return nil
}

// Validate returns an error unless the op may be given to a Table.
func (op *Op) Validate() error {
	weight := uint64(0)
	for i := range op.Steps {
		if err := op.Steps[i].Validate(); err != nil {
			return err
		}
		if op.Steps[i].Action.IsQuery() != op.IsQuery() {
			return errors.New("the op both lists and changes")
		}
		weight += op.Steps[i].Weight()
	}
	if r := &op.Rules; weight > WeightMax || len(op.Scan.Runs) > ScanRunsMax || r.LeasedMax > LeasedMax || len(r.Backoff) > BackoffsMax ||
		r.Order >= orders || r.HiddenKeys && r.Order == Unordered || r.DeadAge > TimeMax || slices.ContainsFunc(r.Backoff, func(ms uint64) bool { return ms > TimeMax }) {
		return errors.New("the steps, the scan or the rules exceed their limits")
	}
	if op.Floor != 0 && (!op.Crowded || op.Floor < FloorMin || op.Floor >= FloorMax) {
		return fmt.Errorf("the floor of %d bytes is out of range", op.Floor)
	}
	next := op.Scan.From
	for _, r := range op.Scan.Runs {
		if !r.isValid() || r.From < next || r.To > op.Scan.To || r.State == Leased || r.Time > TimeMax {
			return fmt.Errorf("the scanned run at offset %d is out of order or out of range", r.From)
		}
		next = r.To
	}
	return nil
}

// IsQuery reports whether the op only lists.
func (op *Op) IsQuery() bool { return len(op.Steps) > 0 && op.Steps[0].Action.IsQuery() }

// Append encodes the op. DecodeOp has the layout.
func (op *Op) Append(b []byte) []byte {
	b = binary.LittleEndian.AppendUint32(slices.Grow(b, 80+40*len(op.Steps)), op.Queue)
	b = appendNumbers(b, op.Generation, uint64(op.Sender.Node), op.Sender.Process, op.Sender.Number, bit(op.Repeated))
	b = appendNumbers(b, op.Time.Wall, op.Time.Elapsed, bit(op.Time.NewPrimary), max(bit(op.Crowded), op.Floor))
	b = appendNumbers(b, uint64(op.Rules.Attempts), uint64(op.Rules.LeasedMax), uint64(len(op.Rules.Backoff)))
	b = appendNumbers(b, op.Rules.Backoff...)
	b = appendRuns(appendNumbers(b, op.Scan.From, op.Scan.To), op.Scan.Runs)
	b = appendNumbers(b, uint64(len(op.Steps)))
	for _, s := range op.Steps {
		b = appendText(appendNumbers(b, uint64(s.Action), uint64(s.State), uint64(s.Count), s.Holder, s.Epoch, s.From, s.To, s.Time), s.Reason)
	}
	if r := &op.Rules; r.needsLevel6() {
		b = appendNumbers(b, uint64(r.Order), r.DeadAge, bit(r.Redrives)|bit(r.HiddenKeys)<<1)
	}
	return b
}

// IDOf returns Op.Queue of a valid encoded op.
func IDOf(op []byte) uint32 { return binary.LittleEndian.Uint32(op) }

// DecodeOp decodes and validates an op. All fields after the first are varints.
//
//	queue u32, generation, node, process, number, repeated 0 or 1
//	wall time, elapsed time, new primary 0 or 1, crowded 0 or 1 or else the floor
//	attempts, leased at most, backoffs: count and each
//	scan: from, to, runs: count and each packed
//	steps: count, and for each action, state, count, holder, epoch, from, to, time, reason: length and text
//	unless all are 0: order, age of dead letters, 1 for redrives plus 2 for hidden keys
func DecodeOp(b []byte) (*Op, error) {
	d := decoder{codec.NewReader("queue op", b)}
	op := &Op{Queue: d.Uint32("queue"), Generation: d.number(), Sender: d.sender(), Repeated: d.number() == 1}
	op.Time = Time{d.number(), d.number(), d.number() == 1}
	crowded := d.number()
	op.Crowded = crowded > 0
	if crowded > 1 {
		op.Floor = crowded
	}
	op.Rules = Rules{Attempts: uint32(d.number()), LeasedMax: uint32(d.number())}
	for range d.items {
		op.Rules.Backoff = append(op.Rules.Backoff, d.number())
	}
	op.Scan = Scan{d.number(), d.number(), slices.Collect(d.runs)}
	op.Steps = d.steps()
	if d.Left() > 0 {
		op.Rules.Order, op.Rules.DeadAge = Order(d.number()), d.number()
		flags := d.number()
		op.Rules.Redrives, op.Rules.HiddenKeys = flags&1 != 0, flags&2 != 0
	}
	if err := d.endOf(b, op.Append); err != nil {
		return nil, err
	}
	return op, op.Validate()
}

func (d *decoder) steps() (steps []Step) {
	const stepBytesMin = 9
	count := d.number()
	steps = slices.Grow(steps, int(min(count, uint64(d.Left()/stepBytesMin))))
	for ; count > 0 && d.Err() == nil; count-- {
		steps = append(steps, Step{
			Action(d.number()), State(d.number()), uint32(d.number()), d.number(), d.number(), d.number(), d.number(), d.number(), string(d.text()),
		})
	}
	return steps
}

func (d *decoder) sender() Sender { return Sender{uint16(d.number()), d.number(), d.number()} }

// endOf ends the decoding of b. Varints and differences can spell a value in several ways, of which it accepts only one.
func (d *decoder) endOf(b []byte, encode func([]byte) []byte) error {
	d.FailIf("encoding", d.End() == nil && !bytes.Equal(encode(make([]byte, 0, len(b))), b))
	return d.Err()
}
