package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"

	"galgo"
	"galgo/client"
	"galgo/internal/api/adminapi"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
	"galgo/internal/message/input"
	"galgo/internal/message/messageline"
	"galgo/internal/message/payload"
)

type importFlags struct {
	resume, append bool
	byKey          bool
	from           []uint
	partition      int64
	encoding       input.Encoding
	without        []string
}

func topicImportCommand() *command {
	var f importFlags
	return &command{
		use: "import STREAM TOPIC [FILE]", short: "Send the messages of an export to a topic",
		long: `Send the messages of FILE, or of stdin, to a topic: what galgo topic export writes, an
export of the console, or what galgo consume prints with --output
json. They keep their partition, order, id, origin time, key, payload and headers.
It also reads the JSON of rpk topic consume and of kcat -J.
With --by-key the key chooses the partition instead, as in galgo produce.
A FILE is checked before anything is sent.
The topic must exist, and be empty unless --append is given. It must have the
schemas, the denials and the protection that an export names, and must decode a
line with the member decoded to the same value. Keys that an SDK of Iggy has
hashed and not sent must fit its partitions.

After any interruption, run it again with --resume and the same input. It reads
what the topic has, and sends the rest.`,
		example:  "  galgo topic import shop.copy orders.ndjson\n  gunzip < orders.ndjson.gz | galgo topic import shop.copy --resume",
		args:     between(2, 3),
		connects: true,
		flags: func(fs *flagSet) {
			fs.BoolVar(&f.resume, "resume", false, "skip the messages that the topic already has")
			fs.BoolVar(&f.append, "append", false, "append all messages to those that the topic has")
			fs.UintSliceVar(&f.from, "from-offsets", nil, "with --resume: where an import with --append began in each partition, as it has printed")
			fs.Int64Var(&f.partition, "partition", -1, "send all messages to this partition")
			fs.BoolVar(&f.byKey, "by-key", false, "send each message to the partition of its key, by the topic's key hash")
			fs.StringSliceVar(&f.without, "without", nil, "what the topic may lack of the exported one: schemas, denials, protected or order, separated by commas")
			fs.Var(&f.encoding, "encoding", input.EncodingUsage)
		},
		run: f.run,
	}
}

func (f *importFlags) run(ctx context.Context, e *env, args []string) error {
	switch {
	case f.resume && f.append && f.from == nil:
		return usagef("--resume with --append needs the --from-offsets that the first run has printed: they are the only record of where that run began")
	case f.from != nil && !f.resume:
		return usagef("--from-offsets needs --resume")
	case slices.ContainsFunc(f.without, func(part string) bool { return part != withoutOrder && !slices.Contains(adminapi.MirrorParts, part) }):
		return usagef("--without %s: want schemas, denials, protected or order", strings.Join(f.without, ","))
	case f.byKey && f.partition >= 0:
		return usagef("--by-key and --partition exclude each other")
	case f.partition < -1 || f.partition > 1<<32-1:
		return usagef("--partition %d: want %s", f.partition, uint32Forms)
	case fileArgument(args) == "" && isTerminal(e.program.Stdin):
		return usagef("want FILE, or an export piped to stdin")
	}
	return e.inTopic(ctx, args, func(_ context.Context, c *client.Client, stream, topic galgo.Identifier) error {
		m := importer{importFlags: f, e: e, topic: partitionRef{client: c, stream: stream, topic: topic}, progress: progressLines{e: e, verb: "Importing"}}
		if err := m.open(ctx); err != nil {
			return err
		}
		if file := fileArgument(args); file != "" {
			return m.readFile(ctx, file)
		}
		return m.read(ctx, "stdin", e.program.Stdin)
	})
}

// importHeldMax bounds the bytes that wait to be sent, summed over all partitions.
const importHeldMax = 16 << 20

// importer keeps no state outside the topic: a resumed import skips the messages that the topic
// already has.
type importer struct {
	*importFlags
	e          *env
	topic      partitionRef
	keyHash    galgo.KeyHash
	partitions []importedPartition
	resumeWith string // the flags that resume this import
	held       int    // bytes buffered since the last sendAll
	passed     uint64 // messages that the topic had already
	misplaced  uint64 // messages that are not in the partition of their key
	progress   progressLines
	meaning    *topicMeaning
	consumed   *topicMeaning         // with GALGO_SCHEMA_REGISTRY, which may have decoded printed lines, but no export
	ignored    map[payload.Ref]bool  // ids by which the source has not decoded, and which mean something else here
	announced  []*messageline.Schema // those that must decode the next message
	isExport   bool                  // the input has markers, and so says what its schemas mean if it can
	hiding     *exportPlan           // of an export whose hidden keys must keep their order, or nil
	merged     mergedKeys            // only with --by-key, for a compacted topic
}

