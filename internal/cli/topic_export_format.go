package cli

import (
	"errors"
	"fmt"

	"galgo/internal/message/messageline"
)

const (
	exportVersion = 1
	exportBegins  = `{"galgo_export":`
)

// exportMarker is a line of an export that is not a message; exactly one field is set. The first
// line of an export is Begin, and the last is End. Between them, each offset that Begin or Extended
// announces appears in order, as a message or in a Removed range.
type exportMarker struct {
	Begin    *exportPlan  `json:"galgo_export,omitempty"`
	Removed  *offsetRange `json:"galgo_export_removed,omitempty"`
	Extended *offsetRange `json:"galgo_export_extended,omitempty"`
	// Schema comes before the first message that names it, and again before the first that it decodes, if that is a later one.
	Schema *messageline.Schema `json:"galgo_export_schema,omitempty"`
	End    bool                `json:"galgo_export_end,omitempty"`
}

// exportPlan lists the offsets in an export. While an export is written or read, it lists the
// remaining ones.
type exportPlan struct {
	Version    int           `json:"version"`
	Stream     string        `json:"stream"`
	Topic      string        `json:"topic"`
	CreatedAt  string        `json:"created_at"` // distinguishes the topic from a recreated one
	Partitions []offsetRange `json:"partitions"` // by id
	exportedProtection
	// MovedBelow has, for each partition, the offset below which hidden keys were placed for another number of partitions. It may be empty.
	MovedBelow []uint64 `json:"hidden_keys_moved_below,omitempty"`
}

// offsetRange is the offsets [First, End) of a partition.
type offsetRange struct {
	Partition uint32 `json:"partition_id"`
	First     uint64 `json:"first_offset"`
	End       uint64 `json:"end_offset"`
	// LastStored is the server timestamp of the last message. After a purge, these offsets have
	// later timestamps.
	LastStored uint64 `json:"last_timestamp_us,omitempty"`
}

// left counts offsets, so it is an upper bound for a compacted topic.
func (p *exportPlan) left() (messages uint64) {
	for _, r := range p.Partitions {
		messages += r.End - r.First
	}
	return messages
}

func (p *exportPlan) check() error {
	if p.Version != exportVersion {
		return fmt.Errorf("the export has version %d, and this galgo reads version %d: use the release that wrote it", p.Version, exportVersion)
	}
	for i, r := range p.Partitions {
		if int(r.Partition) != i || r.First > r.End {
			return errors.New("the list of partitions in the export's first line is corrupt; copy or export the file again")
		}
	}
	return nil
}

const hintEdited = "to import a part on purpose, remove the lines that begin with {\"galgo_export"

// take removes offsets, which must be the next ones of their partition.
func (p *exportPlan) take(got offsetRange) error {
	if uint64(got.Partition) >= uint64(len(p.Partitions)) || got.End > p.Partitions[got.Partition].End || got.End <= got.First {
		return fmt.Errorf("the first line does not announce offset %d of partition %d; %s", got.First, got.Partition, hintEdited)
	}
	r := &p.Partitions[got.Partition]
	if got.First != r.First {
		return fmt.Errorf("offset %d of partition %d, want %d: lines are missing, repeated or out of order; %s", got.First, got.Partition, r.First, hintEdited)
	}
	r.First = got.End
	return nil
}

// extend adds offsets, which must follow the announced ones of their partition.
func (p *exportPlan) extend(more offsetRange) error {
	if uint64(more.Partition) >= uint64(len(p.Partitions)) || more.First != p.Partitions[more.Partition].End || more.End <= more.First {
		return fmt.Errorf("the export cannot continue at offset %d of partition %d: lines are missing, repeated or out of order; %s", more.First, more.Partition, hintEdited)
	}
	r := &p.Partitions[more.Partition]
	r.End, r.LastStored = more.End, more.LastStored
	return nil
}
