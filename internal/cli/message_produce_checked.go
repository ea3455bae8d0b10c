package cli

import (
	"encoding/binary"

	"galgo"
)

const (
	checkedBytesMax   = 64 << 20
	checkedChunkBytes = 1 << 20
)

// checkedRecords keeps the keys and values that the check of a file has encoded by a schema, so that sending need not
// encode them again. It keeps those at the start of the file, up to checkedBytesMax.
type checkedRecords struct {
	chunks [][]byte
	bytes  int
}

func (c *checkedRecords) keep(r *galgo.Record) {
	size := len(r.Key) + len(r.Value) + 2*binary.MaxVarintLen32
	c.bytes += size
	if c.bytes > checkedBytesMax {
		return
	}
	last := len(c.chunks) - 1
	if last < 0 || cap(c.chunks[last])-len(c.chunks[last]) < size {
		c.chunks, last = append(c.chunks, make([]byte, 0, max(size, checkedChunkBytes))), last+1
	}
	c.chunks[last] = appendNullable(appendNullable(c.chunks[last], r.Key), r.Value)
}

// take gives a record the next key and value, and reports whether those were kept.
func (c *checkedRecords) take(r *galgo.Record) bool {
	if len(c.chunks) == 0 {
		return false
	}
	rest := c.chunks[0]
	r.Key, rest = cutNullable(rest)
	r.Value, rest = cutNullable(rest)
	c.chunks[0] = rest
	if len(rest) == 0 {
		c.chunks[0], c.chunks = nil, c.chunks[1:]
	}
	return true
}

// appendNullable keeps nil apart from empty, because an empty key is a key.
func appendNullable(b, data []byte) []byte {
	if data == nil {
		return append(b, 0)
	}
	return append(binary.AppendUvarint(b, uint64(len(data))+1), data...)
}

func cutNullable(b []byte) (data, rest []byte) {
	n, width := binary.Uvarint(b)
	if n == 0 {
		return nil, b[width:]
	}
	end := width + int(n-1)
	return b[width:end:end], b[end:]
}
