package wire

import (
	"math"

	"galgo"
	"galgo/internal/message/codec"
)

const (
	locateTargetSize = 21
	locationSize     = 64

	// NoCommit is the Commit of a Location if the group has stored no offset.
	NoCommit = math.MaxUint64
	// PurgedUnknown is the Lost of a Location if the node cannot count the messages.
	PurgedUnknown = math.MaxUint64
)

// LocateRequest asks where polls would begin: [consumer][ident stream][ident topic][u32 targets] and at most
// FetchTargetsMax targets, each in another partition. The response is a Location for each target.
type LocateRequest struct {
	Consumer      galgo.Consumer
	Stream, Topic galgo.Identifier
	Targets       []LocateTarget
}

// LocateTarget is [u32 partition][strategy][u64 incarnation]. galgo.PollLast means as many messages before the end as its
// value.
type LocateTarget struct {
	Partition   uint32
	Strategy    galgo.PollingStrategy
	Incarnation uint64 // to which the offset of the strategy belongs; 0 for the current one
}

func (r LocateRequest) Append(b []byte) []byte {
	b = codec.AppendIdentifier(codec.AppendIdentifier(codec.AppendConsumer(b, r.Consumer), r.Stream), r.Topic)
	b = le.AppendUint32(b, uint32(len(r.Targets)))
	for _, t := range r.Targets {
		b = le.AppendUint64(codec.AppendStrategy(le.AppendUint32(b, t.Partition), t.Strategy), t.Incarnation)
	}
	return b
}

func DecodeLocateRequest(body []byte) (LocateRequest, error) {
	c := codec.NewReader("locate", body)
	r := LocateRequest{Consumer: c.ConsumerUpTo(galgo.ConsumerGroup), Stream: c.Identifier("stream"), Topic: c.Identifier("topic")}
	var ids []uint32
	for range c.Count("targets", locateTargetSize) {
		t := LocateTarget{c.Uint32("partition"), c.Strategy(), c.Uint64("incarnation")}
		r.Targets, ids = append(r.Targets, t), append(ids, t.Partition)
	}
	if len(r.Targets) > FetchTargetsMax {
		c.Fail("targets", "more than 1000")
	}
	failIfRepeated(&c, ids)
	if err := c.End(); err != nil {
		return LocateRequest{}, err
	}
	return r, nil
}

// Location describes a partition. Each field is a u64.
type Location struct {
	Incarnation uint64
	First, End  uint64 // the oldest retained offset, and that of the next message to be sent
	Offset      uint64 // of the message at which the poll would begin; End if there is none
	Commit      uint64 // the offset after the one that the group has stored
	// Lost is how many messages the target's incarnation had from the target's offset on, if it has ended. Otherwise, for a
	// consumer or member without an offset, it is how many offsets before First were deleted since it began. Those
	// of purged incarnations count as lying before offset 0, so it may be above First.
	Lost       uint64
	Generation uint64 // of the group; 0 if it has never had an assignment
	Aborted    uint64 // how many offsets directly before First are of aborted transactions
}

// Purged returns how many messages a consumer without an offset had not read when the partition was purged.
func (l *Location) Purged() uint64 { return l.Lost - min(l.Lost, l.First) }

// AppendLocations appends [u32 count] and the locations.
func AppendLocations(b []byte, all []Location) []byte {
	b = le.AppendUint32(b, uint32(len(all)))
	for _, l := range all {
		for _, field := range [...]uint64{l.Incarnation, l.First, l.End, l.Offset, l.Commit, l.Lost, l.Generation, l.Aborted} {
			b = le.AppendUint64(b, field)
		}
	}
	return b
}

func DecodeLocations(body []byte) (all []Location, err error) {
	c := codec.NewReader("locations", body)
	for range c.Count("locations", locationSize) {
		all = append(all, Location{
			c.Uint64("incarnation"), c.Uint64("first"), c.Uint64("end"), c.Uint64("offset"), c.Uint64("commit"), c.Uint64("lost"), c.Uint64("generation"),
			c.Uint64("aborted"),
		})
	}
	if err := c.End(); err != nil {
		return nil, err
	}
	return all, nil
}
