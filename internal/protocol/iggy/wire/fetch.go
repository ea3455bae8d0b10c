package wire

import (
	"slices"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/codec"
)

// The bounds of the polls that wait. Times are in µs.
const (
	WaitMax     = 600_000_000
	TimeLeftMax = 630_000_000
	ReplyMargin = 1_000_000 // by which the time left exceeds the wait

	// DeferredBytesMin is the least byte limit: a reply with one empty message.
	DeferredBytesMin = PollPrefixSize + PartitionContextSize + batch.HeaderSize + batch.FrameHeaderSize
	// FetchTargetsMax limits the partitions of a fetch.
	FetchTargetsMax = 1000
	// FetchTargetSize is the length in bytes of a FetchTarget, and FetchSectionSize that of a FetchSection.
	FetchTargetSize  = 33
	FetchSectionSize = 56
)

// Wait says how long a poll may wait, and for what. Times are in µs.
type Wait struct {
	For      uint64
	TimeLeft uint64 // until the client gives up
	MinCount uint32
	MaxBytes uint32
}

// check fails the reader if a field is out of bounds. margin says that the time left must exceed the wait.
func (w Wait) check(c *codec.Reader, count uint32, margin bool) {
	switch {
	case w.For > WaitMax:
		c.Fail("wait", "above 600 s")
	case w.TimeLeft == 0 || w.TimeLeft > TimeLeftMax || margin && w.TimeLeft < w.For+ReplyMargin:
		c.Fail("time left", "not from 1 s after the wait to 630 s")
	case w.MinCount == 0 || w.MinCount > count:
		c.Fail("minimum count", "not from 1 to the count")
	case w.MaxBytes < DeferredBytesMin:
		c.Fail("maximum bytes", "too few for one message")
	}
}

// DeferredPollRequest is a poll that waits: the poll, then [u64 wait][u32 minimum count][u32 maximum bytes of the body of
// the reply][u64 time left].
type DeferredPollRequest struct {
	PollMessagesRequest
	Wait Wait
}

func (r DeferredPollRequest) Append(b []byte) []byte {
	b = le.AppendUint64(r.PollMessagesRequest.Append(b), r.Wait.For)
	return le.AppendUint64(le.AppendUint32(le.AppendUint32(b, r.Wait.MinCount), r.Wait.MaxBytes), r.Wait.TimeLeft)
}

// DecodeDeferredPollRequest reads the body, and checks its bounds.
func DecodeDeferredPollRequest(body []byte) (DeferredPollRequest, error) {
	c := codec.NewReader("deferred poll", body)
	r := DeferredPollRequest{readPoll(&c), Wait{
		For: c.Uint64("wait"), MinCount: c.Uint32("minimum count"), MaxBytes: c.Uint32("maximum bytes"), TimeLeft: c.Uint64("time left"),
	}}
	r.Wait.check(&c, r.Count, r.Wait.For > 0)
	if err := c.End(); err != nil {
		return DeferredPollRequest{}, err
	}
	return r, nil
}

// FetchRequest polls several partitions: [consumer][ident stream][ident topic][u64 wait][u64 time left][u32 minimum
// count][u32 count][u32 maximum bytes of all batches][u8 auto commit][u32 targets] and the targets.
type FetchRequest struct {
	Consumer      galgo.Consumer
	Stream, Topic galgo.Identifier
	Wait          Wait
	Count         uint32
	AutoCommit    bool
	Targets       []FetchTarget
}

// FetchTarget is one partition of a fetch: [u32 partition][strategy][u32 maximum bytes][u64 incarnation][u64 owner
// generation].
type FetchTarget struct {
	Partition                    uint32
	Strategy                     galgo.PollingStrategy // from an offset, or next
	MaxBytes                     uint32
	Incarnation, OwnerGeneration uint64
}

func (r FetchRequest) Append(b []byte) []byte {
	b = codec.AppendIdentifier(codec.AppendIdentifier(codec.AppendConsumer(b, r.Consumer), r.Stream), r.Topic)
	b = le.AppendUint64(le.AppendUint64(b, r.Wait.For), r.Wait.TimeLeft)
	b = le.AppendUint32(le.AppendUint32(le.AppendUint32(b, r.Wait.MinCount), r.Count), r.Wait.MaxBytes)
	b = le.AppendUint32(codec.AppendBool(b, r.AutoCommit), uint32(len(r.Targets)))
	for _, t := range r.Targets {
		b = le.AppendUint32(codec.AppendStrategy(le.AppendUint32(b, t.Partition), t.Strategy), t.MaxBytes)
		b = le.AppendUint64(le.AppendUint64(b, t.Incarnation), t.OwnerGeneration)
	}
	return b
}

