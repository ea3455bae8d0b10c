package schema

import (
	"galgo"
	"galgo/internal/message/codec"
)

// topicOptionsStateVersion is the format below.
const topicOptionsStateVersion = 1

// topicOptionsConfigsVersion is written only for a topic with Kafka's configs.
const topicOptionsConfigsVersion = 2

// AppendState appends the complete options for the log or a snapshot. This encoding is not part of
// the client protocol, whose two blocks do not show the effective value of an option that was
// updated to "server default".
//
//	off  size  field
//	  0     1  version      1, or 2 with Kafka's configs
//	  1     1  compression
//	  2     1  flags        bit 0 enforce_fsync, bit 1 preallocate_segments, from level 7 bit 2: normalized
//	  3     1  reserved     0
//	  4     4  messages required to save
//	  8     8  message expiry; never if normalized
//	 16     8  max topic size; if normalized, only a limit of the whole topic
//	 24     8  segment size
//	 32     8  size of messages required to save
//	 40     4  length of the explicit block
//	 44        explicit block, in the order of keys; it alone has the options above level 1
//	      4+n  Kafka's configs, in version 2: lines of name=value, 1 to 8192 bytes, and from level 7 what storedMax adds
func (o *TopicOptions) AppendState(b []byte) []byte {
	flags := byte(0)
	if o.EnforceFsync {
		flags |= 1
	}
	if o.PreallocateSegments {
		flags |= 2
	}
	if o.normalized {
		flags |= 4
	}
	start := len(b)
	b = append(b, topicOptionsStateVersion, byte(o.Compression), flags, 0)
	b = le.AppendUint32(b, o.MessagesRequiredToSave)
	for _, v := range [...]uint64{o.expiry, o.topicSize, o.SegmentSize, o.SizeOfMessagesRequiredToSave} {
		b = le.AppendUint64(b, v)
	}
	b = codec.AppendBytes32(b, o.AppendExplicit(nil))
	if o.Configs == "" {
		return b
	}
	b[start] = topicOptionsConfigsVersion
	return codec.AppendBytes32(b, []byte(o.Configs))
}

// DecodeTopicOptionsState reads what AppendState wrote off the front of b and
// returns the rest. It accepts nothing that AppendState would not write.
func DecodeTopicOptionsState(b []byte) (o TopicOptions, rest []byte, err error) {
	c := codec.NewReader("topic options state", b)
	version := c.Uint8("version")
	if version != topicOptionsStateVersion && version != topicOptionsConfigsVersion {
		c.Fail("version", "unknown version")
	}
	o.Compression = galgo.CompressionAlgorithm(c.Uint8("compression"))
	if o.Compression != galgo.CompressionNone && o.Compression != galgo.CompressionGzip {
		c.Fail("compression", "unknown algorithm")
	}
	flags := c.Uint8("flags")
	if flags > 7 {
		c.Fail("flags", "unknown flag")
	}
	o.EnforceFsync, o.PreallocateSegments, o.normalized = flags&1 != 0, flags&2 != 0, flags&4 != 0
	c.Zeros("reserved", 1)
	o.MessagesRequiredToSave = c.Uint32("messages required to save")
	o.expiry, o.topicSize = c.Uint64("message expiry"), c.Uint64("max topic size")
	o.SegmentSize, o.SizeOfMessagesRequiredToSave = c.Uint64("segment size"), c.Uint64("size of messages required to save")
	readExplicitBlock(&c, &o)
	if version == topicOptionsConfigsVersion {
		o.Configs = TopicConfigs(c.Bytes32("Kafka's configs"))
		if o.Configs == "" || len(o.Configs) > o.Configs.storedMax() {
			c.Fail("Kafka's configs", "empty or too long")
		}
	}
	if o.normalized && (o.expiry != galgo.Never || o.Compression != galgo.CompressionNone) {
		c.Fail("flags", "normalized options have a second copy of a config")
	}
	rest = c.Rest()
	if c.Err() != nil {
		return TopicOptions{}, nil, c.Err()
	}
	return o, rest, nil
}

func readExplicitBlock(c *codec.Reader, o *TopicOptions) {
	entries, err := c.Options32("explicit options").Entries()
	if c.Err() == nil && err != nil {
		c.Fail("explicit options", err.Error())
	}
	next := 0
	for _, e := range entries {
		i, ok := optionIndex(string(e.Key.Data))
		if !ok || i < next {
			c.Fail("explicit options", "key that is unknown or out of order")
			return
		}
		if spec := optionSpecs[i]; spec.isSparse() {
			if _, err := spec.set(o, e.Value); err != nil {
				c.Fail("explicit options", spec.Option+": "+err.Error())
			}
		}
		o.send(i, e.Value)
		next = i + 1
	}
}
