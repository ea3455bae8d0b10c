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

// Logs is the log of a server. Its methods are safe for concurrent use.
type Logs struct {
	logger *slog.Logger
	stderr *queue
	lines  *queue // The queue of the file. Nil without a file.
	file   *file  // nil if records go to standard error only
	every  time.Duration
}

// closeGrace is how long a stalled output may delay the end of the process.
const closeGrace = time.Second

// New returns logs that write to stderr at once and, if files are enabled, to files below dataDir
// after [Logs.Open]. clock is used for the age of files; nil means the wall clock. An error means
// that the configuration is invalid. File errors are not returned.
func New(c config.Logging, dataDir string, stderr io.Writer, clock func() time.Time) (*Logs, error) {
	if clock == nil {
		clock = time.Now
	}
	console := newQueue(stderr, func(lines int) []byte {
		return missingRecord(clock(), lines, "log records were dropped here: standard error was not read fast enough", textFormatter)
	})
	text := textFormatter(console)
	if !c.FileEnabled {
		return &Logs{logger: withLevel(text, c), stderr: console}, nil
	}
	if err := check(c); err != nil {
		return nil, err
	}
	f := newFile(c, filepath.Join(dataDir, c.Path, FileName), clock)
	f.onError = func(err error) {
		if c.SlogLevel() <= slog.LevelError {
			record := slog.NewRecord(clock(), slog.LevelError, "cannot write or rotate the log file; until that works, records may appear only on standard error", 0)
			record.AddAttrs(slog.String("err", err.Error()))
			text.Handle(context.Background(), record) // there is nowhere left to report an error
		}
	}
	lines := newQueue(f, func(lines int) []byte {
		return missingRecord(clock(), lines, "log records were dropped here: writes to the log file were too slow", jsonFormatter)
	})
	json := jsonFormatter(lines)
	return &Logs{withLevel(slog.NewMultiHandler(json, text), c), console, lines, f, c.RotationCheckInterval}, nil
}

// missingRecord formats the record that reports how many records were dropped at this point.
func missingRecord(now time.Time, records int, message string, handler func(io.Writer) slog.Handler) []byte {
	var line bytes.Buffer
	record := slog.NewRecord(now, slog.LevelError, message, 0)
	record.AddAttrs(slog.Int("records", records))
	handler(&line).Handle(context.Background(), record) // Writes to a buffer do not fail.
	return line.Bytes()
}

// check rejects settings that would remove the wrong files or cause an endless loop.
func check(c config.Logging) error {
	switch {
	case !filepath.IsLocal(c.Path):
		return fmt.Errorf("logging: system.logging.path %q: want a path inside system.path", c.Path)
	case c.RotationCheckInterval <= 0:
		return fmt.Errorf("logging: system.logging.rotation_check_interval %v: want more than 0", c.RotationCheckInterval)
	case c.Retention < 0:
		return fmt.Errorf("logging: system.logging.retention %v: want at least 0", c.Retention)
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

// bytesOf converts a configured limit, where 0 means unlimited.
func bytesOf(size config.ByteSize) int64 {
	if size == 0 {
		return math.MaxInt64
	}
	return int64(min(size, math.MaxInt64))
}

// Start makes logging asynchronous, so that a caller never blocks on a terminal, a pipe or a disk.
// Before Start, each caller writes its own records.
func (l *Logs) Start() {
	l.stderr.start()
	if l.lines != nil {
		l.lines.start()
	}
}

// Dropped returns how many records were dropped for standard error and for the file since the
// start.
func (l *Logs) Dropped() (stderr, file uint64) {
	if l.file != nil {
		file = l.lines.drops.Load() + l.file.drops.Load()
	}
	return l.stderr.drops.Load(), file
}

// Console returns a writer for plain text on standard error, which keeps its order with the
// records.
func (l *Logs) Console() io.Writer { return l.stderr }

// Logger returns the logger of the server.
func (l *Logs) Logger() *slog.Logger { return l.logger }

// Open opens the log file and writes the buffered records; the package documentation says when to
// call it. If the file cannot be opened, that is reported on standard error and retried later.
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
		l.file.end() // After a timeout, end would block on the disk that hangs.
	}
}

// Stop flushes the queue of standard error, with a timeout. Call it last.
func (l *Logs) Stop() { l.stderr.stop(closeGrace) }
