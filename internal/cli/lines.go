package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
)

// readLine returns a line with its line feed, or the rest of the input and io.EOF.
func readLine(in *bufio.Reader, limit int) (line []byte, err error) {
	for {
		part, err := in.ReadSlice('\n')
		line = append(line, part...)
		if len(line) > limit {
			return nil, fmt.Errorf("a line of the input is longer than %s", humanLimit(uint64(limit)))
		}
		if !errors.Is(err, bufio.ErrBufferFull) {
			return line, err
		}
	}
}

// interruptible returns a reader whose reads return when ctx is done, unlike those of a pipe or a
// terminal.
func interruptible(ctx context.Context, in io.Reader) io.ReadCloser {
	r, w := io.Pipe()
	stop := context.AfterFunc(ctx, func() { w.CloseWithError(ctx.Err()) })
	go func() {
		defer stop()
		_, err := io.CopyBuffer(w, struct{ io.Reader }{in}, make([]byte, sendBatchBytes)) // hide WriteTo, which uses a small buffer
		w.CloseWithError(err)
	}()
	return r
}
