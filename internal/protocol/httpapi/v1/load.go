package v1

import (
	"fmt"

	"galgo/internal/broker"
)

// load is what one node uses and has served.
type load struct {
	Time      timestamp  `json:"time"`
	StartedAt timestamp  `json:"started_at"`
	Clients   uint64     `json:"clients"`
	Disk      diskLoad   `json:"disk"`
	Memory    memoryLoad `json:"memory"`
	Traffic   traffic    `json:"traffic"`
}

type diskLoad struct {
	Free  uint64 `json:"free"`
	Total uint64 `json:"total"`
}

type memoryLoad struct {
	Process   uint64 `json:"process"`
	Available uint64 `json:"available"`
	Total     uint64 `json:"total"`
}

type traffic struct {
	MessagesIn  uint64 `json:"messages_in,string"`
	MessagesOut uint64 `json:"messages_out,string"`
	BytesIn     uint64 `json:"bytes_in,string"`
	BytesOut    uint64 `json:"bytes_out,string"`
}

func loadOf(l *broker.Load) *load {
	if l == nil {
		return nil
	}
	return &load{
		timestamp(l.Time), timestamp(l.StartTime), l.Clients, diskLoad{l.DiskFree, l.DiskTotal},
		memoryLoad{l.MemoryProcess, l.MemoryAvailable, l.MemoryTotal}, traffic{l.MessagesIn, l.MessagesOut, l.BytesIn, l.BytesOut},
	}
}

func (o *overview) checkLoad(node string, l *load) {
	about := subject{Node: node}
	if free := 100 * l.Disk.Free; free < diskLowPercent*l.Disk.Total {
		severity := severityWarning
		if free < diskFullPercent*l.Disk.Total {
			severity = severityError
		}
		reason := fmt.Sprintf("%d %% of the disk of node %q is free; when it is full, the node refuses new messages", free/l.Disk.Total, node)
		o.report(severity, "disk_low", about, reason, "enlarge it, purge topics, or set their message_expiry or max_topic_size")
	}
	if free := 100 * l.Memory.Available; free < memoryPercent*l.Memory.Total {
		reason := fmt.Sprintf("%d %% of the memory of the machine or container of node %q is available", free/l.Memory.Total, node)
		o.report(severityWarning, "memory_low", about, reason, "lower system.memory_budget, give the container more, or move other programs away")
	}
}
