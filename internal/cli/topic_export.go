package cli

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/api/when"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
	"galgo/internal/message/input"
)

type exportFlags struct {
	resume, skipRemoved, v1 bool
}

func topicExportCommand() *command {
	var f exportFlags
	return &command{
		use: "export STREAM TOPIC [FILE]", short: "Write the messages of a topic as lines of JSON",
		long: `Write the current messages of all partitions of a topic to a new FILE, or to
stdout, one JSON object per line. The first and the last line let galgo topic import
detect a truncated export. The command stores no offsets and joins no group.
An export of a compacted topic may include later messages, so that it lacks no key.

After any interruption, --resume completes the FILE.`,
		example:  "  galgo topic export shop.orders orders.ndjson\n  galgo topic export shop.orders | gzip > orders.ndjson.gz",
		args:     between(2, 3),
		connects: true,
		flags: func(fs *flagSet) {
			fs.BoolVar(&f.resume, "resume", false, "complete the export in FILE, if there is one")
			fs.BoolVar(&f.skipRemoved, "skip-removed", false, "continue if retention deletes messages before they are exported")
			registerV1Form(fs, &f.v1)
		},
		run: f.run,
	}
}

// fileArgument returns the FILE argument after STREAM and TOPIC; empty for stdin or stdout.
func fileArgument(args []string) string {
	if len(args) < 3 || args[2] == "-" {
		return ""
	}
	return args[2]
}

func (f *exportFlags) run(ctx context.Context, e *env, args []string) error {
	file := fileArgument(args)
	if f.resume && file == "" {
		return usagef("--resume needs the FILE with the partial export: an export to stdout cannot be resumed")
	}
	return e.inTopic(ctx, args, func(_ context.Context, c *client.Client, stream, topic galgo.Identifier) (err error) {
		x := exporter{exportFlags: f, hasGap: map[uint32]bool{}, topic: partitionRef{client: c, stream: stream, topic: topic}, progress: progressLines{e: e, verb: "Exporting"}}
		if x.plan, err = planExport(ctx, x.topic); err != nil {
			return err
		}
		ref, err := c.FindTopicIn(ctx, stream, topic)
		if err == nil {
			x.meaning = newTopicMeaning(x.topic, ref.Name, newClusterDecoder(e))
			x.plan.exportedProtection, err = x.meaning.protection(ctx)
		}
		if err == nil {
			err = x.planHiddenKeys(ctx, ref.KeyHash)
		}
		switch {
		case err != nil:
		case file == "" && isTerminal(e.program.Stdout):
			err = x.write(ctx, escape.JSON(e.program.Stdout))
		case file == "":
			err = x.write(ctx, e.program.Stdout)
		default:
			err = x.writeFile(ctx, file)
		}
		if err == nil {
			e.say("The export is complete: %s of %s.", human.Count(x.progress.done, "message"), human.Count(uint64(len(x.plan.Partitions)), "partition"))
		}
		return err
	})
}

// planExport returns the current offset range of each partition of a topic.
func planExport(ctx context.Context, p partitionRef) (*exportPlan, error) {
	d, err := completeTopic(ctx, p.client, p.stream, p.topic)
	if err != nil {
		return nil, err
	}
	plan := &exportPlan{Version: exportVersion, Stream: p.stream.String(), Topic: d.Name, CreatedAt: when.Timestamp(d.CreatedAt)}
	plan.Partitions, err = askEach(ctx, d.Partitions, func(ctx context.Context, partition client.Partition) (offsetRange, error) {
		return p.withPartition(partition.ID).extent(ctx, partition)
	})
	return plan, err
}

// extent returns the offset range of a partition. A server that cannot read a partition returns an
// empty poll, so extent cross-checks with the message count in the topic's details.
func (p partitionRef) extent(ctx context.Context, details client.Partition) (r offsetRange, err error) {
	first, err := p.find(ctx, galgo.FromFirst())
	if err != nil {
		return r, err
	}
	last, err := p.find(ctx, galgo.FromLast())
	switch {
	case err != nil:
		return r, err
	case last.Unread() > 0 && first.Offset <= last.Offset:
		return offsetRange{p.partition, first.Offset, last.Offset + 1, last.Time}, nil
	case details.MessagesCount > 0 && !p.hidesAll(ctx):
		return r, fmt.Errorf("partition %d has %s, but a poll returns no messages: try again, and see the server's log", p.partition, human.Count(details.MessagesCount, "message"))
	}
	return offsetRange{Partition: p.partition, First: last.End, End: last.End}, nil
}

