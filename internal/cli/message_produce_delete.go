package cli

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/human"
)

// A search for keys may read the whole topic, so it waits for more keys: up to deleteWait, and until they take deleteBytes.
const (
	deleteWait  = time.Second
	deleteBytes = 64 << 20
	deleteCost  = 300 // bytes of memory for a key, besides its own
)

// keyDeleter sends tombstones to every partition that has their keys.
type keyDeleter struct {
	queue chan deletion
	ended chan struct{}
	err   error // valid once ended is closed
}

type deletion struct {
	record galgo.Record
	done   func(client.Stored, error)
}

func newKeyDeleter(ctx context.Context, e *env, c *client.Client, topic string) *keyDeleter {
	d := &keyDeleter{queue: make(chan deletion), ended: make(chan struct{})}
	go func() {
		defer close(d.ended)
		further := 0
		for first := range d.queue {
			records := d.gather(first.record)
			stored, err := c.Admin().DeleteKeys(ctx, topic, records...)
			for _, s := range stored {
				first.done(s, nil)
			}
			if d.err = err; err != nil {
				first.done(client.Stored{}, err)
				return
			}
			further += len(stored) - len(records)
		}
		if further > 0 {
			e.say("Sent %s to reach keys in other partitions than the topic's key hash chooses.", human.Count(uint64(further), "more tombstone"))
		}
	}()
	return d
}

func (d *keyDeleter) gather(first galgo.Record) []galgo.Record {
	records, due := []galgo.Record{first}, time.After(deleteWait)
	for size := 0; size < deleteBytes; {
		select {
		case next, open := <-d.queue:
			if !open {
				return records
			}
			records, size = append(records, next.record), size+deleteCost+len(next.record.Key)
		case <-due:
			return records
		}
	}
	return records
}

// Send needs the same done for all records, and calls it for each tombstone.
func (d *keyDeleter) Send(_ context.Context, r galgo.Record, done func(client.Stored, error)) error {
	r.Key = bytes.Clone(r.Key)
	select {
	case d.queue <- deletion{r, done}:
		return nil
	case <-d.ended:
		return d.err
	}
}

func (d *keyDeleter) Close(context.Context) error {
	close(d.queue)
	<-d.ended
	return d.err
}

const forceTombstoneUsage = "store a tombstone also in a topic that is not compacted, where it is only a null value"

// refuseTombstoneAsValue refuses a tombstone that would delete nothing, and reach consumers that may not expect a null value.
func refuseTombstoneAsValue(ctx context.Context, c *client.Client, topic client.TopicRef) error {
	if check, err := c.Admin().CheckKeys(ctx, topic); err != nil || check.Compacted { // The send reports what is wrong.
		return nil
	}
	err := fmt.Errorf("nothing is sent: %s is not compacted, so a tombstone deletes no message, and its consumers would get a null value", topic.Name)
	return withHint(err, "If they expect that, add --force. Its messages go only by retention, or with galgo topic trim or purge.")
}
