package kafka

import (
	"fmt"
	"hash/maphash"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/protocol/kafka/coordinator"
)

// auditedOffsetsMax bounds the partitions that one audit record names.
const auditedOffsetsMax = 50

// auditGroup records a request about a group, with Kafka's code as its outcome.
func (r *request) auditGroup(group string, code int16, about ...slog.Attr) {
	outcome := galgo.CodeError
	switch err := kerr.TypedErrorForCode(code); err {
	case nil:
		outcome = galgo.CodeOK
	case kerr.GroupAuthorizationFailed, kerr.TopicAuthorizationFailed:
		outcome = galgo.CodeUnauthorized
	case kerr.GroupIDNotFound:
		outcome = galgo.CodeConsumerGroupNameNotFound
	case kerr.NotCoordinator, kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress:
		outcome = galgo.CodeTransientNotAccepted
		if r.outcome == galgo.CodeTransientNotCommitted {
			outcome = r.outcome
		}
	default:
		about = append(about, slog.String("error", err.Message))
	}
	about = append([]slog.Attr{slog.String("group", fmt.Sprintf("%.255s", group))}, about...)
	r.conn.Audit(r.session.Actor, kmsg.NameForKey(r.api.key), outcome, about...)
}

// auditOffsets records commits or deletions of offsets that were run with the result err.
// offsets describes them as the client requested.
func (r *request) auditOffsets(group string, list []commit, err *kerr.Error, offsets []string) {
	code := coordinator.Code(err)
	for i := 0; i < len(list) && code == 0; i++ { // After an error the host may still be writing the codes.
		code = list[i].code
	}
	offsets = offsets[:min(len(offsets), auditedOffsetsMax)]
	r.auditGroup(group, code, slog.String("offsets", strings.Join(offsets, " ")), slog.Int("partitions", len(list)))
}

// committed describes the offsets of a request as topic/partition=offset.
func (r *request) committed(q *kmsg.OffsetCommitRequest) (offsets []string) {
	for _, t := range q.Topics {
		name := t.Topic
		if e, code := r.lookUpID(t.TopicID); code == galgo.CodeOK {
			name = e.FullName()
		}
		for _, p := range t.Partitions {
			offsets = append(offsets, fmt.Sprintf("%.249s/%d=%d", name, p.Partition, p.Offset))
		}
	}
	return offsets
}

// isSeek reports whether a commit by a non-member is audited. Tools reset offsets with such commits, but consumers that
// assign partitions manually also send them every few seconds. Such routine commits move forward, stay in their
// routineGroups, and come from the owner of the group. groupIn finds the group in a topic.
func (r *request) isSeek(list []commit, groupIn func(*metadata.Topic) *metadata.ConsumerGroup) bool {
	for i := range list {
		c := &list[i]
		if c.topic != nil && groups.IsSeek(r.session.Actor, groupIn(c.topic), &c.Commit) {
			return true
		}
	}
	return false
}

// isSeekIn is isSeek for a request that the group's host has refused, or has not seen.
func (r *request) isSeekIn(view *metadata.View, group string, list []commit) bool {
	return r.isSeek(list, func(t *metadata.Topic) *metadata.ConsumerGroup {
		g, _ := view.ConsumerGroup(t, galgo.NamedID(group))
		return g
	})
}

const (
	// A connection that commits in several groups is routine in each for as long as its commits there are routineWithin apart.
	routineWithin    = time.Minute
	routineGroupsMax = 256
)

// routineGroups are those in which a connection has committed as a non-member.
type routineGroups struct {
	all   []routineGroup
	begun time.Time // the first commit
	last  int       // index of the group of the last commit
}

type routineGroup struct {
	name uint64        // a hash, because a refused name may have filled its frame
	left time.Duration // when the connection went on to another group, since begun
}

var routineSeed = maphash.MakeSeed()

// enter notes a commit, and reports whether the connection is new in the group.
func (g *routineGroups) enter(group string, now time.Time) (isNew bool) {
	name := maphash.String(routineSeed, group)
	switch {
	case len(g.all) == 0:
		g.begun = now
	case g.all[g.last].name == name:
		return false
	default:
		g.all[g.last].left = now.Sub(g.begun)
	}
	g.last = slices.IndexFunc(g.all, func(r routineGroup) bool { return r.name == name })
	if g.last >= 0 {
		return now.Sub(g.begun)-g.all[g.last].left > routineWithin
	}
	if len(g.all) > routineGroupsMax {
		g.all = g.all[:0]
	}
	g.last, g.all = len(g.all), append(g.all, routineGroup{name: name})
	return true
}