// hidesAll reports whether the server confirms that readers get no message, as when all are of aborted or open transactions.
func (p partitionRef) hidesAll(ctx context.Context) bool {
	counts, err := p.count(ctx, client.OffsetRange{Partition: p.partition, To: math.MaxUint64})
	return err == nil && counts[0].Messages == 0
}

type exporter struct {
	*exportFlags
	topic    partitionRef
	plan     *exportPlan
	begun    bool // the output has the first line
	out      *recordPrinter
	hasGap   map[uint32]bool // by partition: its last marker is a gap, so compaction may have replaced a message
	progress progressLines
	meaning  *topicMeaning
}

func (x *exporter) writeFile(ctx context.Context, name string) (err error) {
	mode := os.O_RDWR | os.O_CREATE
	if !x.resume {
		mode |= os.O_EXCL
	}
	f, err := os.OpenFile(name, mode, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s exists: give another FILE, or --resume to complete the export in it", name)
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	complete, err := x.resumeFrom(ctx, f)
	if err != nil {
		return err
	}
	if !complete {
		if err := x.write(ctx, f); errors.Is(err, errPurged) {
			return err
		} else if err != nil {
			return fmt.Errorf("%w\n%s is not complete; --resume continues it", err, name)
		}
	}
	return f.Sync()
}

// resumeFrom reads a partial export, and truncates the file after its last complete line. The file
// is the only state of an export, so a kill at any point leaves nothing inconsistent.
func (x *exporter) resumeFrom(ctx context.Context, f *os.File) (complete bool, err error) {
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return false, errors.Join(err, fmt.Errorf("%s is not a regular file: omit FILE to write to stdout", f.Name()))
	}
	if first, _ := bufio.NewReader(f).Peek(len(exportBegins)); !strings.HasPrefix(exportBegins, string(first)) {
		return false, fmt.Errorf("%s is not an export, and was not changed: give another FILE", f.Name())
	}
	whole, err := lengthOfWholeLines(f, info.Size())
	if err != nil {
		return false, err
	}
	r := newExportReader(io.NewSectionReader(f, 0, whole), input.Options{Name: f.Name(), Encoding: input.UTF8})
	r.onMarker = func(m exportMarker) error {
		x.noteMarker(m)
		return nil
	}
	if err := r.eachSoFar(func(inputMessage) error { return ctx.Err() }); err != nil {
		return false, err
	}
	if r.plan != nil {
		if r.plan.CreatedAt != x.plan.CreatedAt {
			return false, fmt.Errorf("%s is the export of another topic, %q, created at %s: give another FILE", f.Name(), r.plan.Topic, escape.Text(r.plan.CreatedAt))
		}
		x.plan, x.begun, x.progress.done = r.plan, true, r.messages
	}
	if r.ended {
		return true, nil
	}
	if err := f.Truncate(whole); err != nil {
		return false, err
	}
	_, err = f.Seek(whole, io.SeekStart)
	return false, err
}

// lengthOfWholeLines returns the position after the last line feed before end.
func lengthOfWholeLines(f io.ReaderAt, end int64) (int64, error) {
	for buf := make([]byte, 64<<10); end > 0; {
		part := buf[:min(end, int64(len(buf)))]
		end -= int64(len(part))
		if _, err := f.ReadAt(part, end); err != nil {
			return 0, err
		}
		if i := bytes.LastIndexByte(part, '\n'); i >= 0 {
			return end + int64(i) + 1, nil
		}
	}
	return 0, nil
}

func (x *exporter) write(ctx context.Context, to io.Writer) (err error) {
	x.out = newJSONPrinter(to, formExported.orV1(x.v1))
	x.progress.total = x.progress.done + x.plan.left()
	if !x.begun {
		err = x.writeMarker(exportMarker{Begin: x.plan})
	}
	for i := 0; i < len(x.plan.Partitions) && err == nil; i++ {
		err = (&partitionExport{exporter: x, offsetRange: &x.plan.Partitions[i]}).write(ctx)
	}
	if err == nil {
		err = x.writeMarker(exportMarker{End: true})
	}
	return cmp.Or(err, x.out.flush())
}

func (x *exporter) writeMarker(m exportMarker) error {
	x.noteMarker(m)
	var line bytes.Buffer
	encoder := json.NewEncoder(&line)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(m)
	if err != nil {
		return err
	}
	return x.out.write(line.Bytes())
}

// noteMarker also gets the markers of a file that is resumed, which may end between a gap and its extension.
func (x *exporter) noteMarker(m exportMarker) {
	switch {
	case m.Removed != nil:
		x.hasGap[m.Removed.Partition] = true
	case m.Extended != nil:
		delete(x.hasGap, m.Extended.Partition)
	}
}
