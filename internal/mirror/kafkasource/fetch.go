package kafkasource

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/mirror/source"
	"galgo/internal/protocol/kafka/gaps"
)

const (
	consumerID      = -1
	readUncommitted = 0
	readCommitted   = 1
	fetchIDsFrom    = 13
)

var (
	errBehind = errors.New("the source's partition ends below the copy, as it may after a change of leader; if that lasts, " +
		"check its replicas there, or delete the topic here to copy it again")
	errNoHistory = errors.New("the source tells neither leader epochs nor gaps, so a loss of records there would go unnoticed; " +
		"if it is galgo, " + upgradeAdvice)
	errRedirected = errors.New("the source's leader sends its readers to another replica: let its replica.selector.class serve clients without a rack")
)

// Fetch implements source.Cluster. It takes one request, unless a leader is new, something is wrong, or the source is older
// than Kafka 3.1. Records of galgo take a second one.
func (c *cluster) Fetch(ctx context.Context, req source.FetchRequest) ([]source.Fetched, error) {
	b, err := c.brokerWithID(ctx, req.Broker)
	if err != nil {
		return nil, err
	}
	parts, values := make([]*part, len(req.Positions)), make([]part, len(req.Positions))
	for i, position := range req.Positions {
		values[i], parts[i] = part{Position: position, leader: b.id}, &values[i]
	}
	if err := c.checkEpochs(ctx, b, c.unchecked(parts)); err != nil {
		return nil, err
	}
	hasIDs, err := c.fetch(ctx, b, req, where(parts, func(p *part) bool { return p.err == nil }))
	if err != nil {
		return nil, err
	}
	// Only a recent Fetch names the topic's id, so all other results may be about a new topic with the same name (M7).
	named := where(parts, func(p *part) bool {
		return p.err == nil && !hasIDs || p.isOutside() || errors.Is(p.err, source.ErrTruncated)
	})
	if len(named) > 0 {
		if err := c.examine(ctx, b, where(named, (*part).isOutside)); err != nil {
			return nil, err
		}
		m, err := c.metadataFrom(ctx, b, topicsOf(named))
		if err != nil {
			return nil, err
		}
		m.confirm(named)
	}
	err = c.confirmNames(ctx, b, where(parts, func(p *part) bool { return p.err == nil && p.LeaderEpoch < 0 && len(p.fetched.Records) > 0 }))
	if err != nil {
		return nil, err
	}
	results := make([]source.Fetched, len(parts))
	for i, p := range parts {
		if results[i].Err = p.err; p.err == nil {
			results[i] = p.fetched
		}
	}
	return results, nil
}

// confirmNames fails the parts whose topic galgo has renamed. It keeps its id, but its later records are under the denials of the
// new name, and so must not reach the old copy.
func (c *cluster) confirmNames(ctx context.Context, b broker, parts []*part) error {
	if len(parts) == 0 {
		return nil
	}
	m, err := c.metadataFrom(ctx, b, topicsOf(parts))
	if err != nil {
		return err
	}
	for _, p := range parts {
		_, p.err = m.leader(p.Partition)
	}
	return nil
}

func fetchRequest(req source.FetchRequest, parts []*part) *kmsg.FetchRequest {
	q := kmsg.NewPtrFetchRequest()
	q.ReplicaID, q.IsolationLevel, q.SessionEpoch = consumerID, readCommitted, -1
	q.MinBytes, q.MaxBytes, q.MaxWaitMillis = 1, int32(min(req.Bytes, responseMax/2)), int32(req.Wait.Milliseconds())
	if slices.ContainsFunc(parts, func(p *part) bool { return p.LeaderEpoch < 0 }) {
		q.UnknownTags.Set(gaps.Tag, nil)
		if req.Native {
			q.UnknownTags.Set(gaps.NativeTag, nil)
		}
	}
	for i, p := range parts {
		if i == 0 || p.TopicID != parts[i-1].TopicID { // A topic may come again, which keeps the order.
			q.Topics = append(q.Topics, kmsg.FetchRequestTopic{Topic: p.Topic, TopicID: p.TopicID})
		}
		t, a := &q.Topics[len(q.Topics)-1], kmsg.NewFetchRequestTopicPartition()
		a.Partition, a.CurrentLeaderEpoch, a.FetchOffset = p.Index, p.LeaderEpoch, int64(p.Offset)
		a.PartitionMaxBytes = int32(min(req.PartitionBytes, responseMax/2))
		t.Partitions = append(t.Partitions, a)
	}
	return q
}

