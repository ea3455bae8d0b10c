package client

import (
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// The public response types of this package mirror those of internal/protocol/iggy/wire. This file
// converts between them.

// decodeAs composes a response decoder with a conversion.
func decodeAs[W, T any](decode func([]byte) (W, error), convert func(W) T) func([]byte) (T, error) {
	return func(payload []byte) (T, error) {
		w, err := decode(payload)
		return convert(w), err
	}
}

// each converts a list; nil stays nil.
func each[A, B any](list []A, convert func(A) B) []B {
	if list == nil {
		return nil
	}
	converted := make([]B, len(list))
	for i, a := range list {
		converted[i] = convert(a)
	}
	return converted
}

func statsOf(s wire.Stats) Stats {
	return Stats{
		ProcessID: s.ProcessID, CPUUsage: s.CPUUsage, TotalCPUUsage: s.TotalCPUUsage,
		MemoryUsage: s.MemoryUsage, TotalMemory: s.TotalMemory, AvailableMemory: s.AvailableMemory,
		RunTime: s.RunTime, StartTime: s.StartTime, ReadBytes: s.ReadBytes, WrittenBytes: s.WrittenBytes,
		MessagesSize: s.MessagesSize, StreamsCount: s.StreamsCount, TopicsCount: s.TopicsCount,
		PartitionsCount: s.PartitionsCount, SegmentsCount: s.SegmentsCount, MessagesCount: s.MessagesCount,
		ClientsCount: s.ClientsCount, ConsumerGroupsCount: s.ConsumerGroupsCount,
		Hostname: s.Hostname, OSName: s.OSName, OSVersion: s.OSVersion, KernelVersion: s.KernelVersion,
		ServerVersion: s.ServerVersion, ServerSemver: s.ServerSemver,
		CacheMetrics: each(s.CacheMetrics, func(m wire.CacheMetric) CacheMetric { return CacheMetric(m) }),
		ThreadsCount: s.ThreadsCount, FreeDiskSpace: s.FreeDiskSpace, TotalDiskSpace: s.TotalDiskSpace,
	}
}

func statsToWire(s Stats) wire.Stats {
	return wire.Stats{
		ProcessID: s.ProcessID, CPUUsage: s.CPUUsage, TotalCPUUsage: s.TotalCPUUsage,
		MemoryUsage: s.MemoryUsage, TotalMemory: s.TotalMemory, AvailableMemory: s.AvailableMemory,
		RunTime: s.RunTime, StartTime: s.StartTime, ReadBytes: s.ReadBytes, WrittenBytes: s.WrittenBytes,
		MessagesSize: s.MessagesSize, StreamsCount: s.StreamsCount, TopicsCount: s.TopicsCount,
		PartitionsCount: s.PartitionsCount, SegmentsCount: s.SegmentsCount, MessagesCount: s.MessagesCount,
		ClientsCount: s.ClientsCount, ConsumerGroupsCount: s.ConsumerGroupsCount,
		Hostname: s.Hostname, OSName: s.OSName, OSVersion: s.OSVersion, KernelVersion: s.KernelVersion,
		ServerVersion: s.ServerVersion, ServerSemver: s.ServerSemver,
		CacheMetrics: each(s.CacheMetrics, func(m CacheMetric) wire.CacheMetric { return wire.CacheMetric(m) }),
		ThreadsCount: s.ThreadsCount, FreeDiskSpace: s.FreeDiskSpace, TotalDiskSpace: s.TotalDiskSpace,
	}
}

func clusterOf(m wire.ClusterMetadata) ClusterMetadata {
	return ClusterMetadata{Name: m.Name, Nodes: each(m.Nodes, func(n wire.ClusterNode) ClusterNode {
		return ClusterNode{
			Name: n.Name, Address: n.Address, TCP: n.TCP, QUIC: n.QUIC, HTTP: n.HTTP, WebSocket: n.WebSocket,
			Role: NodeRole(n.Role), Status: NodeStatus(n.Status),
		}
	})}
}

func clusterToWire(m ClusterMetadata) wire.ClusterMetadata {
	return wire.ClusterMetadata{Name: m.Name, Nodes: each(m.Nodes, func(n ClusterNode) wire.ClusterNode {
		return wire.ClusterNode{
			Name: n.Name, Address: n.Address, TCP: n.TCP, QUIC: n.QUIC, HTTP: n.HTTP, WebSocket: n.WebSocket,
			Role: wire.NodeRole(n.Role), Status: wire.NodeStatus(n.Status),
		}
	})}
}

func nodeGroupsOf(g wire.NodeGroups) NodeGroups {
	return NodeGroups{Replica: g.Replica, Groups: each(g.Groups, func(s wire.GroupStatus) GroupStatus {
		return GroupStatus{
			Group: s.Group, Stream: s.Stream, Topic: s.Topic, Partition: s.Partition, View: s.View, LogView: s.LogView,
			Head: s.Head, CommitMin: s.CommitMin, CommitMax: s.CommitMax,
			State: GroupState(s.State), Flags: GroupFlags(s.Flags), Leader: s.Leader,
		}
	})}
}

func nodeGroupsToWire(g NodeGroups) wire.NodeGroups {
	return wire.NodeGroups{Replica: g.Replica, Groups: each(g.Groups, func(s GroupStatus) wire.GroupStatus {
		return wire.GroupStatus{
			Group: s.Group, Stream: s.Stream, Topic: s.Topic, Partition: s.Partition, View: s.View, LogView: s.LogView,
			Head: s.Head, CommitMin: s.CommitMin, CommitMax: s.CommitMax,
			State: wire.GroupState(s.State), Flags: wire.GroupFlags(s.Flags), Leader: s.Leader,
		}
	})}
}

func steppedDownOf(s wire.SteppedDown) SteppedDown {
	return SteppedDown{Group: s.Group, Outcome: StepDownOutcome(s.Outcome), Successor: s.Successor}
}

func clientOf(i wire.ClientInfo) ClientInfo {
	return ClientInfo{
		ClientID: i.ClientID, UserID: i.UserID, Transport: ConnectionTransport(i.Transport),
		Address: i.Address, GroupsCount: i.GroupsCount,
	}
}

func clientsOf(all []wire.ClientInfo) []ClientInfo { return each(all, clientOf) }

func clientDetailsOf(d wire.ClientDetails) ClientDetails {
	return ClientDetails{
		ClientInfo: clientOf(d.ClientInfo),
		Groups:     each(d.Groups, func(g wire.GroupMembership) GroupMembership { return GroupMembership(g) }),
	}
}

func clientDetailsToWire(d ClientDetails) wire.ClientDetails {
	return wire.ClientDetails{
		ClientInfo: wire.ClientInfo{
			ClientID: d.ClientID, UserID: d.UserID, Transport: wire.Transport(d.Transport),
			Address: d.Address, GroupsCount: d.GroupsCount,
		},
		Groups: each(d.Groups, func(g GroupMembership) wire.GroupMembership { return wire.GroupMembership(g) }),
	}
}

func optionsOf(all []wire.OptionDescription) []OptionDescription {
	return each(all, func(o wire.OptionDescription) OptionDescription { return OptionDescription(o) })
}

func groupsOf(all []schema.GroupInfo) []GroupInfo {
	return each(all, func(g schema.GroupInfo) GroupInfo { return GroupInfo(g) })
}

func groupDetailsOf(d schema.ConsumerGroupDetails) GroupDetails {
	return GroupDetails{
		GroupInfo: GroupInfo(d.GroupInfo),
		Members:   each(d.Members, func(m schema.GroupMember) GroupMember { return GroupMember(m) }),
	}
}

func groupDetailsToWire(d GroupDetails) schema.ConsumerGroupDetails {
	return schema.ConsumerGroupDetails{
		GroupInfo: schema.GroupInfo(d.GroupInfo),
		Members:   each(d.Members, func(m GroupMember) schema.GroupMember { return schema.GroupMember(m) }),
	}
}