// open finds where the import begins in each partition.
func (m *importer) open(ctx context.Context) error {
	if m.resume {
		// The last batch of a killed import may still be waiting for a disk, or may not have reached this node.
		err := m.topic.client.AwaitSends(ctx, m.topic.stream, m.topic.topic)
		if err != nil {
			return fmt.Errorf("cannot determine what the earlier import has stored: %w", err)
		}
	}
	has, err := planExport(ctx, m.topic)
	if err != nil {
		return err
	}
	if m.from != nil && len(m.from) != len(has.Partitions) {
		return usagef("--from-offsets has %s, and the topic %s: give one offset per partition", human.Count(uint64(len(m.from)), "offset"), human.Count(uint64(len(has.Partitions)), "partition"))
	}
	ref, err := m.topic.client.FindTopicIn(ctx, m.topic.stream, m.topic.topic)
	if err != nil {
		return err
	}
	values, err := new(decodeFlags).decoder(m.e)
	if err != nil {
		return err
	}
	m.keyHash, m.meaning = ref.KeyHash, newTopicMeaning(m.topic, ref.Name, newClusterDecoder(m.e))
	m.ignored = map[payload.Ref]bool{}
	m.consumed = newTopicMeaning(m.topic, ref.Name, values)
	if m.byKey {
		if err := ref.KeyHash.CheckPlaces(ref.Partitions); err != nil {
			return err
		}
		d, err := m.topic.client.Topic(ctx, m.topic.stream, m.topic.topic)
		if err != nil {
			return err
		}
		if isCompacted(d.Topic) {
			m.merged = mergedKeys{}
		}
	}
	var begins []string
	for i, r := range has.Partitions {
		stored := storedMessages{partitionRef: m.topic.withPartition(r.Partition), end: r.End, shared: m.from != nil}
		switch {
		case m.from != nil:
			stored.next = uint64(m.from[i])
		case m.append:
			stored.next = r.End
		case !m.resume && r.End > 0:
			return fmt.Errorf("topic %s has been written to: --resume completes an import of this input, --append adds all of it", ref.Name)
		}
		if stored.next > r.End {
			return fmt.Errorf("--from-offsets: partition %d ends before offset %d; was it purged?", i, stored.next)
		}
		m.partitions = append(m.partitions, importedPartition{partitionRef: stored.partitionRef, stored: stored, next: r.End})
		begins = append(begins, strconv.FormatUint(stored.next, 10))
	}
	m.resumeWith = "--resume"
	if m.byKey {
		m.resumeWith += " --by-key"
	}
	if m.append || m.from != nil {
		m.resumeWith += " --from-offsets " + strings.Join(begins, ",")
	}
	return nil
}

// readFile reads a regular file twice, first to validate it, so that nothing is imported from an
// invalid file.
func (m *importer) readFile(ctx context.Context, name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	switch info, err := f.Stat(); {
	case err != nil:
		return err
	case info.IsDir():
		return usagef("FILE %s is a directory", name)
	case info.Mode().IsRegular():
		r, checked := newExportReader(f, input.Options{Name: name, Encoding: m.encoding}), progressLines{e: m.e, verb: "Checking"}
		r.onMarker = m.checkMarker(ctx)
		err := r.each(func(message inputMessage) error {
			if r.messages%sendBatchMessages == 0 {
				checked.add(sendBatchMessages)
			}
			_, err := m.partitionOf(ctx, message)
			return errors.Join(err, ctx.Err())
		})
		if err != nil {
			return fmt.Errorf("nothing is imported: %w", err)
		}
		m.progress.total = r.messages
		clear(m.merged)
		if _, err := f.Seek(0, io.SeekStart); err != nil {
			return err
		}
	}
	return m.read(ctx, name, f)
}

