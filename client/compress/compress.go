// Package compress has the values for the Compression of a client.WriterConfig. It is apart from the client, so that
// only programs that compress depend on the libraries.
package compress

import "galgo/internal/message/compression"

// Codec is a compression format. Its zero value compresses nothing.
type Codec uint8

// The codecs. Zstd suits most data; LZ4 and Snappy take less CPU and save less.
const (
	Gzip   = Codec(compression.Gzip)
	Snappy = Codec(compression.Snappy)
	LZ4    = Codec(compression.LZ4)
	Zstd   = Codec(compression.Zstd)
)

// Compress implements client.Compressor.
func (c Codec) Compress(buffer, plain []byte) (compressed []byte, codec uint8) {
	if c < Gzip || c > Zstd {
		return plain, uint8(compression.None)
	}
	return compression.Codec(c).Compress(buffer, plain), uint8(c)
}
