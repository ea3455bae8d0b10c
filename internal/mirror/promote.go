package mirror

import (
	"context"
	"fmt"
	"slices"
	"time"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/sys/clock"
)

const (
	// quietTime is how long the source must not change before a promotion. It exceeds idleLag.
	quietTime = 2 * time.Second
	// openTimeout is how long one attempt waits for closing topics to open.
	openTimeout = 5 * time.Second
)

// promotion is one attempt to promote topics. It leaves nothing behind unless it closes them.
type promotion struct {
	*Service
	request adminapi.PromoteRequest
	mirror  *mirrors.Mirror
	adminapi.Promotion
}

// Promote implements broker.Mirrors.
func (s *Service) Promote(ctx context.Context, r adminapi.PromoteRequest) (adminapi.Promotion, error) {
	switch {
	case (r.Consistent || r.PartialTransactions) && !r.Lost:
		return adminapi.Promotion{}, invalid("--consistent and --partial-transactions need --lost; a promotion without --lost is always consistent")
	case r.Consistent && r.PartialTransactions:
		return adminapi.Promotion{}, invalid("--consistent contradicts --partial-transactions; give one of them")
	}
	return s.attempts.run(ctx, string(encodeJSON(r)), func(ctx context.Context) (adminapi.Promotion, error) { return s.attempt(ctx, r) })
}

func (s *Service) attempt(ctx context.Context, r adminapi.PromoteRequest) (adminapi.Promotion, error) {
	view, m, err := s.o.findTopics(ctx, r.MirrorTopics)
	if err != nil {
		return adminapi.Promotion{}, err
	}
	p := promotion{Service: s, request: r, mirror: m}
	switch following := p.topics(view, mirrors.Following); {
	case len(following) == 0 && (m.Promoted || !p.isWhole()):
	case r.Lost:
		err = p.closeLost(ctx)
	case settingsOf(m).Paused:
		err = conflict("the mirror is paused; run galgo mirror resume %s first, or add --lost if its source is gone", m.Name)
	default:
		if err = refuseStopped(view, following); err == nil {
			err = p.closeDrained(ctx)
		}
	}
	if isTransient(err) {
		p.wait("%s", textOf(err))
		err = nil
	}
	if err == nil && len(p.Waits) == 0 && !r.DryRun {
		err = p.awaitOpen(ctx)
	}
	p.Topics = namesOf(p.topics(s.o.Backend.View(), allPhases...))
	return p.Promotion, err
}

func (p *promotion) isWhole() bool { return len(p.request.Topics) == 0 }

// goesToPoint reports whether the promotion hides what was copied after the point.
func (p *promotion) goesToPoint() bool { return p.request.Lost && !p.request.PartialTransactions }

func (p *promotion) topics(view *metadata.View, phases ...mirrors.Phase) []*mirrors.Topic {
	return topicsIn(view, p.mirror.ID, p.request.Topics, phases...)
}

func (p *promotion) wait(format string, args ...any) {
	p.Waits = append(p.Waits, fmt.Sprintf(format, args...))
}

func (p *promotion) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(p.Warnings, text) {
		p.Warnings = append(p.Warnings, text)
	}
}

