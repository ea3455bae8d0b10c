package socket

import (
	"errors"
	"io"
	"os"
	"runtime"
	"testing"
	"time"
)

func TestDrainWaitsForTheReader(t *testing.T) {
	near, far := socketPair(t)
	for BacklogOf(near).Unsent < 2*lastStep {
		near.Write(make([]byte, 64<<10))
	}
	near.SetWriteDeadline(time.Now().Add(10 * time.Millisecond))
	if err := Drain(near, func(int) {}); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("without a reader: %v", err)
	}
	near.SetWriteDeadline(time.Now().Add(time.Minute))
	go io.Copy(io.Discard, far)
	if err := Drain(near, func(int) {}); err != nil || BacklogOf(near).IsBehind() {
		t.Errorf("with a reader: %v, %+v", err, BacklogOf(near))
	}
}

func TestDrainTellsAClosedPeerFromAHalfClosedOne(t *testing.T) {
	for _, gone := range []bool{false, true} {
		near, far := socketPair(t)
		if far.CloseWrite(); gone {
			far.Close()
		}
		for !BacklogOf(near).IsBehind() {
			runtime.Gosched()
		}
		near.Write([]byte("response"))
		if err := Drain(near, func(int) {}); (err != nil) != gone {
			t.Errorf("the peer has left: %t; got %v", gone, err)
		}
	}
}