func (m *importer) read(ctx context.Context, name string, from io.Reader) error {
	if m.append && !m.resume { // even with --quiet: after a kill, these offsets are recorded nowhere else
		fmt.Fprintf(m.e.program.Stderr, "If this import is interrupted, complete it with %s\n", escape.Lines(m.resumeWith))
	}
	in := interruptible(ctx, from)
	defer in.Close()
	r := newExportReader(in, input.Options{Name: name, Encoding: m.encoding, Note: func(s string) { m.e.say("%s", s) }})
	r.onMarker = m.checkMarker(ctx)
	sendFailed := false
	err := r.each(func(message inputMessage) error {
		if r.plan != nil && r.messages == 1 && m.progress.total == 0 {
			m.progress.total = 1 + r.plan.left()
		}
		p, err := m.partitionOf(ctx, message)
		if err != nil {
			return err
		}
		if message.Key != nil && p.partition != m.keyHash.Partition(message.Key, uint32(len(m.partitions))) {
			m.misplaced++
		}
		if err = m.add(ctx, p, message); err == nil && (m.held >= importHeldMax || !r.in.Buffered()) {
			err = m.sendAll(ctx) // the next line may take long to arrive, as from galgo tail
		}
		sendFailed = err != nil
		return err
	})
	completion := m.resumeWith + " completes the import"
	if err != nil && !sendFailed && ctx.Err() == nil {
		completion = "once that is corrected, " + completion
	}
	if err == nil {
		err = m.sendAll(ctx)
	}
	for i := 0; i < len(m.partitions) && err == nil; i++ {
		err = m.partitions[i].stored.checkEnd()
	}
	sent := m.progress.done - m.passed
	if _, final := errors.AsType[*hinted](err); final {
		return fmt.Errorf("%w\nthis run has imported %s", err, human.Count(sent, "message"))
	} else if err != nil {
		return fmt.Errorf("%w\nthis run has imported %s for certain; %s", err, human.Count(sent, "message"), completion)
	}
	if m.misplaced > 0 {
		m.e.say("The topic's key hash (%v) chooses another partition for the keys of %s; --by-key places them by it.", m.keyHash, human.Count(m.misplaced, "message"))
	}
	return m.e.print(struct {
		Imported uint64 `json:"messages_imported"`
		Passed   uint64 `json:"messages_already_there"`
	}{sent, m.passed}, table{{"Imported", "Already There"}, {numberCell(sent), numberCell(m.passed)}})
}

// partitionOf returns the partition of a message, or the reason why the topic cannot take it.
func (m *importer) partitionOf(ctx context.Context, message inputMessage) (*importedPartition, error) {
	if err := checkMessageSize(message.Message); err != nil {
		return nil, fmt.Errorf("line %d: %w", message.number, err)
	}
	if err := m.merged.check(message); err != nil {
		return nil, err
	}
	err := m.checkReadings(ctx, &message)
	if err != nil {
		return nil, fmt.Errorf("line %d: %w", message.number, err)
	}
	id, n := message.Partition, uint32(len(m.partitions))
	switch {
	case m.partition >= 0:
		id = uint32(m.partition)
	case n == 0:
	case message.Key != nil && (m.byKey || !message.HasPartition && !message.Printed): // In the older form, no partition has always meant 0.
		id = m.keyHash.Partition(message.Key, n)
	case m.byKey:
		id %= n
	}
	if id >= n {
		remedies := "galgo partition create adds partitions, --by-key places messages by their keys, and --partition sends all messages to one partition"
		if m.hiding != nil {
			remedies = fmt.Sprintf("keys may be hidden, so import into %d partitions, or with --by-key into a number that divides that", len(m.hiding.Partitions))
		}
		return nil, fmt.Errorf("line %d: %w; %s", message.number, m.topic.withPartition(id).noPartition(n), remedies)
	}
	return &m.partitions[id], m.checkHiddenKey(&message, id)
}

func (m *importer) add(ctx context.Context, p *importedPartition, message inputMessage) error {
	switch there, err := p.stored.pass(ctx, message); {
	case err != nil:
		return err
	case there:
		p.begun = true
		m.passed++
		m.progress.add(1)
		return nil
	}
	message.complete()
	if !p.fits(message.Message) {
		if err := p.send(ctx, m.progress.add); err != nil {
			return err
		}
	}
	p.hold(message)
	m.held += sizeInBatch(message.Message)
	if m.mayHideKey(&message) {
		p.hashedFor = uint32(len(m.partitions))
	}
	return nil
}

func (m *importer) sendAll(ctx context.Context) error {
	m.held = 0
	var counting sync.Mutex
	count := func(messages int) {
		counting.Lock()
		defer counting.Unlock()
		m.progress.add(messages)
	}
	holding := slices.DeleteFunc(pointersTo(m.partitions), func(p *importedPartition) bool { return len(p.batch) == 0 })
	_, err := changeEach(ctx, holding, func(ctx context.Context, p *importedPartition) error { return p.send(ctx, count) })
	return err
}
