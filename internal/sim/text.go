package sim

import (
	"fmt"
	"slices"
	"strings"

	"galgo/internal/replica"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// describe formats a consensus message as one line.
func describe(m *membership.Frame) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%v g%d %sview %d log_view %d commit %d", m.Kind, m.Group, epochString(m.Epoch), m.View, m.LogView, m.Commit)
	if m.Op > 0 {
		fmt.Fprintf(&b, " op %d %.8v", m.Op, m.Identity)
	}
	if m.Low > 0 {
		fmt.Fprintf(&b, " low %d", m.Low)
	}
	if len(m.Headers) > 0 {
		fmt.Fprintf(&b, " headers %d..%d", m.Headers[0].Op, m.Headers[len(m.Headers)-1].Op)
	}
	if len(m.Refs) > 0 {
		fmt.Fprintf(&b, " wants %d from op %d", len(m.Refs), m.Refs[0].Op)
	}
	if m.Offer.Op > 0 {
		fmt.Fprintf(&b, " checkpoint %d, %d bytes, at %d", m.Offer.Op, m.Offer.Size, m.Offset)
	}
	if l := m.Link; l.Shards > 0 {
		fmt.Fprintf(&b, " shard %d epoch %d beat %d ack %d revokes %v", l.Shard, l.Epoch, m.Beat, l.Ack, slices.Collect(m.Revocations()))
	}
	if m.Doubt > 0 {
		fmt.Fprintf(&b, " doubt %d", m.Doubt)
	}
	return b.String()
}

func statusString(s replica.Status) string {
	return fmt.Sprintf("%v %sview %d log_view %d head %d commit_min %d commit_max %d", s.Status, epochString(s.State.Epoch), s.State.View, s.State.LogView, s.Head, s.CommitMin, s.CommitMax)
}

func epochString(e vsr.Epoch) string {
	if e == 0 {
		return ""
	}
	return fmt.Sprintf("epoch %d ", e)
}
