package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/api/position"
	"galgo/internal/api/when"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
	"galgo/internal/message/payload"
	"galgo/internal/sys/clock"
)

const (
	tailLastMax      = 100_000 // messages of --lines, which are held in memory
	tailPollCount    = 1000    // messages read ahead per partition
	tailPauseMin     = 10 * time.Millisecond
	tailPauseMax     = 250 * time.Millisecond
	tailRefreshAfter = 5 * time.Second // the topic may have new partitions
)

type tailFlags struct {
	since   string
	clock   position.Clock
	last    uint32
	raw     bool
	search  searchFlags
	encoder messageEncoder
}

func tailCommand() *command {
	var f tailFlags
	return &command{
		use: "tail STREAM TOPIC", short: "Follow the messages of a topic",
		long: `Print the new messages of all partitions of a topic as they arrive, until it is
interrupted. Existing messages are merged in timestamp order. It
stores no offsets and joins no group, so it does not affect other consumers. With
--output json each message is one line. Filters select among the messages that
--since or --lines has chosen.

` + filterHelp,
		example:  "  galgo tail orders events -n 10\n  galgo tail orders events --since 1h --grep error",
		args:     exactly(2),
		connects: true,
		flags: func(fs *flagSet) {
			fs.StringVar(&f.since, "since", "", "begin with the messages of that time or later; times as for message poll")
			registerClock(fs, &f.clock)
			fs.Uint32VarP(&f.last, "lines", "n", 0, "begin with the last N messages")
			acceptCommas(fs, "lines")
			fs.BoolVar(&f.raw, "raw", false, "do not decode by the cluster's schemas")
			f.search.register(fs)
			f.encoder.register(fs)
		},
		run: func(ctx context.Context, e *env, args []string) error { return tail(ctx, e, &f, args) },
	}
}

func tail(ctx context.Context, e *env, f *tailFlags, args []string) (err error) {
	if f.since != "" && f.last > 0 {
		return usagef("--since and --lines exclude each other")
	}
	if f.last > tailLastMax {
		return usagef("--lines %d: want %s at most; --since has no limit", f.last, human.Number(tailLastMax))
	}
	var since uint64
	if f.since != "" {
		if since, err = parseWhen("--since", f.since, time.Now()); err != nil {
			return err
		}
	}
	out := &tailPrinter{humanized: e.humanized(), json: e.globals.output == outputJSON || f.encoder.v1, encoder: f.encoder, out: bufio.NewWriter(e.program.Stdout)}
	filter, err := f.search.filter()
	if err != nil {
		return err
	}
	out.selector = newSelector(e, filter)
	return e.inTopic(ctx, args, func(limited context.Context, c *client.Client, stream, topic galgo.Identifier) error {
		out.namer = newSchemaNamer(e, partitionRef{c, stream, topic, 0})
		if out.json {
			out.namer.findName(limited) // Later there may be no quorum.
		}
		if !f.raw {
			if err := out.useSchemas(limited, e, c, stream, topic); err != nil {
				return err
			}
		}
		return f.follow(ctx, e, partitionRef{client: c, stream: stream, topic: topic}, since, out) // without a deadline
	})
}

func (f *tailFlags) follow(ctx context.Context, e *env, topic partitionRef, since uint64, out *tailPrinter) (err error) {
	m := merger{partitionRef: topic}
	switch {
	case f.since != "":
		err = m.openSince(ctx, e, since, f.clock)
	default:
		err = m.openLast(ctx, uint64(f.last), out)
	}
	for err == nil {
		if err = m.follow(ctx, out); errors.Is(err, client.ErrRetryBudget) && !payload.IsOutage(err) { // Going on would skip the undecoded message.
			sayOutage(e, "tail", err)
			err = out.out.Flush()
		}
	}
	if ctx.Err() != nil {
		err = nil // an interrupt is the normal way to stop
	}
	return errors.Join(err, out.out.Flush(), out.selector.finish(), out.values.result())
}

// tailPrinter prints one message per line.
type tailPrinter struct {
	json      bool
	humanized bool
	selector  selector
	values    *valueDecoder
	namer     *schemaNamer
	topic     string
	encoder   messageEncoder
	out       *bufio.Writer
}

func (p *tailPrinter) useSchemas(ctx context.Context, e *env, c *client.Client, stream, topic galgo.Identifier) error {
	name, err := subjectTopicName(ctx, c, stream, topic)
	if err != nil {
		return err
	}
	p.topic = name
	p.values = newClusterDecoder(e)
	p.values.useCluster(c)
	return nil
}

