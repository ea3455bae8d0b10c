package cli

import (
	"context"
	"fmt"
	"io"
	"time"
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

// outputGrace is how long a write may still take after an interrupt.
const outputGrace = 2 * time.Second

// interruptibleOutput returns a writer that gives up a blocked write soon after ctx is done. That write may still read
// its bytes, so after an error the caller must neither change them nor write again. A bufio.Writer does neither.
func interruptibleOutput(ctx context.Context, to io.Writer) io.Writer { return &outputUntil{ctx, to} }

type outputUntil struct {
	ctx context.Context
	to  io.Writer
}

func (o *outputUntil) Write(b []byte) (int, error) {
	var n int
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		n, err = o.to.Write(b)
	}()
	select {
	case <-done:
		return n, err
	case <-o.ctx.Done():
	}
	select {
	case <-done:
		return n, err
	case <-time.After(outputGrace):
		return 0, fmt.Errorf("the output is blocked: %w", context.Cause(o.ctx))
	}
}
