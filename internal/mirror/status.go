package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/sys/clock"
)

const (
	// omissionsMax bounds the omissions in a response.
	omissionsMax = 1000
	// namesShown bounds the names in a sentence.
	namesShown = 5
)

// List implements broker.Mirrors.
func (s *Service) List(ctx context.Context) ([]adminapi.Mirror, error) {
	view, err := s.o.freshView(ctx)
	if err != nil {
		return nil, err
	}
	list := make([]adminapi.Mirror, view.Mirrors().Len())
	var tasks clock.Tasks
	for i, m := range slices.Collect(view.Mirrors().All()) {
		tasks.Go(s.o.Clock, func() { list[i] = statusOf(view, m, s.reports(ctx, m.ID, reportStatus)) })
	}
	tasks.Wait(s.o.Clock)
	return list, nil
}

// Status implements broker.Mirrors.
func (s *Service) Status(ctx context.Context, name string) (adminapi.Mirror, error) {
	view, m, err := s.o.find(ctx, name)
	if err != nil {
		return adminapi.Mirror{}, err
	}
	return statusOf(view, m, s.reports(ctx, m.ID, reportStatus)), nil
}

// Local implements broker.Mirrors.
func (s *Service) Local() (list []adminapi.Mirror) {
	view := s.o.Backend.View()
	for m := range view.Mirrors().All() {
		list = append(list, statusOf(view, m, []report{s.ownReport(m.ID, reportStatus)}))
	}
	return list
}

func statusOf(view *metadata.View, m *mirrors.Mirror, reports []report) adminapi.Mirror {
	status := adminapi.Mirror{
		Name: m.Name, Settings: settingsOf(m), ClusterID: m.ClusterID, CreatedAt: timeOf(m.CreatedAt), CompleteAt: timeOf(m.CompleteAt),
		ConsistentAt: timeOf(m.PointAt), LacksPoint: m.IsGalgo && !m.Promoted && m.CompleteAt != 0 && m.PointAt == 0, Topics: []adminapi.MirroredTopic{},
	}
	for t := range view.Mirrors().Topics(m.ID) {
		status.Topics = append(status.Topics, topicStatus(view, t, reports))
	}
	status.Omissions = uncheckedOmissions(view.Level(), m, &status.Settings)
	for _, r := range reports {
		status.FetchedBytes, status.BytesPerSecond = status.FetchedBytes+r.Fetched, status.BytesPerSecond+r.Rate
		status.Throttled = status.Throttled || r.Throttled
		status.Delays, status.Omissions = append(status.Delays, r.Delays...), append(status.Omissions, r.Omissions...)
	}
	slices.Sort(status.Delays)
	status.Delays = slices.Compact(status.Delays)
	anyIs := func(state string) bool {
		return slices.ContainsFunc(status.Topics, func(t adminapi.MirroredTopic) bool { return t.State == state })
	}
	switch {
	case m.Promoted && !anyIs(adminapi.MirrorPromoting):
		status.State, status.Delays = adminapi.MirrorPromoted, nil
	case status.Settings.Paused:
		status.State, status.Delays = adminapi.MirrorPaused, nil
	case anyIs(adminapi.MirrorStopped):
		status.State = adminapi.MirrorStopped
	case len(status.Delays) > 0:
		status.State = adminapi.MirrorWaiting
	case m.CompleteAt == 0:
		status.State = adminapi.MirrorCopying
	default:
		status.State = adminapi.MirrorFollowing
	}
	return status
}

func topicStatus(view *metadata.View, t *mirrors.Topic, reports []report) adminapi.MirroredTopic {
	status := adminapi.MirroredTopic{Name: t.Name, State: adminapi.MirrorFollowing}
	if local, exists := view.TopicOfMirror(t); exists {
		status.Partitions, status.RetentionPaused = int(local.Partitions), view.IsRetentionPaused(local)
	}
	for _, r := range reports {
		status.Stray = max(status.Stray, r.Stray[t.Name])
	}
	if t.Phase == mirrors.Open {
		status.State = adminapi.MirrorPromoted
		return status
	}
	for _, r := range reports {
		part := r.Topics[t.Name]
		status.Measured = min(status.Measured+part.Measured, status.Partitions) // Two nodes report a partition during a failover.
		status.Copied, status.Lag, status.LagMillis = status.Copied+part.Copied, status.Lag+part.Lag, max(status.LagMillis, part.LagMillis)
	}
	status.Queues = view.CopiedQueues(t)
	if status.Stops = stopsOf(view, t); t.Phase == mirrors.Closing {
		status.State = adminapi.MirrorPromoting
	} else if slices.ContainsFunc(status.Stops, isInForce) {
		status.State = adminapi.MirrorStopped
	}
	return status
}

// mostImportant leaves out what exceeds omissionsMax. It keeps first what makes a consistent promotion or the cluster's status
// fail, and configs last.
func mostImportant(omissions []adminapi.MirrorOmission) []adminapi.MirrorOmission {
	rank := func(o adminapi.MirrorOmission) int {
		switch {
		case spoilsPoint(o):
			return 0
		case o.Essential || o.Misread:
			return 1
		case o.Kind != omittedConfig:
			return 2
		}
		return 3
	}
	ranked := slices.SortedStableFunc(slices.Values(omissions), func(a, b adminapi.MirrorOmission) int { return rank(a) - rank(b) })
	ranked = slices.CompactFunc(ranked, func(a, b adminapi.MirrorOmission) bool { return a == b && a.Essential }) // Each topic may repeat one about its source.
	return ranked[:min(len(ranked), omissionsMax)]
}

// spoilsPoint reports whether a consistent point is incomplete without what is omitted.
func spoilsPoint(o adminapi.MirrorOmission) bool { return o.Kind == omittedGroup || isOfTopic(o) }

// textOf returns an error without the name of its code.
func textOf(err error) string {
	if e, ok := errors.AsType[*galgo.Error](err); ok && e.Detail != "" {
		return strings.Replace(err.Error(), e.Error(), e.Detail, 1)
	}
	return err.Error()
}

func andMore(n int) string {
	if n <= 0 {
		return ""
	}
	return fmt.Sprintf(" and %d more", n)
}

func listOf(names []string) string {
	return strings.Join(names[:min(len(names), namesShown)], ", ") + andMore(len(names)-namesShown)
}