func (c *cluster) fetch(ctx context.Context, b broker, req source.FetchRequest, parts []*part) (hasIDs bool, _ error) {
	if len(parts) == 0 {
		return false, nil
	}
	awaited := await(parts)
	if len(awaited) < len(parts) {
		return false, errors.New("kafkasource: a fetch names a partition twice")
	}
	q := fetchRequest(req, parts)
	r, err := ask[*kmsg.FetchResponse](ctx, c, b, q)
	if err != nil {
		return false, err
	}
	names := map[[16]byte]string{}
	for _, t := range q.Topics {
		names[t.TopicID] = t.Topic
	}
	hasIDs = r.Version >= fetchIDsFrom
	for _, t := range r.Topics {
		if hasIDs {
			t.Topic = names[t.TopicID]
		}
		for i := range t.Partitions {
			if p := awaited[partName{t.Topic, t.Partitions[i].Partition}]; p != nil {
				p.err = p.take(&t.Partitions[i])
			}
		}
	}
	if len(r.Topics) == 0 && r.ThrottleMillis > 0 {
		return false, source.ErrThrottled
	}
	return hasIDs, refusal(r.ErrorCode, "Read", "topics", "")
}

func (p *part) take(a *kmsg.FetchResponseTopicPartition) (err error) {
	switch {
	case a.ErrorCode != 0:
		return refusal(a.ErrorCode, "Read", "topic", p.Topic)
	case a.PreferredReadReplica >= 0 && a.PreferredReadReplica != p.leader:
		return errRedirected
	case a.LogStartOffset < 0 || a.LastStableOffset < 0:
		return errLeaderChanged
	}
	p.fetched = source.Fetched{First: uint64(a.LogStartOffset), Stable: uint64(a.LastStableOffset), Epoch: source.NoEpoch, Records: a.RecordBatches}
	p.fetched.Keys.MayHide, p.fetched.Keys.MovedAt = gaps.HiddenKeysIn(&a.UnknownTags)
	if p.LeaderEpoch < 0 {
		if p.fetched.Epoch, err = p.compareGaps(&a.UnknownTags); err != nil {
			return err
		}
	}
	if a.HighWatermark < int64(p.Offset) { // Its stable offset would make the copy look current.
		return errBehind
	}
	for _, t := range a.AbortedTransactions {
		p.fetched.Aborted = append(p.fetched.Aborted, source.Aborted{Producer: t.ProducerID, First: t.FirstOffset})
	}
	return nil
}

func (p *part) compareGaps(tags *kmsg.Tags) (epoch int64, _ error) {
	value, found := gaps.In(tags)
	if !found {
		return 0, errNoHistory
	}
	field, err := gaps.Decode(value)
	if err != nil {
		return 0, err
	}
	epoch, ok := field.Continues(p.Offset, p.Epoch)
	if !ok {
		return 0, fmt.Errorf("%w: a restore, a recovery or a crash has left a gap that the copy up to offset %d does not have", source.ErrTruncated, p.Offset)
	}
	p.fetched.Thinned, p.fetched.ThinnedAt = field.Thinned, field.ThinnedAt
	return epoch, nil
}

func (p *part) isOutside() bool {
	return errors.Is(p.err, kerr.OffsetOutOfRange) || errors.Is(p.err, errUnknownEpoch)
}

// examine finds out on which side of the log the positions are, which the error of a fetch does not tell.
func (c *cluster) examine(ctx context.Context, b broker, parts []*part) error {
	if err := c.listOffsets(ctx, b, parts, source.First); err != nil {
		return err
	}
	var beyond []*part
	for _, p := range parts {
		if p.fetched = (source.Fetched{First: p.value, Epoch: source.NoEpoch}); p.err == nil && p.value <= p.Offset {
			beyond = append(beyond, p)
		}
	}
	if err := c.checkEpochs(ctx, b, where(beyond, func(p *part) bool { return p.LeaderEpoch >= 0 })); err != nil {
		return err
	}
	for _, p := range beyond {
		if p.err == nil {
			p.err = errBehind
		}
	}
	return nil
}
