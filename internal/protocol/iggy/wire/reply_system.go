package wire

import (
	"galgo"
	"galgo/internal/message/codec"
)

// The reply bodies below exclude the result section, which schema.AppendResultOK adds and
// ParseReply removes.

// RegisterReply is the response to a login: [u32 user][u64 session][u32 version][name].
type RegisterReply struct {
	UserID        uint32
	Session       uint64 // above 0, to be sent in every header from now on
	Protocol      Version
	ServerVersion string // 1..255 bytes
}

// Append appends the payload of the reply.
func (r RegisterReply) Append(b []byte) []byte {
	b = le.AppendUint32(b, r.UserID)
	b = le.AppendUint64(b, r.Session)
	b = le.AppendUint32(b, uint32(r.Protocol))
	return codec.AppendBytes8(b, r.ServerVersion)
}

// DecodeRegisterReply reads the payload; a session of 0 is refused.
func DecodeRegisterReply(body []byte) (RegisterReply, error) {
	c := codec.NewReader("sign-in reply", body)
	r := RegisterReply{UserID: c.Uint32("user"), Session: c.Uint64("session")}
	if c.Err() == nil && r.Session == 0 {
		c.Fail("session", "session 0")
	}
	r.Protocol = Version(c.Uint32("protocol version"))
	r.ServerVersion = c.Name("server version")
	if err := c.End(); err != nil {
		return RegisterReply{}, err
	}
	return r, nil
}

// CacheMetric holds the cache statistics of a partition. galgo sends none.
type CacheMetric struct {
	StreamID    uint32
	TopicID     uint32
	PartitionID uint32
	Hits        uint64
	Misses      uint64
	HitRatio    float32
}

const cacheMetricSize = 32

// Stats is the response to the stats command. Sizes are bytes, times µs, usages percent.
type Stats struct {
	ProcessID           uint32
	CPUUsage            float32
	TotalCPUUsage       float32
	MemoryUsage         uint64
	TotalMemory         uint64
	AvailableMemory     uint64
	RunTime             uint64
	StartTime           uint64
	ReadBytes           uint64
	WrittenBytes        uint64
	MessagesSize        uint64
	StreamsCount        uint32
	TopicsCount         uint32
	PartitionsCount     uint32
	SegmentsCount       uint32
	MessagesCount       uint64
	ClientsCount        uint32
	ConsumerGroupsCount uint32
	Hostname            string
	OSName              string
	OSVersion           string
	KernelVersion       string
	ServerVersion       string
	ServerSemver        uint32 // see Semver; 0 is unknown
	CacheMetrics        []CacheMetric
	ThreadsCount        uint32
	FreeDiskSpace       uint64
	TotalDiskSpace      uint64

	OpenFiles, OpenFilesLimit uint64 // only in protocol 0.12; see Layout
}

// Semver is a server's version as Stats has it: three decimal digits each for minor
// and patch.
func Semver(major, minor, patch uint32) uint32 { return major*1_000_000 + minor*1000 + patch }

func (s Stats) Append(b []byte) []byte {
	b = le.AppendUint32(b, s.ProcessID)
	b = codec.AppendFloat32(codec.AppendFloat32(b, s.CPUUsage), s.TotalCPUUsage)
	for _, v := range [...]uint64{s.MemoryUsage, s.TotalMemory, s.AvailableMemory, s.RunTime, s.StartTime, s.ReadBytes, s.WrittenBytes, s.MessagesSize} {
		b = le.AppendUint64(b, v)
	}
	for _, v := range [...]uint32{s.StreamsCount, s.TopicsCount, s.PartitionsCount, s.SegmentsCount} {
		b = le.AppendUint32(b, v)
	}
	b = le.AppendUint64(b, s.MessagesCount)
	b = le.AppendUint32(b, s.ClientsCount)
	b = le.AppendUint32(b, s.ConsumerGroupsCount)
	for _, v := range [...]string{s.Hostname, s.OSName, s.OSVersion, s.KernelVersion, s.ServerVersion} {
		b = codec.AppendBytes32(b, v)
	}
	b = le.AppendUint32(b, s.ServerSemver)
	b = le.AppendUint32(b, uint32(len(s.CacheMetrics)))
	for _, m := range s.CacheMetrics {
		b = le.AppendUint32(le.AppendUint32(le.AppendUint32(b, m.StreamID), m.TopicID), m.PartitionID)
		b = codec.AppendFloat32(le.AppendUint64(le.AppendUint64(b, m.Hits), m.Misses), m.HitRatio)
	}
	b = le.AppendUint32(b, s.ThreadsCount)
	return le.AppendUint64(le.AppendUint64(b, s.FreeDiskSpace), s.TotalDiskSpace)
}

