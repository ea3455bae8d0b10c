package cli

import (
	"bufio"
	"bytes"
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

const exportPollCount = 1000

type exportFlags struct {
	resume, skipRemoved bool
	encoder             messageEncoder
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
		example:  "  galgo topic export orders events events.ndjson\n  galgo topic export orders events | gzip > events.ndjson.gz",
		args:     between(2, 3),
		connects: true,
		flags: func(fs *flagSet) {
			fs.BoolVar(&f.resume, "resume", false, "complete the export in FILE, if there is one")
			fs.BoolVar(&f.skipRemoved, "skip-removed", false, "continue if retention deletes messages before they are exported")
			f.encoder.register(fs)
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
		x := exporter{exportFlags: f, topic: partitionRef{client: c, stream: stream, topic: topic}, progress: progressLines{e: e, verb: "Exporting"}}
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
	for _, partition := range d.Partitions {
		r, err := p.withPartition(partition.ID).extent(ctx, partition)
		if err != nil {
			return nil, err
		}
		plan.Partitions = append(plan.Partitions, r)
	}
	return plan, nil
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
	out      *json.Encoder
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
	w := bufio.NewWriterSize(to, 64<<10)
	defer func() {
		if flushErr := w.Flush(); err == nil {
			err = flushErr
		}
	}()
	x.out = newLineEncoder(w)
	x.progress.total = x.progress.done + x.plan.left()
	if !x.begun {
		if err := x.out.Encode(exportMarker{Begin: x.plan}); err != nil {
			return err
		}
	}
	for i := range x.plan.Partitions {
		for r := &x.plan.Partitions[i]; r.First < r.End; {
			if err := x.writeSome(ctx, r); err != nil {
				return err
			}
		}
	}
	return x.out.Encode(exportMarker{End: true})
}

var errPurged = errors.New("it was purged or recreated since the export began; start a new export")

// writeSome writes the messages of one poll, and advances r past them.
func (x *exporter) writeSome(ctx context.Context, r *offsetRange) error {
	p := x.topic.withPartition(r.Partition)
	b, err := p.read(ctx, galgo.FromOffset(r.First), uint32(min(exportPollCount, r.End-r.First)))
	if err == nil {
		err = b.Verify()
	}
	switch {
	case err != nil:
		return err
	case b.Len() == 0 && b.CurrentOffset+1 < r.End:
		return fmt.Errorf("partition %d does not reach offset %d any more: it was purged, or this node is behind or cannot read it", r.Partition, r.End-1)
	case b.Len() == 0:
		return x.skip(r, r.End)
	}
	if firstOffsetOf(b) > r.First {
		if end, err := p.deletedFrom(ctx, r.First); err != nil {
			return err
		} else if end > r.First {
			return x.skip(r, min(end, r.End))
		}
	}
	if gaps := b.LastOffset()+1-r.First > uint64(b.Len()); gaps && b.CurrentOffset >= r.End {
		if err := x.extend(ctx, r); err != nil {
			return err
		}
	}
	written := 0
	for m := range b.Messages() {
		if r.First == r.End { // A poll counts messages and not offsets, so after a gap it returns later ones too.
			break
		}
		if m.ServerTimestamp > r.LastStored {
			return newerMessage(r, m.Offset)
		}
		if m.Offset > r.First {
			if err := x.writeGap(r, m.Offset); err != nil {
				return err
			}
		}
		err := x.writeSchemas(ctx, &m)
		if err != nil {
			return err
		}
		x.encoder.decode(r.Partition, &m)
		if err := x.out.Encode(x.encoder.exported(&m)); err != nil {
			return err
		}
		r.First++
		written++
	}
	x.progress.add(written)
	return nil
}

func (x *exporter) writeSchemas(ctx context.Context, m *galgo.Message) error {
	schemas, err := x.meaning.newSchemasOf(ctx, m)
	for i := 0; i < len(schemas) && err == nil; i++ {
		err = x.out.Encode(exportMarker{Schema: &schemas[i]})
	}
	return err
}

func newerMessage(r *offsetRange, offset uint64) error {
	return fmt.Errorf("partition %d has a newer message at offset %d: %w", r.Partition, offset, errPurged)
}

// extend moves the end of r to the current end of the partition. Compaction may have removed a message in favour of one
// that arrived after the export began, and the export would otherwise lack that key altogether. Compaction does not reach
// the newest messages, so the export still ends. Aborted transactions leave gaps too, but replace nothing.
func (x *exporter) extend(ctx context.Context, r *offsetRange) error {
	p := x.topic.withPartition(r.Partition)
	retention, err := p.client.TopicRetention(ctx, p.stream, p.topic)
	if err == nil && retention.Compaction == nil {
		return nil
	}
	last, err := p.find(ctx, galgo.FromLast())
	if err != nil {
		return err
	}
	newer, err := p.find(ctx, galgo.FromTimestamp(r.LastStored+1)) // Read second, so that it also detects a purge before the first poll.
	switch {
	case err != nil:
		return err
	case newer.Offset < r.End:
		return newerMessage(r, newer.Offset)
	case last.Unread() == 0 || last.Offset < r.End:
		return fmt.Errorf("partition %d has lost its newest messages, or this node is behind or cannot read it", r.Partition)
	}
	more := offsetRange{r.Partition, r.End, last.Offset + 1, last.Time}
	x.progress.total += more.End - more.First
	r.End, r.LastStored = more.End, more.LastStored
	return x.out.Encode(exportMarker{Extended: &more})
}

// skip handles messages of r below offset end that retention has deleted before they were exported. It fails
// unless --skip-removed is set.
func (x *exporter) skip(r *offsetRange, end uint64) error {
	what := fmt.Sprintf("offsets %d to %d of partition %d were removed before they were exported", r.First, end-1, r.Partition)
	if !x.skipRemoved {
		return errors.New(what + ": --skip-removed continues without these messages")
	}
	x.progress.e.say("warning: %s", what)
	return x.writeGap(r, end)
}

// writeGap records that the offsets of r below end have no messages, and advances r past them.
func (x *exporter) writeGap(r *offsetRange, end uint64) error {
	gone := offsetRange{Partition: r.Partition, First: r.First, End: end}
	x.progress.total -= end - r.First
	r.First = end
	return x.out.Encode(exportMarker{Removed: &gone})
}
