package logging

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/config"
)

// stalling is a writer that takes nothing until it is opened.
type stalling struct {
	open chan struct{}
	text bytes.Buffer
}

func (s *stalling) Write(b []byte) (int, error) {
	<-s.open
	return s.text.Write(b)
}

// Who logs does not wait for a reader of standard error. What there was no room for is counted, at its place.
func TestLogToAReaderThatStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		to := &stalling{open: make(chan struct{})}
		logs, err := New(config.Logging{Level: "info"}, t.TempDir(), to, nil)
		must(t, err)
		logs.Start()
		start := time.Now()
		const records = 30_000
		for n := range records {
			logs.Logger().Info("a record among many", "n", n)
		}
		if took := time.Since(start); took != 0 {
			t.Errorf("logging took %v", took)
		}
		close(to.open)
		synctest.Wait()
		logs.Logger().Info("after", "n", records)
		logs.Stop()
		next, missing := 0, 0
		for line := range strings.Lines(to.text.String()) {
			var n int
			if _, rest, ok := strings.Cut(line, "records="); ok {
				fmt.Sscan(rest, &missing)
				next += missing
				continue
			}
			_, rest, _ := strings.Cut(line, "n=")
			fmt.Sscan(rest, &n)
			if n != next {
				t.Fatalf("record %d where %d was due: %s", n, next, line)
			}
			next++
		}
		if stderr, _ := logs.Dropped(); stderr < uint64(missing) {
			t.Errorf("%d records count as dropped, but %d are missing", stderr, missing)
		}
		if next != records+1 || missing == 0 {
			t.Errorf("%d records are told of, %d of them as missing; want all of %d", next, missing, records+1)
		}
	})
}

// A process ends although nobody takes what it logs.
func TestStopDoesNotWaitForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		to := &stalling{open: make(chan struct{})}
		logs, err := New(config.Default().System.Logging, t.TempDir(), to, nil)
		must(t, err)
		logs.Start()
		logs.Open()
		logs.Logger().Info("hello")
		start := time.Now()
		logs.Close()
		logs.Stop()
		logs.Logger().Info("later")
		if took := time.Since(start); took != closeGrace {
			t.Errorf("the end took %v, want %v", took, closeGrace)
		}
		close(to.open)
	})
}

// Text that is no record comes in order with the records.
func TestConsole(t *testing.T) {
	var stderr bytes.Buffer
	logs, err := New(config.Logging{Level: "info"}, t.TempDir(), &stderr, nil)
	must(t, err)
	logs.Start()
	logs.Logger().Info("first")
	io.WriteString(logs.Console(), "second\n")
	logs.Logger().Info("third")
	logs.Stop()
	lines := strings.Split(stderr.String(), "\n")
	if len(lines) != 4 || !strings.Contains(lines[0], "first") || lines[1] != "second" || !strings.Contains(lines[2], "third") {
		t.Errorf("got %q", lines)
	}
}
