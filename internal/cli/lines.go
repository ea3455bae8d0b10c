package cli

import (
	"context"
	"io"
)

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