func DecodeStats(body []byte) (Stats, error) {
	c := codec.NewReader("stats", body)
	s := Stats{
		ProcessID: c.Uint32("process id"), CPUUsage: c.Float32("cpu usage"), TotalCPUUsage: c.Float32("total cpu usage"),
		MemoryUsage: c.Uint64("memory"), TotalMemory: c.Uint64("total memory"), AvailableMemory: c.Uint64("available memory"),
		RunTime: c.Uint64("run time"), StartTime: c.Uint64("start time"),
		ReadBytes: c.Uint64("read bytes"), WrittenBytes: c.Uint64("written bytes"), MessagesSize: c.Uint64("messages size"),
		StreamsCount: c.Uint32("streams"), TopicsCount: c.Uint32("topics"),
		PartitionsCount: c.Uint32("partitions"), SegmentsCount: c.Uint32("segments"),
		MessagesCount: c.Uint64("messages"), ClientsCount: c.Uint32("clients"), ConsumerGroupsCount: c.Uint32("consumer groups"),
		Hostname: c.String32("hostname"), OSName: c.String32("os name"), OSVersion: c.String32("os version"),
		KernelVersion: c.String32("kernel version"), ServerVersion: c.String32("server version"),
		ServerSemver: c.Uint32("server semver"),
	}
	for range c.Count("cache metrics", cacheMetricSize) {
		s.CacheMetrics = append(s.CacheMetrics, CacheMetric{
			StreamID: c.Uint32("stream"), TopicID: c.Uint32("topic"), PartitionID: c.Uint32("partition"),
			Hits: c.Uint64("hits"), Misses: c.Uint64("misses"), HitRatio: c.Float32("hit ratio"),
		})
	}
	s.ThreadsCount = c.Uint32("threads")
	s.FreeDiskSpace, s.TotalDiskSpace = c.Uint64("free disk"), c.Uint64("total disk")
	if err := c.End(); err != nil {
		return Stats{}, err
	}
	return s, nil
}

// OptionDescription describes an option: [name][u8 kind][u32 length, default][str32 description].
type OptionDescription struct {
	Key         string
	Default     galgo.Value // data alias the body
	Description string
}

// AppendOptionDescriptions appends [u32 count] and the descriptions.
func AppendOptionDescriptions(b []byte, options []OptionDescription) []byte {
	b = le.AppendUint32(b, uint32(len(options)))
	for _, o := range options {
		b = append(codec.AppendBytes8(b, o.Key), byte(o.Default.Kind))
		b = codec.AppendBytes32(codec.AppendBytes32(b, o.Default.Data), o.Description)
	}
	return b
}

func DecodeOptionDescriptions(body []byte) ([]OptionDescription, error) {
	c := codec.NewReader("option descriptions", body)
	const least = 2 + 1 + 4 + 4
	var options []OptionDescription
	for range c.Count("count", least) {
		options = append(options, OptionDescription{
			Key:         c.Name("key"),
			Default:     galgo.Value{Kind: galgo.ValueKind(c.Uint8("kind")), Data: c.Bytes32("default")},
			Description: c.String32("description"),
		})
	}
	if err := c.End(); err != nil {
		return nil, err
	}
	return options, nil
}

// DescribeOptions returns the options of a scope. Only topics have any.
func DescribeOptions(scope galgo.OptionScope) []OptionDescription {
	if scope != galgo.ScopeTopic {
		return nil
	}
	var options []OptionDescription
	for _, o := range galgo.TopicOptionCatalogue() {
		options = append(options, OptionDescription{Key: o.Key, Default: o.Default, Description: o.Description})
	}
	return options
}