// DecodeFetchRequest reads the body, and checks its bounds.
func DecodeFetchRequest(body []byte) (FetchRequest, error) {
	c := codec.NewReader("fetch", body)
	r := FetchRequest{Consumer: c.ConsumerUpTo(galgo.ConsumerExternal), Stream: c.Identifier("stream"), Topic: c.Identifier("topic")}
	r.Wait.For, r.Wait.TimeLeft, r.Wait.MinCount = c.Uint64("wait"), c.Uint64("time left"), c.Uint32("minimum count")
	r.Count, r.Wait.MaxBytes, r.AutoCommit = c.Uint32("count"), c.Uint32("maximum bytes"), c.Bool("auto commit")
	r.Wait.check(&c, r.Count, true)
	r.Targets = readFetchTargets(&c, r.Wait.MaxBytes)
	if err := c.End(); err != nil {
		return FetchRequest{}, err
	}
	return r, nil
}

func readFetchTargets(c *codec.Reader, maxBytes uint32) []FetchTarget {
	n := c.Count("targets", FetchTargetSize)
	if n < 1 || n > FetchTargetsMax {
		c.Fail("targets", "not from 1 to 1000")
		return nil
	}
	targets, ids := make([]FetchTarget, n), make([]uint32, n)
	for i := range targets {
		t := FetchTarget{c.Uint32("partition"), c.Strategy(), c.Uint32("maximum bytes"), c.Uint64("incarnation"), c.Uint64("owner generation")}
		switch {
		case t.Strategy.Kind != galgo.PollFromOffset && t.Strategy.Kind != galgo.PollNext:
			c.Fail("strategy", "neither an offset nor next")
		case t.MaxBytes < DeferredBytesMin || t.MaxBytes > maxBytes:
			c.Fail("maximum bytes", "too few for one message, or more than those of the fetch")
		}
		targets[i], ids[i] = t, t.Partition
	}
	failIfRepeated(c, ids)
	return targets
}

// failIfRepeated keeps a short request from reading or fencing one partition a thousand times. It changes ids.
func failIfRepeated(c *codec.Reader, ids []uint32) {
	slices.Sort(ids)
	if len(slices.Compact(ids)) < len(ids) {
		c.Fail("targets", "a partition is named twice")
	}
}

// FetchSection describes the result of one target. The reply to a fetch is [u32 count], the sections, and then the
// batches of all sections in the same order.
//
//	off  size  field
//	  0     4  partition
//	  4     4  status          0, or the error of the target
//	  8     8  current offset
//	 16     4  count           of messages
//	 20    24  context
//	 44     8  next offset     at which the next fetch starts
//	 52     4  bytes           of the batches
type FetchSection struct {
	Partition     uint32
	Status        galgo.Code
	CurrentOffset uint64
	Count         uint32
	Context       PartitionContext
	NextOffset    uint64
	Bytes         uint32
}

// AppendFetchSections appends the reply to a fetch without its batches.
func AppendFetchSections(b []byte, sections []FetchSection) []byte {
	b = le.AppendUint32(b, uint32(len(sections)))
	for _, s := range sections {
		b = le.AppendUint32(le.AppendUint32(b, s.Partition), uint32(s.Status))
		b = s.Context.Append(le.AppendUint32(le.AppendUint64(b, s.CurrentOffset), s.Count))
		b = le.AppendUint32(le.AppendUint64(b, s.NextOffset), s.Bytes)
	}
	return b
}

// DecodeFetchSections reads the sections and returns the batches after them, as a slice of the input and not validated.
func DecodeFetchSections(body []byte) (sections []FetchSection, batches []byte, err error) {
	c := codec.NewReader("fetch reply", body)
	var size uint64
	for range c.Count("sections", FetchSectionSize) {
		s := FetchSection{
			c.Uint32("partition"), galgo.Code(c.Uint32("status")), c.Uint64("current offset"), c.Uint32("count"),
			readPartitionContext(&c), c.Uint64("next offset"), c.Uint32("bytes"),
		}
		sections, size = append(sections, s), size+uint64(s.Bytes)
	}
	batches = c.Bytes("batches", size)
	if err := c.End(); err != nil {
		return nil, nil, err
	}
	return sections, batches, nil
}
