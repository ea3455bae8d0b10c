package compression

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"testing"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
)

// streamedZstd is a frame that names a window of 128 MiB and no size, as Java's producer writes it at level 22.
func streamedZstd(t *testing.T, plain []byte) []byte {
	var out bytes.Buffer
	w, err := zstd.NewWriter(&out, zstd.WithWindowSize(1<<20), zstd.WithEncoderConcurrency(1))
	if err != nil {
		t.Fatal(err)
	}
	w.Write(plain)
	w.Flush()
	w.Close()
	out.Bytes()[5] = (27 - 10) << 3 // the window descriptor
	return out.Bytes()
}

func TestHeadersDoNotDecideWhatIsAllocated(t *testing.T) {
	for _, tc := range []struct {
		codec      Codec
		compressed []byte
		want       error
	}{
		{Zstd, streamedZstd(t, []byte("ten small records")), nil},
		{Snappy, append(binary.AppendUvarint(nil, 60<<20), 0, 'x'), s2.ErrCorrupt},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := tc.codec.Decompress(nil, tc.compressed, 64<<20)
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 4<<20 || !errors.Is(err, tc.want) {
			t.Errorf("%s: %d bytes allocated %d MiB; %v", tc.codec, len(tc.compressed), allocated>>20, err)
		}
	}
}

func TestZstdOfEverySizeUpToTheLimit(t *testing.T) {
	const limit = 3 << 20
	var text []byte
	for i := 0; len(text) <= limit; i++ {
		text = fmt.Appendf(text, "%0200d", i)
	}
	for _, size := range []int{1, 400 << 10, 512 << 10, 600 << 10, 2 << 20, 2400 << 10, limit, limit + 1} {
		plain := text[:size]
		twoFrames := append(streamedZstd(t, plain[:size-size/2]), Zstd.Compress(nil, plain[size-size/2:])...)
		for _, compressed := range [][]byte{streamedZstd(t, plain), Zstd.Compress(nil, plain), twoFrames} {
			got, err := Zstd.Decompress(nil, compressed, limit)
			if size > limit && !errors.Is(err, ErrTooLarge) || size <= limit && (err != nil || !bytes.Equal(got, plain)) {
				t.Errorf("%d bytes: got %d, %v", size, len(got), err)
			}
		}
	}
}

func TestBytesThatSomeClientsCannotDecompress(t *testing.T) {
	small, large := bytes.Repeat([]byte("galgo "), 1000), bytes.Repeat([]byte("galgo "), 200_000)
	lz4 := LZ4.Compress(nil, small)
	for name, c := range map[string]struct {
		codec      Codec
		compressed []byte
		portable   bool
	}{
		"LZ4":                       {LZ4, lz4, true},
		"LZ4 with an empty block":   {LZ4, slices.Concat(lz4[:7], []byte{0, 0, 0, 0x80}, lz4[7:]), false},
		"zstd with its size":        {Zstd, Zstd.Compress(nil, large), true},
		"small zstd without a size": {Zstd, streamedZstd(t, small), true},
		"large zstd without a size": {Zstd, streamedZstd(t, large), false},
		"gzip with an empty member": {Gzip, append(Gzip.Compress(nil, nil), Gzip.Compress(nil, small)...), false},
		"snappy of a later version": {Snappy, slices.Concat([]byte(xerialMagic+"\x00\x00\x00\x02\x00\x00\x00\x02\x00\x00\x00\x03"), []byte("\x01\x00x")), false},
	} {
		if _, portable, err := c.codec.DecompressProduced(nil, c.compressed, len(large)); err != nil || portable != c.portable {
			t.Errorf("%s: portable %v; %v", name, portable, err)
		}
	}
}
