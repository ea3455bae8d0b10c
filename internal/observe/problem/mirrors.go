package problem

import (
	"slices"
	"time"

	"galgo/internal/api/adminapi"
)

const (
	// mirrorBehindAge is how long a mirror may lack records or commits before that is a problem.
	mirrorBehindAge = 5 * time.Minute
	// mirrorCopyAge replaces it until the copy is complete for the first time.
	mirrorCopyAge = 24 * time.Hour
)

// CheckMirrors adds the problems in a node's part of the mirrors. The reasons name no topic and quote nothing from the source,
// because every user with read_servers sees them.
func (l *List) CheckMirrors(mirrors []adminapi.Mirror, now time.Time) {
	for _, m := range mirrors {
		add := func(k Kind, format string, args ...any) { l.Add(k, "", format, args...).Mirror = m.Name }
		sum := m.Totals()
		if sum.Stopped > 0 {
			add(kindOfStops(m.Topics), "partitions that mirror %q has stopped copying: %d", m.Name, sum.Stopped)
		}
		if sum.Stray > 0 {
			add(MirrorStrayWrites, "the source of mirror %q has got records after the promotion, which are missing here", m.Name)
		}
		if m.State == adminapi.MirrorPromoted { // Its source is expected to go away.
			continue
		}
		if len(m.Delays) > 0 {
			add(MirrorWaiting, "mirror %q waits for its source or for this cluster", m.Name)
		}
		if slices.ContainsFunc(m.Omissions, func(o adminapi.MirrorOmission) bool { return o.Kind == "topic" }) {
			add(MirrorOmitsTopics, "mirror %q cannot copy some of the topics that it selects", m.Name)
		}
		if slices.ContainsFunc(m.Omissions, func(o adminapi.MirrorOmission) bool { return o.Misread }) {
			add(MirrorMisread, "the records of mirror %q wait, or are decoded wrongly or not at all, because other schemas or read-only subjects here keep theirs out", m.Name)
		}
		if slices.ContainsFunc(m.Omissions, func(o adminapi.MirrorOmission) bool { return o.Essential && !o.Misread }) {
			add(MirrorLacking, "the copies of mirror %q lack schemas, denials, protection or the state of a queue", m.Name)
		}
		switch {
		case sum.Following == 0:
		case m.CompleteAt.IsZero():
			if now.Sub(m.CreatedAt) > mirrorCopyAge {
				add(MirrorBehind, "mirror %q has no complete copy of its source", m.Name)
			}
		case now.Sub(m.CompleteAt) > mirrorBehindAge: // A partition that is behind holds this time back.
			add(MirrorBehind, "mirror %q may lack what its source has got since %s", m.Name, m.CompleteAt.UTC().Format(time.RFC3339))
		}
	}
}

// kindOfStops is only advisory for topics that the source has deleted, because it has nothing that their copies lack.
func kindOfStops(topics []adminapi.MirroredTopic) Kind {
	for _, t := range topics {
		if t.Follows() && slices.ContainsFunc(t.Stops, func(s adminapi.MirrorStop) bool { return !s.Accepted && s.Reason != "deleted" }) {
			return MirrorStopped
		}
	}
	return MirrorTopicDeleted
}