// closeDrained closes the topics if the source is quiet and nothing is left (M12).
func (p *promotion) closeDrained(ctx context.Context) error {
	l, err := p.o.connect(p.mirror, toPromote)
	if err != nil {
		return err
	}
	defer l.source.Close()
	copier := &topicCopier{link: l, only: p.request.Topics}
	first, err := readRound(ctx, copier, true)
	if err != nil {
		p.waitForSource(ctx, l, err)
		return nil
	}
	p.Warnings = append(l.doubtsAbout(ctx, first.groups), l.doubtsAboutACLs(ctx, namesOf(first.topics))...)
	// These can take long, and nothing slow may come between the last round and the close.
	omissions, err := l.followWith(ctx, l.Copiers(), p.request.DryRun)
	if err != nil {
		p.unlessForced("%s", textOf(err))
	}
	for p.o.Clock.Now().Sub(first.read) < quietTime && clock.Sleep(ctx, p.o.Clock, lookInterval) {
		first.isReached(l.Options) // The statistics of partitions on other nodes are fetched only when they are asked for.
	}
	last, err := readRound(ctx, copier, true)
	if err != nil {
		p.waitForSource(ctx, l, err)
		return nil
	}
	unpublished, conflicts := p.o.Backend.View().DiffCommits(last.settled, last.commits, deniedOf(last.groups)...)
	unpublishedQueues := last.diffQueues(p.o.Backend.View())
	if err := p.checkOmissions(slices.Concat(last.omissions, omissionsOf(conflicts), last.queues.omissions(), last.ungrouped, omissions, uncheckedOmissions(p.o.Backend.View().Level(), p.mirror, &l.settings))); err != nil {
		return err // before the operator stops any program
	}
	p.warnOfStops(p.o.Backend.View())
	p.checkQuiet(first, last)
	p.checkQueuesQuiet(&first.queues, &last.queues)
	if !p.isWhole() && len(unpublished) > 0 && len(p.Waits) == 0 { // Only the coordinator's rounds cover the other topics (M10).
		p.unlessForced("the last commits of %s may depend on records in other topics that are not copied yet; galgo mirror status %s shows those, and --force does not wait for them",
			unpublished[0].Name, p.mirror.Name)
	}
	if !p.isWhole() && len(unpublishedQueues) > 0 && len(p.Waits) == 0 && !p.isCompleteSince(first) {
		p.unlessForced("the last jobs of queue %s may have written to other topics that are not copied yet; --force does not wait for them", unpublishedQueues[0].Name)
	}
	if p.checkCopies(ctx, first, last); len(p.Waits) > 0 || p.request.DryRun {
		return nil
	}
	return p.close(ctx, l, last, len(conflicts)+len(last.queues.conflicts))
}

func (p *promotion) isCompleteSince(r *round) bool {
	m, exists := p.o.Backend.View().Mirrors().Get(p.mirror.ID)
	return exists && m.CompleteAt >= r.at()
}

func (p *promotion) waitForSource(ctx context.Context, l *link, cause error) {
	if _, err := l.describe(ctx, nil); err != nil {
		p.wait("%s. If the source is gone for good, add --lost", textOf(err))
	} else {
		p.wait("%s", textOf(cause))
	}
}

func (p *promotion) unlessForced(format string, args ...any) {
	if p.request.Force {
		p.warn(format, args...)
	} else {
		p.wait(format, args...)
	}
}

func (p *promotion) checkOmissions(omissions []adminapi.MirrorOmission) error {
	isConfig := func(o adminapi.MirrorOmission) bool { return o.Kind == omittedConfig }
	if i := slices.IndexFunc(omissions, isConfig); i >= 0 {
		p.warn("topic %s goes on without %s; galgo mirror status %s lists all such configs", omissions[i].Name, omissions[i].Reason, p.mirror.Name)
	}
	isKept := func(o adminapi.MirrorOmission) bool { return o.Kind == omittedRemoval }
	kept := slices.IndexFunc(omissions, isKept)
	if kept >= 0 {
		p.warn("%s; galgo mirror status %s lists all such denials", omissions[kept].Reason, p.mirror.Name)
	}
	omissions = slices.DeleteFunc(slices.DeleteFunc(omissions, isConfig), isKept)
	if len(omissions) == 0 {
		return nil
	}
	grave := slices.IndexFunc(omissions, func(o adminapi.MirrorOmission) bool { return isEssential(o) || p.goesToPoint() && spoilsPoint(o) })
	o := omissions[max(grave, 0)]
	text := fmt.Sprintf("%s %q%s cannot be copied: %s", o.Kind, o.Name, andMore(len(omissions)-1), o.Reason)
	if !p.request.Force && (!p.request.Lost || grave >= 0) {
		return conflict("%s. galgo mirror status %s lists all; --force promotes without them", text, p.mirror.Name)
	}
	p.warn("%s", text)
	return nil
}

