package restore

import (
	"context"
	"fmt"

	"galgo/internal/api/topicname"
	"galgo/internal/message/batch"
	"galgo/internal/metadata"
)

// probesMax bounds the extents that are read to learn whether a point in time has any message.
const probesMax = 16

// describePartitions names the first partition whose task matches, and counts the others. It returns "" if none does.
func (p *plan) describePartitions(matches func(*Task) bool) (text string) {
	var count int
	for _, t := range p.topics {
		for id := range t.tasks {
			if matches(&t.tasks[id]) {
				if count++; count == 1 {
					text = t.describePartition(uint32(id))
				}
			}
		}
	}
	if count > 1 {
		text += fmt.Sprintf(", and of %d more partitions", count-1)
	}
	return text
}

func (t *plannedTopic) describePartition(id uint32) string {
	return fmt.Sprintf("partition %d of topic %q", id, topicname.Join(t.Stream, t.Name))
}

// isEmpty reports whether the plan reads no extent. A partial partition may have had messages, and has its own refusal.
func (p *plan) isEmpty() bool {
	return p.describePartitions(func(t *Task) bool { return t.bytes() > 0 || t.isPartial() }) == ""
}

func (t *Task) isPartial() bool {
	return t.From != nil && t.From.Partition.Partial || t.Earlier != nil && t.Earlier.Partition.Partial
}

// startsLate reports whether messages were removed before the only backup that a point in time has.
func (t *Task) startsLate() bool {
	return t.Until > 0 && t.Earlier == nil && (t.From.Partition.First > 0 || t.From.Partition.Generation > 0)
}

// endsEarly reports whether the later backup of a point in time does not continue the earlier one.
func (t *Task) endsEarly() bool {
	return t.Earlier != nil && !t.isTransactional() && (t.From == nil || t.From.Partition.Generation != t.Earlier.Partition.Generation || t.From.Partition.First > t.Earlier.Partition.Next)
}

// resetsQueues reports whether a partition gets messages and queues, but not the state of these.
func (t *Task) resetsQueues() bool {
	return len(t.Queues) > 0 && t.bytes() > 0 && (t.Committed() == nil || len(t.Committed().Queues) == 0)
}

// refusePartial returns an error if a backup lacks messages of a partition that the plan restores.
func (p *plan) refusePartial() error {
	partial := p.describePartitions((*Task).isPartial)
	if partial == "" {
		return nil
	}
	return invalidf("the backup is partial: it lacks messages of %s. With --allow-partial such a partition has a gap for each lost cold segment, and ends before any other missing message. "+
		"Or choose a complete backup with --backup; galgo backup list shows which are", partial)
}

// importsNothing reports whether the plan is known to restore no message. An index has only the time of an extent's
// last batch, so it reads the extents that a point in time may precede.
func (p *plan) importsNothing(ctx context.Context) (bool, error) {
	var unknown []taskExtent
	var until uint64
	for _, topic := range p.topics {
		for i := range topic.tasks {
			for e := range topic.tasks[i].extents(0) {
				if !topic.tasks[i].isLate(e.source, e.Last.Time) || len(unknown) == probesMax {
					return false, nil
				}
				unknown, until = append(unknown, e), topic.tasks[i].Until
			}
		}
	}
	for _, e := range unknown {
		if e.isUpload() {
			pieces, err := e.pieces(ctx, e.source.Partition.First)
			if err != nil || len(pieces) == 0 {
				return false, err
			}
			e = pieces[0]
		}
		blocks, err := e.read(ctx)
		if err != nil {
			return false, err
		}
		for _, block := range blocks {
			for b := range batch.All(block) {
				if b.BaseTimestamp() <= until && b.BaseOffset()+uint64(b.MessageCount()) > e.source.Partition.First {
					return false, nil
				}
			}
		}
	}
	return true, nil
}

// review returns a warning for each way in which the plan may restore less, or something else, than a request means.
// It refuses a stream or topic of which no message is left from the point in time.
func (p *plan) review(ctx context.Context, l shortlist, source *metadata.RestoreSource) (warnings []string, _ error) {
	nothing, err := p.importsNothing(ctx)
	if err != nil {
		return nil, err
	}
	first := l.choices[0]
	if late := p.describePartitions((*Task).startsLate); late != "" {
		text := fmt.Sprintf("no backup from before that time has the messages of %s, and the oldest ones were deleted before backup %v of %s", late, first.from.ID, formatTime(first.from.Time))
		if nothing && !source.Whole() {
			return nil, notFoundf("no message up to %s is left: %s. Give a later time, or leave --at out%s", formatMicros(source.Until), text, l.othersHint())
		}
		warnings = append(warnings, text)
	}
	if torn := p.describePartitions(func(t *Task) bool { return t.Until > 0 && t.Earlier == nil && t.isTransactional() }); torn != "" {
		return nil, invalidf("no backup from before that time has the messages of %s, and their transactions can be restored only as of a backup. Give a later time, or leave --at out", torn)
	}
	if whole := p.describePartitions(func(t *Task) bool { return t.Until > 0 && t.isTransactional() }); whole != "" {
		warnings = append(warnings, fmt.Sprintf("the messages of %s end with backup %v of %s, because a later end could divide a transaction", whole, first.earlier.ID, formatTime(first.earlier.Time)))
	}
	if early := p.describePartitions((*Task).endsEarly); early != "" {
		warnings = append(warnings, fmt.Sprintf("the messages of %s end with backup %v of %s, because any later ones were deleted before the next backup", early, first.earlier.ID, formatTime(first.earlier.Time)))
	}
	if reset := p.describePartitions((*Task).resetsQueues); reset != "" {
		warnings = append(warnings, fmt.Sprintf("the backup has no state for the queues of %s, so they begin again at their start, and deliver finished messages and dead letters again", reset))
	}
	warnings = append(warnings, p.warnOfCompaction(first)...)
	warnings = append(warnings, p.warnOfGaps()...)
	if l.skipped != nil {
		warnings = append(warnings, fmt.Sprintf("this leaves out the newer backup %s, because this cluster has no record of making it; --backup selects it", l.skipped.Describe()))
	}
	if nothing {
		warnings = append(warnings, "what is restored has no messages")
	}
	if l.others != "" {
		warnings = append(warnings, fmt.Sprintf("this restores from series %v%s", first.from.ID.Series, l.othersHint()))
	}
	return warnings, nil
}
