package cli

import (
	"context"
	"errors"
	"fmt"

	"galgo"
	"galgo/client"
)

// exportProgressStep is how many messages an export writes between two looks at the clock.
const exportProgressStep = 1000

var errPurged = errors.New("it was purged or recreated since the export began; start a new export")

// partitionExport is the output for the messages of one partition. It advances the range past what it has written.
type partitionExport struct {
	*exporter
	*offsetRange
	uncounted int // messages that the progress lacks
}

// write reads the range, and then each extension that its gaps ask for.
func (p *partitionExport) write(ctx context.Context) (err error) {
	for extended := true; extended; {
		err = p.read(ctx)
		if err != nil || p.First == p.End && !p.hasGap[p.Partition] {
			return err
		}
		extended, err = p.extend(ctx)
	}
	if err == nil && p.First < p.End {
		return p.errShort()
	}
	return err
}

func (p *partitionExport) read(ctx context.Context) error {
	if p.First == p.End {
		return nil
	}
	r := newReading(p.progress.e, p.topic.client, "the export", p)
	r.begin, r.onLost = p.checkEnd, p.skip
	err := r.run(ctx, client.ReaderConfig{
		Topics: []string{p.meaning.name}, Partitions: []uint32{p.Partition}, Start: client.AtOffset(p.First), End: client.AtOffset(p.End), VerifyChecksums: true,
	})
	p.progress.add(p.uncounted)
	p.uncounted = 0
	return err
}

// checkEnd keeps the reader from waiting for offsets that are gone. It runs once the reader would notice a purge itself.
func (p *partitionExport) checkEnd(ctx context.Context, reader *client.Reader) error {
	lags, err := reader.Lag(ctx)
	if err == nil && lags[0].End < p.End {
		return p.errShort()
	}
	return err
}

func (p *partitionExport) errShort() error {
	return fmt.Errorf("partition %d of %s no longer has offset %d: it was purged, or this node is behind or cannot read it", p.Partition, p.meaning.name, p.End-1)
}

func (p *partitionExport) errNewer(offset uint64) error {
	return fmt.Errorf("partition %d of %s has a newer message at offset %d: %w", p.Partition, p.meaning.name, offset, errPurged)
}

func (p *partitionExport) print(ctx context.Context, m *readMessage) error {
	if m.stored.ServerTimestamp > p.LastStored {
		return p.errNewer(m.Offset)
	}
	schemas, err := p.meaning.newSchemasOf(ctx, m.Record)
	if err == nil && m.Offset > p.First {
		err = p.writeGap(m.Offset)
	}
	for i := 0; i < len(schemas) && err == nil; i++ {
		err = p.writeMarker(exportMarker{Schema: &schemas[i]})
	}
	if err != nil {
		return err
	}
	p.First++
	p.uncounted++
	if p.uncounted == exportProgressStep {
		p.progress.add(p.uncounted)
		p.uncounted = 0
	}
	return p.out.print(ctx, m)
}

func (p *partitionExport) flush() error { return p.out.flush() }

// extend moves the end of the range to the current end of the partition. Compaction may have removed a message in favour of
// one that arrived after the export began, and the export would otherwise lack that key altogether. Compaction does not reach
// the newest messages, so the export still ends. Aborted transactions leave gaps too, but replace nothing.
func (p *partitionExport) extend(ctx context.Context) (bool, error) {
	ref := p.topic.withPartition(p.Partition)
	retention, err := ref.client.TopicRetention(ctx, ref.stream, ref.topic)
	if err == nil && retention.Compaction == nil {
		return false, nil
	}
	last, err := ref.find(ctx, galgo.FromLast())
	if err != nil {
		return false, err
	}
	newer, err := ref.find(ctx, galgo.FromTimestamp(p.LastStored+1)) // Read second, so that it also detects a purge before the first poll.
	switch {
	case err != nil:
		return false, err
	case newer.Offset < p.End:
		return false, p.errNewer(newer.Offset)
	case last.Unread() == 0 || last.Offset < p.End:
		return false, nil
	}
	more := offsetRange{p.Partition, p.End, last.Offset + 1, last.Time}
	p.progress.total += more.End - more.First
	p.End, p.LastStored = more.End, more.LastStored
	return true, p.writeMarker(exportMarker{Extended: &more})
}

// skip handles messages that were deleted before they were exported. It fails unless --skip-removed is set.
func (p *partitionExport) skip(lost *client.LostError) error {
	if lost.Purged {
		return fmt.Errorf("partition %d of %s has begun again: %w", p.Partition, p.meaning.name, errPurged)
	}
	end := min(lost.Offset+lost.Count, p.End)
	if end <= p.First {
		return nil
	}
	what := fmt.Sprintf("offsets %d to %d of partition %d were removed before they were exported", p.First, end-1, p.Partition)
	if !p.skipRemoved {
		return errors.New(what + ": --skip-removed continues without these messages")
	}
	p.progress.e.say("warning: %s", what)
	return p.writeGap(end)
}

// writeGap records that the offsets of the range below end have no messages.
func (p *partitionExport) writeGap(end uint64) error {
	gone := offsetRange{Partition: p.Partition, First: p.First, End: end}
	p.progress.total -= end - p.First
	p.First = end
	return p.writeMarker(exportMarker{Removed: &gone})
}
