package backend

// Stats are the statistics of a node, its process and its machine. Sizes are in bytes, times in µs,
// and CPU usage in percent.
type Stats struct {
	ProcessID       uint32
	CPUUsage        float32
	TotalCPUUsage   float32
	MemoryUsage     uint64
	TotalMemory     uint64
	AvailableMemory uint64
	RunTime         uint64
	StartTime       uint64
	ReadBytes       uint64
	WrittenBytes    uint64
	ThreadsCount    uint32
	FreeDiskSpace   uint64
	TotalDiskSpace  uint64
	OpenFiles       uint64 // 0 if the system does not say
	OpenFilesLimit  uint64
	Hostname        string
	OSName          string
	OSVersion       string
	KernelVersion   string
	ServerVersion   string

	// The broker fills in the following fields. A Backend leaves them zero.
	MessagesSize        uint64
	MessagesCount       uint64
	StreamsCount        uint32
	TopicsCount         uint32
	PartitionsCount     uint32
	SegmentsCount       uint32
	ClientsCount        uint32
	ConsumerGroupsCount uint32
}