func (p *tailPrinter) print(ctx context.Context, m tailed) error {
	r := p.encoder.decode(m.partition, &m.Message)
	named := *r // The printed lines have no topic.
	named.Topic = p.topic
	decoded, err := p.values.decode(ctx, &named)
	if err != nil || !p.selector.selects(r, decoded.Searched()) {
		return err
	}
	if p.json {
		p.namer.addSums(ctx, r, &decoded)
		return p.encoder.writeDecoded(escape.JSON(p.out), &m.Message, &decoded)
	}
	if decoded.Key.JSON != nil {
		r.Key = decoded.Key.JSON
	}
	if decoded.Value.JSON != nil {
		r.Value = decoded.Value.JSON
	}
	shown := string(r.Value)
	if p.humanized && r.Tombstone {
		shown = fmt.Sprintf("(tombstone of %s)", r.Key)
	}
	_, err = fmt.Fprintf(p.out, "%s  %d/%d  %s\n", when.Timestamp(m.ServerTimestamp), m.partition, m.Offset, escape.Text(shown))
	return err
}

// tailed is a message and its partition.
type tailed struct {
	galgo.Message
	partition uint32
}

// follow prints messages until ctx ends.
func (m *merger) follow(ctx context.Context, out *tailPrinter) error {
	refreshed := time.Now()
	var pause clock.Backoff
	for {
		some, err := m.round(ctx, func(t tailed) error { return out.print(ctx, t) })
		if err != nil {
			return err
		}
		if time.Since(refreshed) > tailRefreshAfter {
			if err := m.refresh(ctx); err != nil {
				return err
			}
			refreshed = time.Now()
		}
		if some {
			pause.Reset()
			continue
		}
		if err := out.out.Flush(); err != nil {
			return err
		}
		out.selector.idle()
		if !clock.Sleep(ctx, clock.System{}, pause.Next(tailPauseMin, tailPauseMax)) {
			return ctx.Err()
		}
	}
}

// openSince positions each partition at a time.
func (m *merger) openSince(ctx context.Context, e *env, since uint64, clock position.Clock) error {
	err := m.open(ctx, func(partitionRef) (galgo.PollingStrategy, error) { return galgo.FromTimestamp(since), nil })
	if err != nil || clock == position.ServerClock || !timeOfMicros(since).Before(time.Now()) { // No offset has a future time yet.
		return err
	}
	var ids []uint32
	for _, p := range m.partitions {
		ids = append(ids, p.partition)
	}
	own, err := m.searchOwnTimes(ctx, ids, since, clock)
	if err != nil {
		return err
	}
	for i, found := range own {
		m.partitions[i].from = galgo.FromOffset(found.Offset)
	}
	if slices.ContainsFunc(own, func(found client.TimeOffset) bool { return found.Sampled }) {
		noteSampled(e)
	}
	noteClocks(ctx, e, m.partitionRef, uint32(len(ids)), since)
	return nil
}

// openLast positions each partition at its current end, and prints the last messages before that
// end.
func (m *merger) openLast(ctx context.Context, last uint64, out *tailPrinter) error {
	ends := map[uint32]uint64{} // of the partitions whose existing messages are still to be read
	err := m.open(ctx, func(p partitionRef) (galgo.PollingStrategy, error) {
		end, err := p.locate(ctx, galgo.FromLast())
		if err != nil || last == 0 {
			return galgo.FromOffset(end.End), err
		}
		b, err := p.read(ctx, galgo.FromLast(), uint32(last)) // Only the server can count back over the gaps of compaction.
		if err != nil || b.Len() == 0 || firstOffsetOf(b) >= end.End {
			return galgo.FromOffset(end.End), err
		}
		ends[p.partition] = end.End
		return galgo.FromOffset(firstOffsetOf(b)), nil
	})
	if err != nil {
		return err
	}
	var held []tailed
	for some := true; some && len(ends) > 0; {
		some, err = m.round(ctx, func(t tailed) error {
			if t.Offset+1 >= ends[t.partition] {
				delete(ends, t.partition)
			}
			held = append(held, t)
			if uint64(len(held)) >= 2*last {
				held = append(held[:0], held[uint64(len(held))-last:]...)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	for _, t := range held[uint64(len(held))-min(last, uint64(len(held))):] {
		if err := out.print(ctx, t); err != nil {
			return err
		}
	}
	return nil
}
