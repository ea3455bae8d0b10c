package restore

import (
	"cmp"
	"context"

	"galgo/internal/partition"
)

// addQueues imports the states of the queues, after all batches. A queue without one begins at its start, which loses nothing.
func (p *partitionImport) addQueues(ctx context.Context) error {
	from := p.task.Committed()
	if from == nil || p.end == 0 {
		return nil
	}
	table, err := from.DecodeQueues()
	if err != nil {
		return err
	}
	for _, id := range p.task.Queues {
		for part := range table.Parts(id, from.First, min(p.end, from.Next)) {
			// Unlike a batch, a part that is refused would not stop the end of the import, so each must succeed first.
			err := p.propose(ctx, partition.ImportRequest{Group: p.task.Group, After: p.end, Queue: part})
			if err = cmp.Or(p.drain(ctx), err); err != nil {
				return err
			}
		}
	}
	return nil
}
