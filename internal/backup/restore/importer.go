package restore

import (
	"context"
	"errors"

	"galgo/internal/clock"
	"galgo/internal/partition"
)

// Local is the node's engine.
type Local interface {
	Stats(group uint64) (partition.Snapshot, bool)
}

// ImporterOptions holds the dependencies of an Importer.
type ImporterOptions struct {
	Local Local
	Clock clock.Clock
	Rate  uint64 // bytes per second that it reads from the store; 0 means no limit
}

// Importer fills new partitions from backups, through their logs. It is safe for concurrent use.
type Importer struct{ ImporterOptions }

// NewImporter returns an importer. It starts nothing.
func NewImporter(o ImporterOptions) *Importer { return &Importer{o} }

// Run imports the tasks whose primary is this node, also those that it comes to lead. It returns nil once all tasks are
// imported on the local replicas. Any other result is the cause of ctx's end, or an error that waiting does not cure.
func (im *Importer) Run(context.Context, []Task) error { return errors.ErrUnsupported }

// Progress reads the local replicas. imported counts the finished tasks.
func (im *Importer) Progress([]Task) (doneBytes, totalBytes uint64, imported int) { return 0, 0, 0 }

// Delay returns why this node's imports wait, such as a store that is away or a full disk, or nil if they do not.
func (im *Importer) Delay() error { return nil }
