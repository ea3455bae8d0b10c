package kafkasource

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/mirror/source"
)

var (
	errOlderLeader = errors.New("the leader at the source has an older epoch than the copy; if that lasts, the source was restored " +
		"from older disks: delete the topic here to copy it again")
	errUnknownEpoch = errors.New("the leader at the source does not know the epoch of the copy, so it may have lost records; if that lasts, " +
		"delete the topic here to copy it again")
)

// epochEnd says up to which offset the log of one leader has an epoch. That stays true while it leads, and a fetch names the leader's epoch.
type epochEnd struct {
	leader int32
	epoch  int64
	offset uint64
}

// unchecked returns the parts that were copied from an earlier leader, and are not known to be in the log of this one.
func (c *cluster) unchecked(parts []*part) []*part {
	c.mu.Lock()
	defer c.mu.Unlock()
	return where(parts, func(p *part) bool {
		if p.LeaderEpoch < 0 || p.Epoch < 0 || p.Epoch == int64(p.LeaderEpoch) {
			return false
		}
		end, ok := c.ends[p.Partition]
		return !ok || end.leader != p.LeaderEpoch || end.epoch != p.Epoch || end.offset < p.Offset
	})
}

// askedEpoch is the leader's own for a copy that has none. That one ends with the log.
func (p *part) askedEpoch() int32 {
	if p.Epoch < 0 {
		return p.LeaderEpoch
	}
	return int32(p.Epoch)
}

// checkEpochs sets the error of each part (M7). The ends are those of the log, so a high watermark that lags does not matter.
// Fetch can make this check itself, but a source that ignored the field would pass it.
func (c *cluster) checkEpochs(ctx context.Context, b broker, parts []*part) error {
	if len(parts) == 0 {
		return nil
	}
	q := &kmsg.OffsetForLeaderEpochRequest{ReplicaID: consumerID}
	for name, list := range byTopic(parts) {
		t := kmsg.OffsetForLeaderEpochRequestTopic{Topic: name}
		for _, p := range list {
			t.Partitions = append(t.Partitions, kmsg.OffsetForLeaderEpochRequestTopicPartition{Partition: p.Index, CurrentLeaderEpoch: p.LeaderEpoch, LeaderEpoch: p.askedEpoch()})
		}
		q.Topics = append(q.Topics, t)
	}
	r, err := ask[*kmsg.OffsetForLeaderEpochResponse](ctx, c, b, q)
	if err != nil {
		return err
	}
	awaited := await(parts)
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range r.Topics {
		for _, a := range t.Partitions {
			p := awaited[partName{t.Topic, a.Partition}]
			if p == nil {
				continue
			}
			if p.err = p.compareEpoch(a); p.err == nil {
				c.ends[p.Partition] = epochEnd{p.LeaderEpoch, p.Epoch, uint64(a.EndOffset)}
			}
		}
	}
	return nil
}

func (p *part) compareEpoch(a kmsg.OffsetForLeaderEpochResponseTopicPartition) error {
	switch {
	case a.ErrorCode != 0:
		return refusal(a.ErrorCode, "Read", "topic", p.Topic)
	case p.Epoch > int64(p.LeaderEpoch): // A deposed leader lacks records that are not lost.
		return errOlderLeader
	case a.EndOffset < 0 || a.LeaderEpoch < 0: // Redpanda also says so of an epoch that its tiered storage does not find.
		return errUnknownEpoch
	case a.LeaderEpoch < p.askedEpoch():
		return fmt.Errorf("%w: its leader has nothing of epoch %d, in which the copy ends at offset %d", source.ErrTruncated, p.askedEpoch(), p.Offset)
	case uint64(a.EndOffset) < p.Offset:
		return fmt.Errorf("%w: epoch %d ends at offset %d there, and at %d here", source.ErrTruncated, p.askedEpoch(), a.EndOffset, p.Offset)
	}
	return nil
}
