package broker

import (
	"log/slog"
	"net/netip"
	"strings"

	"galgo/internal/observe/problem"
	"galgo/internal/vsr/membership"
)

// limitDiskSpace names the watermark of the disks in the log and in the metrics.
const limitDiskSpace = "disk_space"

// FullDiskAdvice is the next step after a refusal that Conn.WhyFull explains.
var FullDiskAdvice = problem.DiskFull.Next

// refusesForSpace counts the refusal if a partition has no room. Its primary would refuse the batch too, but the router
// would keep retrying it, while it holds memory and delays the client's commits.
func (b *Broker) refusesForSpace(to PartitionRef) bool {
	full := b.options.FullDisks(to.group)
	if !full.Empty() {
		b.limits.Refused(limitDiskSpace, slog.Any("stream", to.Stream), slog.Any("topic", to.Topic), slog.Any("partition", to.Partition), slog.String("nodes", full.String()))
	}
	return !full.Empty()
}

// WhyFull explains a send that was refused with CodeTransientNotAccepted, or returns "" unless full disks are the cause.
func (c *Conn) WhyFull(group uint64) string {
	full := c.broker.options.FullDisks(group)
	if full.Empty() {
		return ""
	}
	var names []string
	for _, n := range c.broker.backend.Cluster(netip.Addr{}).Nodes {
		if full.Has(n.Replica) {
			names = append(names, n.Name)
		}
	}
	return "the limit " + limitDiskSpace + " is reached: the disk is full on " + strings.Join(names, ", ")
}

func noFullDisks(uint64) membership.NodeSet { return membership.NodeSet{} }
