package mirror

import (
	"context"
	"fmt"
	"slices"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/mirror/importer"
)

// stopsOf returns the stops of a topic with their texts, also the accepted ones.
func stopsOf(view *metadata.View, t *mirrors.Topic) (stops []adminapi.MirrorStop) {
	m, _ := view.Mirrors().Get(t.Mirror)
	add := func(partition int32, s *mirrors.Stop) {
		stops = append(stops, adminapi.MirrorStop{Partition: partition, Reason: s.Reason.String(), Text: explainStop(m.Name, t.Name, s), Accepted: s.AcceptedAt != 0})
	}
	if t.Gone != 0 && !view.HasMirrorStop(t, mirrors.Promoted) {
		add(-1, &mirrors.Stop{Reason: t.Gone})
		return stops
	}
	local, _ := view.TopicOfMirror(t)
	for p := range view.Partitions(local) {
		for s := range view.Mirrors().StopsOf(p.Group) {
			// What Streams had deleted is not missed once the commits that it made before are here (M8).
			if !(s.Reason == mirrors.Expired && s.AcceptedAt != 0 && m.CompleteAt > s.AcceptedAt && importer.IsRepartitionTopic(t.Name, local)) {
				add(int32(p.ID), s)
			}
		}
	}
	return stops
}

func isInForce(s adminapi.MirrorStop) bool { return !s.Accepted }

func isLoss(s adminapi.MirrorStop) bool { return s.Reason != mirrors.Unverified.String() }

// lossReasons returns the distinct reasons of those stops that are losses.
func lossReasons(stops []adminapi.MirrorStop) (reasons []string) {
	for _, s := range stops {
		if isLoss(s) && !slices.Contains(reasons, s.Reason) {
			reasons = append(reasons, s.Reason)
		}
	}
	return reasons
}

// firstStop returns a stop of a topic that is in force.
func firstStop(view *metadata.View, t *mirrors.Topic) (adminapi.MirrorStop, bool) {
	stops := stopsOf(view, t)
	if i := slices.IndexFunc(stops, isInForce); i >= 0 {
		return stops[i], true
	}
	return adminapi.MirrorStop{}, false
}

func isDeleted(t *mirrors.Topic) bool { return t.Gone == mirrors.Deleted }

// mayResume reports whether a topic has stopped, and Accept can end all its stops.
func mayResume(view *metadata.View, t *mirrors.Topic) (may bool) {
	for reason := range view.MirrorStopsInForce(t) {
		if reason != mirrors.Expired && reason != mirrors.Tombstones && reason != mirrors.Unreadable {
			return false
		}
		may = true
	}
	return may
}

// lacksItsHistory reports whether a topic has stopped for another reason than that its source has deleted it or begun it again.
func lacksItsHistory(view *metadata.View, t *mirrors.Topic) bool {
	for reason := range view.MirrorStopsInForce(t) {
		if reason != mirrors.Deleted && reason != mirrors.Recreated && reason != mirrors.Purged {
			return true
		}
	}
	return false
}

// warnOfStops names the topics whose records the copied commits have not waited for. What the source has deleted is not missed.
func (p *promotion) warnOfStops(view *metadata.View) {
	stopped := slices.DeleteFunc(stoppedTopics(view, p.mirror.ID, nil), isDeleted)
	if len(stopped) > 0 && (len(view.CopiedGroups(p.mirror.ID)) > 0 || view.Mirrors().QueueBytes() > 0) {
		p.warn("commits and queues have gone on since %s stopped, so a program that writes there does not write again what the copy lacks; galgo group seek and galgo queue seek move it back", listOf(namesOf(stopped)))
	}
}

func explainStop(mirror, topic string, s *mirrors.Stop) string {
	keep := fmt.Sprintf("keep the copy with galgo mirror promote %s --topics %s --lost", mirror, topic)
	goOn := fmt.Sprintf("galgo mirror resume %s --accept-loss --topics %s", mirror, topic)
	const again = "delete the topic here to copy it again, or "
	cause, advice := "", again+keep
	switch s.Reason {
	case mirrors.Deleted:
		cause, advice = "the source has deleted or renamed the topic", "delete it here too, or "+keep
	case mirrors.Recreated:
		cause = "the source has created the topic again, or has removed partitions"
	case mirrors.Truncated:
		cause = fmt.Sprintf("the source has lost records below offset %d that the copy has", s.Offset)
	case mirrors.Purged:
		cause = fmt.Sprintf("the source has purged the partition, which now begins at offset %d", s.To)
	case mirrors.Expired:
		cause = fmt.Sprintf("the source has deleted the offsets from %d to at least %d before they were copied, so the end of the copy can no longer be compared with it", s.Offset, s.To-1)
		advice = again + "go on where the source now begins with " + goOn
	case mirrors.Tombstones:
		cause = fmt.Sprintf("the copy was behind for over half of delete.retention.ms, so tombstones from offset %d on may be gone, and their keys would stay", s.Offset)
		if s.Detail != "" {
			cause = "the keys differ from the source's, as they do if it removes tombstones before they are copied: " + s.Detail
		}
		advice = again + "keep such keys and go on with " + goOn
	case mirrors.Unverified:
		cause = "the source's compaction may have removed tombstones before they were copied; the mirror compares the keys once it has caught up"
	case mirrors.Promoted:
		cause = "a recovery has taken the promotion of the topic, and any consistent point, so transactions may be partial and programs may repeat work"
		advice = "it may have records of its own, so " + keep
	default:
		cause = fmt.Sprintf("the batch at offset %d cannot be copied: %s", s.Offset, s.Detail)
		advice = "when the cause is gone, try again with " + goOn
	}
	if s.AcceptedAt != 0 {
		return cause
	}
	return cause + "; " + advice
}

// Accept implements broker.Mirrors. No acceptance joins two histories: such a stop stays (M7).
func (s *Service) Accept(ctx context.Context, r adminapi.MirrorTopics) (accepted int, _ error) {
	view, m, err := s.o.findTopics(ctx, r)
	if err != nil {
		return 0, err
	}
	topics := topicsIn(view, m.ID, r.Topics, mirrors.Following)
	var changes []mirrors.Stop
	for _, p := range partitionsOf(view, topics...) {
		switch stop, stopped := view.Mirrors().StopOf(p.here.Group); {
		case !stopped || stop.AcceptedAt != 0:
		case stop.Reason == mirrors.Expired || stop.Reason == mirrors.Tombstones:
			changes = append(changes, *stop)
			changes[len(changes)-1].AcceptedAt = uint64(s.o.Clock.Now().UnixMicro())
		case stop.Reason == mirrors.Unreadable:
			changes = append(changes, mirrors.Stop{Group: stop.Group})
		}
	}
	if len(changes) == 0 {
		return 0, refuseStopped(view, topics)
	}
	for some := range slices.Chunk(changes, mirrors.BatchMax) {
		if err := s.o.propose(ctx, m.ID, mirrors.PutStops{Stops: some}); err != nil {
			return 0, err
		}
	}
	return len(changes), nil
}

func refuseStopped(view *metadata.View, topics []*mirrors.Topic) error {
	for _, t := range topics {
		if stop, stopped := firstStop(view, t); stopped {
			return conflict("%s has stopped: %s", subjectOf(t.Name, stop), stop.Text)
		}
	}
	return nil
}

func subjectOf(topic string, s adminapi.MirrorStop) string {
	if s.Partition < 0 {
		return "topic " + topic
	}
	return partitionName(topic, s.Partition)
}
