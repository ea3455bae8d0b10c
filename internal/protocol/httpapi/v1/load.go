package v1

import "galgo/internal/broker"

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
