package codec

import (
	"slices"
	"strconv"

	"galgo"
)

// Permissions on the wire: ten flags of one byte, then
//
//	u8 has streams; per stream
//	  u32 id, six flags, u8 has topics; per topic
//	    u32 id, four flags, u8 has next topic
//	  u8 has next stream
//
// Any order is accepted and kept. An id that comes twice is refused, since rights
// that contradict each other have no meaning.

// PermissionsMax limits the encoded permissions of a user, in bytes. The protocol's only limit is
// the frame size, but each encoded byte takes ten in memory, and stream permissions make longer
// lists unnecessary.
const PermissionsMax = 64 << 10

// PermissionsSize is the length of the encoding of p.
func PermissionsSize(p *galgo.Permissions) int {
	n := 11 + 12*len(p.Streams)
	for i := range p.Streams {
		n += 9 * len(p.Streams[i].Topics)
	}
	return n
}

// appendFlags writes one byte for each flag.
func appendFlags(b []byte, flags ...bool) []byte {
	for _, f := range flags {
		b = AppendBool(b, f)
	}
	return b
}

// AppendPermissions appends the encoding of p. Permissions that galgo stores must be sorted first;
// see galgo.Permissions.Sort.
func AppendPermissions(b []byte, p galgo.Permissions) []byte {
	g := p.Global
	b = appendFlags(b, g.ManageServers, g.ReadServers, g.ManageUsers, g.ReadUsers, g.ManageStreams,
		g.ReadStreams, g.ManageTopics, g.ReadTopics, g.PollMessages, g.SendMessages, len(p.Streams) > 0)
	for i := range p.Streams {
		s := &p.Streams[i]
		b = le.AppendUint32(b, s.StreamID)
		b = appendFlags(b, s.ManageStream, s.ReadStream, s.ManageTopics, s.ReadTopics, s.PollMessages, s.SendMessages, len(s.Topics) > 0)
		for j, t := range s.Topics {
			b = le.AppendUint32(b, t.TopicID)
			b = appendFlags(b, t.ManageTopic, t.ReadTopic, t.PollMessages, t.SendMessages, j+1 < len(s.Topics))
		}
		b = AppendBool(b, i+1 < len(p.Streams))
	}
	return b
}

// DecodePermissions decodes permissions, which must fill b exactly.
func DecodePermissions(b []byte) (galgo.Permissions, error) {
	c := NewReader("permissions", b)
	p := c.permissions()
	if err := c.End(); err != nil {
		return galgo.Permissions{}, err
	}
	return p, nil
}

func (c *Reader) permissions() galgo.Permissions {
	p := galgo.Permissions{Global: galgo.GlobalPermissions{
		ManageServers: c.Bool("manage servers"), ReadServers: c.Bool("read servers"),
		ManageUsers: c.Bool("manage users"), ReadUsers: c.Bool("read users"),
		ManageStreams: c.Bool("manage streams"), ReadStreams: c.Bool("read streams"),
		ManageTopics: c.Bool("manage topics"), ReadTopics: c.Bool("read topics"),
		PollMessages: c.Bool("poll messages"), SendMessages: c.Bool("send messages"),
	}}
	var ids []uint32
	for more := c.Bool("has streams"); more && c.err == nil; more = c.Bool("has next stream") {
		p.Streams = append(p.Streams, c.streamPermissions())
		ids = append(ids, p.Streams[len(p.Streams)-1].StreamID)
	}
	c.distinct("stream", ids)
	return p
}

func (c *Reader) streamPermissions() galgo.StreamPermissions {
	s := galgo.StreamPermissions{
		StreamID:     c.Uint32("stream"),
		ManageStream: c.Bool("manage stream"), ReadStream: c.Bool("read stream"),
		ManageTopics: c.Bool("manage topics"), ReadTopics: c.Bool("read topics"),
		PollMessages: c.Bool("poll messages"), SendMessages: c.Bool("send messages"),
	}
	var ids []uint32
	for more := c.Bool("has topics"); more && c.err == nil; more = c.Bool("has next topic") {
		t := galgo.TopicPermissions{
			TopicID:     c.Uint32("topic"),
			ManageTopic: c.Bool("manage topic"), ReadTopic: c.Bool("read topic"),
			PollMessages: c.Bool("poll messages"), SendMessages: c.Bool("send messages"),
		}
		s.Topics = append(s.Topics, t)
		ids = append(ids, t.TopicID)
	}
	c.distinct("topic", ids)
	return s
}

func (c *Reader) distinct(field string, ids []uint32) {
	slices.Sort(ids)
	for i := 1; i < len(ids); i++ {
		if ids[i] == ids[i-1] {
			c.Fail(field, "permissions for "+strconv.FormatUint(uint64(ids[i]), 10)+" occur twice")
		}
	}
}

// AppendFlaggedPermissions writes a flag and, if there are permissions, their
// length and encoding.
func AppendFlaggedPermissions(b []byte, p *galgo.Permissions) []byte {
	if p == nil {
		return append(b, 0)
	}
	b = le.AppendUint32(append(b, 1), 0)
	start := len(b)
	b = AppendPermissions(b, *p)
	le.PutUint32(b[start-4:], uint32(len(b)-start))
	return b
}

// Permissions reads a flag and, if it is 1, length-prefixed permissions. For any other flag it
// returns nil.
func (c *Reader) Permissions() *galgo.Permissions {
	if c.Uint8("permissions flag") != 1 {
		return nil
	}
	return c.SizedPermissions()
}

// SizedPermissions reads permissions with a 4-byte length prefix.
func (c *Reader) SizedPermissions() *galgo.Permissions {
	at := c.off + 4
	encoded := c.Bytes32("permissions")
	if c.err != nil {
		return nil
	}
	if len(encoded) > PermissionsMax {
		c.failAt(at, "permissions", strconv.Itoa(len(encoded))+" bytes, limit "+strconv.Itoa(PermissionsMax)+": give rights on streams instead of single topics")
		return nil
	}
	p, err := DecodePermissions(encoded)
	if err != nil {
		c.failAt(at, "permissions", err.Error())
		return nil
	}
	return &p
}
