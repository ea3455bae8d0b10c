package logging

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"time"

	"galgo/internal/config"
)

// FileName is the name of the log file in the log directory.
const FileName = "galgo-server.log"

// Logs is the log of a server. Any goroutine may call its methods.
type Logs struct {
	logger *slog.Logger
	stderr *queue
	lines  *queue // of the file; nil without one
	file   *file  // nil if records go to standard error only
	every  time.Duration
}

// closeGrace is how long a log that takes nothing holds up the end of the process.
const closeGrace = time.Second

// New returns logs that write to stderr at once and, if the configuration says so, to files below
// dataDir after [Logs.Open]. clock tells the age of files; nil is the wall clock. An error means
// that the configuration was not validated. Errors of files are not returned.
func New(c config.Logging, dataDir string, stderr io.Writer, clock func() time.Time) (*Logs, error) {
	if clock == nil {
		clock = time.Now
	}
	options := slog.HandlerOptions{Level: config.LevelTrace, ReplaceAttr: replace}
	console := newQueue(stderr, func(lines int) []byte {
		return missingRecord(clock(), lines, "lines are missing here: standard error did not take them", func(w io.Writer) slog.Handler { return slog.NewTextHandler(w, &options) })
	})
	text := slog.NewTextHandler(console, &options)
	if !c.FileEnabled {
		return &Logs{logger: withLevel(text, c), stderr: console}, nil
	}
	if err := check(c); err != nil {
		return nil, err
	}
	f := newFile(c, filepath.Join(dataDir, c.Path, FileName), clock)
	f.complain = func(err error) {
		if c.SlogLevel() <= slog.LevelError {
			record := slog.NewRecord(clock(), slog.LevelError, "log file: records may be here only until it works again", 0)
			record.AddAttrs(slog.String("err", err.Error()))
			text.Handle(context.Background(), record) // there is nowhere left to report an error
		}
	}
	lines := newQueue(f, func(lines int) []byte {
		return missingRecord(clock(), lines, "records are missing here: the log file did not take them in time", jsonHandler)
	})
	json := slog.NewJSONHandler(lines, &options)
	return &Logs{withLevel(slog.NewMultiHandler(json, text), c), console, lines, f, c.RotationCheckInterval}, nil
}

func jsonHandler(w io.Writer) slog.Handler {
	return slog.NewJSONHandler(w, &slog.HandlerOptions{ReplaceAttr: replace})
}

// missingRecord is a record that says how many others are missing at its place.
func missingRecord(now time.Time, records int, message string, handler func(io.Writer) slog.Handler) []byte {
	var line bytes.Buffer
	record := slog.NewRecord(now, slog.LevelError, message, 0)
	record.AddAttrs(slog.Int("records", records))
	handler(&line).Handle(context.Background(), record) // a buffer accepts everything
	return line.Bytes()
}

// check refuses settings with which the wrong files would be removed, or a loop would never end.
func check(c config.Logging) error {
	switch {
	case !filepath.IsLocal(c.Path):
		return fmt.Errorf("telemetry: system.logging.path %q: want a path inside system.path", c.Path)
	case c.RotationCheckInterval <= 0:
		return fmt.Errorf("telemetry: system.logging.rotation_check_interval %v: want more than 0", c.RotationCheckInterval)
	case c.Retention <= 0:
		return fmt.Errorf("telemetry: system.logging.retention %v: want more than 0", c.Retention)
	}
	return nil
}

func newFile(c config.Logging, path string, clock func() time.Time) *file {
	f := &file{
		path: path, limit: bytesOf(c.MaxFileSize), totalMax: bytesOf(c.MaxTotalSize), countMax: rotatedMax, retention: c.Retention,
		clock: clock, openFile: os.OpenFile,
	}
	if f.totalMax < math.MaxInt64 {
		// A file as large as the total would be removed as soon as it is rotated.
		// With this limit at least half of the total is kept.
		f.limit = min(f.limit, f.totalMax/2)
	}
	return f
}

// bytesOf returns a limit that may be 0, which means none.
func bytesOf(size config.ByteSize) int64 {
	if size == 0 {
		return math.MaxInt64
	}
	return int64(min(size, math.MaxInt64))
}

// Start has goroutines write the records from now on, so that whoever logs never waits for a terminal, a pipe or a
// disk. Before, records are written by whoever logs.
func (l *Logs) Start() {
	l.stderr.start()
	if l.lines != nil {
		l.lines.start()
	}
}

// Dropped counts the records that standard error and the file did not take, since the start.
func (l *Logs) Dropped() (stderr, file uint64) {
	if l.file != nil {
		file = l.lines.drops.Load() + l.file.drops.Load()
	}
	return l.stderr.drops.Load(), file
}

// Console is standard error, for text that is not a record: it comes in order with the records.
func (l *Logs) Console() io.Writer { return l.stderr }

// Logger returns the logger of the server.
func (l *Logs) Logger() *slog.Logger { return l.logger }

// Open opens the log file and writes the records that were logged before; see the package
// documentation for when to call it. If the file cannot be opened, standard error says so, and it
// is tried again later.
func (l *Logs) Open() {
	if l.file != nil {
		l.file.begin()
	}
}

// Run removes files that are too old or too large together, at the configured interval, until ctx
// ends. It returns nil.
func (l *Logs) Run(ctx context.Context) error {
	if l.file == nil {
		<-ctx.Done()
		return nil
	}
	ticker := time.NewTicker(l.every)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
			l.file.check()
		}
	}
}

// Reopen opens the log file again if another program has moved it.
func (l *Logs) Reopen() {
	if l.file != nil {
		l.file.check()
	}
}

// Close closes the log file. Later records go to standard error only.
func (l *Logs) Close() {
	if l.file != nil && l.lines.stop(closeGrace) {
		l.file.end() // else it would wait for the disk that hangs
	}
}

// Stop writes what waits for standard error, for a bounded time. Call it last.
func (l *Logs) Stop() { l.stderr.stop(closeGrace) }
