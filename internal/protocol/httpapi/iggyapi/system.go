package iggyapi

import (
	"net/http"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/protocol/httpapi"
	"galgo/internal/protocol/iggy/wire"
)

func ping(r *httpapi.Request) error {
	return r.Bytes(http.StatusOK, "text/plain; charset=utf-8", []byte("pong"))
}

// respondFromNode is respondOne for data about this node. It needs no quorum.
func respondFromNode[T, J any](p *params, as func(T) J, find func(*broker.Query) (T, galgo.Code)) error {
	if p.err != nil {
		return p.err
	}
	q := p.r.Conn.QueryNode(p.r.Context(), p.r.Session)
	defer q.Done()
	found, code := find(q)
	if code != galgo.CodeOK {
		return p.r.Refusal(code)
	}
	return p.r.JSON(http.StatusOK, as(found))
}

func getStats(r *httpapi.Request) error {
	return respondFromNode(paramsOf(r), statsOf, func(q *broker.Query) (backend.Stats, galgo.Code) {
		s, _, code := q.Stats()
		return s, code
	})
}

func statsOf(s backend.Stats) map[string]any {
	return map[string]any{
		"process_id": s.ProcessID, "cpu_usage": s.CPUUsage, "total_cpu_usage": s.TotalCPUUsage, "threads_count": s.ThreadsCount,
		"memory_usage": size(s.MemoryUsage), "total_memory": size(s.TotalMemory), "available_memory": size(s.AvailableMemory),
		"run_time": s.RunTime, "start_time": s.StartTime, "read_bytes": size(s.ReadBytes), "written_bytes": size(s.WrittenBytes),
		"free_disk_space": size(s.FreeDiskSpace), "total_disk_space": size(s.TotalDiskSpace),
		"messages_size_bytes": size(s.MessagesSize), "messages_count": s.MessagesCount,
		"streams_count": s.StreamsCount, "topics_count": s.TopicsCount, "partitions_count": s.PartitionsCount, "segments_count": s.SegmentsCount,
		"clients_count": s.ClientsCount, "consumer_groups_count": s.ConsumerGroupsCount,
		"hostname": s.Hostname, "os_name": s.OSName, "os_version": s.OSVersion, "kernel_version": s.KernelVersion,
		"iggy_server_version": s.ServerVersion, "iggy_server_semver": wire.SemverOf(s.ServerVersion), "cache_metrics": struct{}{},
	}
}

type cluster struct {
	Name  string        `json:"name"`
	Nodes []clusterNode `json:"nodes"`
}

type clusterNode struct {
	ReplicaID uint8     `json:"replica_id"`
	Name      string    `json:"name"`
	IP        string    `json:"ip"`
	Endpoints endpoints `json:"endpoints"`
	Role      string    `json:"role"`
	Status    string    `json:"status"`
}

type endpoints struct {
	TCP             uint16 `json:"tcp"`
	QUIC            uint16 `json:"quic"`
	HTTP            uint16 `json:"http"`
	WebSocket       uint16 `json:"websocket"`
	CSharpWebSocket uint16 `json:"web_socket"`
}

func getCluster(r *httpapi.Request) error {
	membership := r.Conn.Cluster()
	return r.JSON(http.StatusOK, cluster{membership.Name, each(membership.Nodes, func(n backend.Node) clusterNode {
		ports := endpoints{n.TCP, n.QUIC, n.HTTP, n.WebSocket, n.WebSocket}
		return clusterNode{uint8(n.Replica), n.Name, n.Address, ports, wire.NodeRole(n.Role).String(), wire.NodeStatus(n.Status).String()}
	})})
}