func (p *promotion) checkQuiet(first, last *round) {
	if len(first.settled) != len(first.topics) || !slices.EqualFunc(first.partitions, last.partitions, func(a, b mirrored) bool { return a.here.Group == b.here.Group }) {
		p.wait("the source has new topics or partitions")
		return
	}
	var written, members, pending []string
	for i, partition := range last.partitions {
		if first.watermarks[i] != last.watermarks[i] {
			written = append(written, partition.there.Topic)
		}
	}
	names := namesOf(last.topics)
	for _, g := range last.groups {
		if slices.ContainsFunc(g.Reads, func(topic string) bool { _, found := slices.BinarySearch(names, topic); return found }) {
			members = append(members, g.Name)
		}
		if g.Pending {
			pending = append(pending, g.Name)
		}
	}
	if len(written) > 0 {
		p.wait("producers still write to %s at the source; stop them", listOf(slices.Compact(written)))
	}
	if len(members) > 0 {
		p.unlessForced("groups still have members at the source: %s; stop them. One that has not left counts until its session expires", listOf(members))
	}
	if len(pending) > 0 {
		p.wait("transactions at the source have undecided commits for %s", listOf(pending))
	} else if !slices.Equal(first.commits, last.commits) {
		p.wait("consumers still commit at the source; stop them")
	}
}

// checkCopies also demands that each primary has fetched since the first round. An equal end alone could belong to another history.
func (p *promotion) checkCopies(ctx context.Context, first, r *round) {
	var unequal []string
	for i, partition := range r.partitions {
		if end, known := p.o.endOf(partition.here); !known || end != r.watermarks[i] {
			unequal = append(unequal, partition.there.Topic)
		}
	}
	reports := p.reports(ctx, p.mirror.ID, reportStatus)
	unverified := p.checkVerified(p.o.Backend.View())
	status := statusOf(p.o.Backend.View(), p.mirror, reports)
	var behind, lacking []string
	for _, t := range status.Topics {
		if t.State != adminapi.MirrorFollowing || !selection(p.request.Topics).has(t.Name) {
			continue
		}
		if slices.ContainsFunc(t.Stops, isLoss) {
			lacking = append(lacking, t.Name)
		}
		if t.Measured < t.Partitions || t.Lag > 0 {
			behind = append(behind, t.Name)
		}
	}
	if len(lacking) > 0 {
		p.warn("the copies of %s have gone on without records that the source had deleted; if those were tombstones, deleted keys have stayed here, which galgo mirror verify %s finds", listOf(lacking), p.mirror.Name)
	}
	switch {
	case len(behind) > 0:
		p.wait("the copies of %s have not caught up; galgo mirror status %s shows the lag", listOf(behind), p.mirror.Name)
		p.Waits = append(p.Waits, status.Delays...)
	case unverified:
		p.Waits = append(p.Waits, status.Delays...)
	case len(unequal) > 0 && len(p.Waits) == 0:
		p.wait("the last records of %s are not known to be copied; an open transaction at the source may hold them until it ends", listOf(slices.Compact(unequal)))
	case len(p.Waits) == 0 && !first.isConfirmed(ctx, p.Service, p.mirror.ID):
		p.wait("%v has not heard from the source lately; galgo mirror status %s shows the lag", first.partitions[first.confirmed], p.mirror.Name)
		p.Waits = append(p.Waits, status.Delays...)
	}
}

// close takes the version of a view that has exactly the round's commits, so that no older round can come in between.
func (p *promotion) close(ctx context.Context, l *link, r *round, knownConflicts int) error {
	sums := map[string]uint64{}
	for i, partition := range r.partitions {
		sums[partition.there.Topic] += r.watermarks[i]
	}
	change := mirrors.Close{Whole: p.isWhole()}
	for _, t := range r.topics {
		change.Topics = append(change.Topics, mirrors.Closed{Topic: t.Ref(), EndSum: sums[t.Name]})
	}
	return l.publishRound(ctx, r, func(view *metadata.View, m *mirrors.Mirror) mirrors.Change {
		if m.Settings != p.mirror.Settings || len(r.conflicts)+len(r.queues.conflicts) > knownConflicts || len(partitionsOf(view, p.topics(view, mirrors.Following)...)) != len(r.partitions) {
			p.wait("%s", textOf(errRoundOutdated))
			return nil
		}
		if p.checkVerified(view); len(p.Waits) > 0 {
			return nil
		}
		change.Version = m.Version
		return change
	})
}
