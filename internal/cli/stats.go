package cli

import (
	"context"
	"fmt"

	"galgo/client"
)

func statsCommand() *command {
	return &command{
		use: "stats", short: "Show the numbers of a server", args: exactly(0), connects: true,
		run: func(ctx context.Context, e *env, _ []string) error {
			return e.with(ctx, func(ctx context.Context, c *client.Client) error {
				s, err := c.Stats(ctx)
				if err != nil {
					return err
				}
				return e.print(statsOf(s), statsTable(s))
			})
		},
	}
}

type stats struct {
	ServerVersion   string  `json:"server_version"`
	Hostname        string  `json:"hostname"`
	OSName          string  `json:"os_name"`
	OSVersion       string  `json:"os_version"`
	KernelVersion   string  `json:"kernel_version"`
	ProcessID       uint32  `json:"process_id"`
	StartTime       string  `json:"start_time"`
	RunTimeMicros   uint64  `json:"run_time_us"`
	Threads         uint32  `json:"threads"`
	CPUPercent      float32 `json:"cpu_usage_percent"`
	TotalCPUPercent float32 `json:"total_cpu_usage_percent"`
	Memory          uint64  `json:"memory_usage_bytes"`
	TotalMemory     uint64  `json:"total_memory_bytes"`
	AvailableMemory uint64  `json:"available_memory_bytes"`
	ReadBytes       uint64  `json:"read_bytes"`
	WrittenBytes    uint64  `json:"written_bytes"`
	FreeDisk        uint64  `json:"free_disk_bytes"`
	TotalDisk       uint64  `json:"total_disk_bytes"`
	Clients         uint32  `json:"clients"`
	ConsumerGroups  uint32  `json:"consumer_groups"`
	Streams         uint32  `json:"streams"`
	Topics          uint32  `json:"topics"`
	Partitions      uint32  `json:"partitions"`
	Segments        uint32  `json:"segments"`
	Messages        uint64  `json:"messages"`
	MessagesSize    uint64  `json:"messages_size_bytes"`
}

func statsOf(s client.Stats) stats {
	return stats{
		ServerVersion: s.ServerVersion, Hostname: s.Hostname, OSName: s.OSName, OSVersion: s.OSVersion, KernelVersion: s.KernelVersion,
		ProcessID: s.ProcessID, StartTime: timeOf(s.StartTime), RunTimeMicros: s.RunTime, Threads: s.ThreadsCount,
		CPUPercent: s.CPUUsage, TotalCPUPercent: s.TotalCPUUsage,
		Memory: s.MemoryUsage, TotalMemory: s.TotalMemory, AvailableMemory: s.AvailableMemory,
		ReadBytes: s.ReadBytes, WrittenBytes: s.WrittenBytes, FreeDisk: s.FreeDiskSpace, TotalDisk: s.TotalDiskSpace,
		Clients: s.ClientsCount, ConsumerGroups: s.ConsumerGroupsCount,
		Streams: s.StreamsCount, Topics: s.TopicsCount, Partitions: s.PartitionsCount, Segments: s.SegmentsCount,
		Messages: s.MessagesCount, MessagesSize: s.MessagesSize,
	}
}

func statsTable(s client.Stats) table {
	t := table{{"Property", "Value"}}
	t.add("Server version", s.ServerVersion)
	t.add("Hostname", s.Hostname)
	t.add("OS", s.OSName+" "+s.OSVersion)
	t.add("Kernel", s.KernelVersion)
	t.add("Process ID", s.ProcessID)
	t.add("Started", dateOf(s.StartTime))
	t.add("Run time", ageInWords(s.RunTime/1e6))
	t.add("Threads", grouped(uint64(s.ThreadsCount)))
	t.add("CPU usage", fmt.Sprintf("%.1f %%", s.CPUUsage))
	t.add("CPU usage of the machine", fmt.Sprintf("%.1f %%", s.TotalCPUUsage))
	t.add("Memory usage", sizeOf(s.MemoryUsage))
	t.add("Memory of the machine", sizeOf(s.TotalMemory))
	t.add("Memory available", sizeOf(s.AvailableMemory))
	t.add("Read", sizeOf(s.ReadBytes))
	t.add("Written", sizeOf(s.WrittenBytes))
	t.add("Disk free", sizeOf(s.FreeDiskSpace))
	t.add("Disk", sizeOf(s.TotalDiskSpace))
	t.add("Clients", grouped(uint64(s.ClientsCount)))
	t.add("Consumer groups", grouped(uint64(s.ConsumerGroupsCount)))
	t.add("Streams", grouped(uint64(s.StreamsCount)))
	t.add("Topics", grouped(uint64(s.TopicsCount)))
	t.add("Partitions", grouped(uint64(s.PartitionsCount)))
	t.add("Segments", grouped(uint64(s.SegmentsCount)))
	t.add("Messages", grouped(s.MessagesCount))
	t.add("Size of messages", sizeOf(s.MessagesSize))
	return t
}
