package cli

import (
	"context"

	"galgo/client"
	"galgo/internal/api/when"
	"galgo/internal/cli/human"
	"galgo/internal/observe/problem"
)

func statsCommand() *command {
	return &command{
		use: "stats", short: "Show the statistics of a server", args: exactly(0), connects: true,
		run: func(ctx context.Context, e *env, _ []string) error {
			return e.with(ctx, func(ctx context.Context, c *client.Client) error {
				s, err := c.Stats(ctx)
				if err != nil {
					return err
				}
				shown := statsOf(s)
				gaps := queryProblems(ctx, c).of(problem.Unavailable, problem.NoQuorum, problem.Behind, problem.Unknown)
				shown.Incomplete = len(gaps) > 0
				err = e.print(shown, statsTable(s))
				if shown.Incomplete {
					e.say("Warning: the segments, the messages and their size may leave out partitions. %s", gaps.lines()[0])
				}
				return err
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
	Incomplete      bool    `json:"incomplete,omitempty"` // The last three may leave out partitions.
}

func statsOf(s client.Stats) stats {
	return stats{
		ServerVersion: s.ServerVersion, Hostname: s.Hostname, OSName: s.OSName, OSVersion: s.OSVersion, KernelVersion: s.KernelVersion,
		ProcessID: s.ProcessID, StartTime: when.Timestamp(s.StartTime), RunTimeMicros: s.RunTime, Threads: s.ThreadsCount,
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
	t.add("Started", dateCell(s.StartTime))
	t.add("Run time", dualCell{human.PlainDuration(s.RunTime), human.Age(s.RunTime / 1e6)})
	t.add("Threads", numberCell(uint64(s.ThreadsCount)))
	t.add(inPercent("CPU usage"), percentCell(s.CPUUsage))
	t.add(inPercent("CPU usage of the machine"), percentCell(s.TotalCPUUsage))
	t.add(inBytes("Memory usage"), sizeCell(s.MemoryUsage))
	t.add(inBytes("Memory of the machine"), sizeCell(s.TotalMemory))
	t.add(inBytes("Memory available"), sizeCell(s.AvailableMemory))
	t.add(inBytes("Read"), sizeCell(s.ReadBytes))
	t.add(inBytes("Written"), sizeCell(s.WrittenBytes))
	t.add(inBytes("Disk free"), sizeCell(s.FreeDiskSpace))
	t.add(inBytes("Disk"), sizeCell(s.TotalDiskSpace))
	t.add("Clients", numberCell(uint64(s.ClientsCount)))
	t.add("Consumer groups", numberCell(uint64(s.ConsumerGroupsCount)))
	t.add("Streams", numberCell(uint64(s.StreamsCount)))
	t.add("Topics", numberCell(uint64(s.TopicsCount)))
	t.add("Partitions", numberCell(uint64(s.PartitionsCount)))
	t.add("Segments", numberCell(uint64(s.SegmentsCount)))
	t.add("Messages", numberCell(s.MessagesCount))
	t.add(inBytes("Size of messages"), sizeCell(s.MessagesSize))
	return t
}
