package mirror

import (
	"context"
	"slices"
	"strings"
	"time"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
)

// closeLost closes topics where their copies end or at the point, and says what may be missing (M14, M23).
func (p *promotion) closeLost(ctx context.Context) error {
	if view := p.o.Backend.View(); p.goesToPoint() {
		p.o.awaitStats(ctx, partitionsOf(view, p.topics(view, mirrors.Following)...))
	}
	reports := p.reports(ctx, p.mirror.ID, reportStatus)
	view := p.o.Backend.View() // The op names its version, so nothing slow may follow.
	m, exists := view.Mirrors().Get(p.mirror.ID)
	if !exists {
		return errRoundOutdated
	}
	p.mirror = m
	following := p.topics(view, mirrors.Following)
	p.warnOfLoss(view, following, reports)
	p.warnOfStops(view)
	p.checkVerified(view)
	switch refusal := refusePoint(view, m, following); {
	case !p.goesToPoint():
		p.warn("groups go on from their last copied commits, so they may repeat work, also if they use transactions; the last transactions may be here in part")
		if refusal == nil && p.request.DryRun {
			p.warn("leave out --partial-transactions to go back to the point of %s instead, at which transactions are whole and agree with the commits", timeOf(m.PointAt).Format(time.RFC3339))
		}
	case refusal != nil:
		return refusal
	case !p.request.Force && slices.ContainsFunc(following, func(t *mirrors.Topic) bool { return lacksItsHistory(view, t) }):
		return conflict("a topic of mirror %s has stopped, so later transactions lack their part there; galgo mirror status %[1]s names it, and --force promotes all the same", m.Name)
	case len(following) > 0:
		p.warnOfHiding(view)
	}
	if !slices.ContainsFunc(reports, func(r report) bool { return r.KnowsOmissions }) {
		p.warn("no running node knows whether a topic or a group could not be copied; check galgo topic list and the commits of your groups, because a program with such a one may lose or repeat work")
	}
	if err := p.checkOmissions(statusOf(view, m, reports).Omissions); err != nil || p.request.DryRun {
		return err
	}
	change := mirrors.Close{Version: m.Version, Lost: true, Whole: p.isWhole(), AtPoint: p.goesToPoint()}
	for _, t := range following {
		change.Topics = append(change.Topics, mirrors.Closed{Topic: t.Ref()})
	}
	return p.o.propose(ctx, p.mirror.ID, change)
}

func (p *promotion) warnOfLoss(view *metadata.View, following []*mirrors.Topic, reports []report) {
	var incomplete, behind, unmeasured, stopped, responding []string
	var lag uint64
	for _, t := range following {
		status := topicStatus(view, t, reports)
		if local, _ := view.TopicOfMirror(t); local.CreatedAt > p.mirror.CompleteAt {
			incomplete = append(incomplete, t.Name)
		}
		if lag += status.Lag; status.Lag > 0 {
			behind = append(behind, t.Name)
		}
		switch reasons := lossReasons(status.Stops); {
		case len(reasons) > 0:
			stopped = append(stopped, t.Name+" ("+strings.Join(reasons, ", ")+")")
		case status.Measured < status.Partitions:
			unmeasured = append(unmeasured, t.Name)
		case status.LagMillis < uint64(idleLag.Milliseconds()):
			responding = append(responding, t.Name)
		}
	}
	if at := timeOf(p.mirror.CompleteAt); len(incomplete) < len(following) {
		what := "records and commits"
		settings := settingsOf(p.mirror)
		if settings.Registry != "" || p.mirror.IsGalgo && settings.Carries(adminapi.MirrorSchemas) {
			what = "records, commits and schemas"
		}
		p.warn("%s that the source took after %s may be missing", what, at.Format(time.RFC3339))
		if p.request.DryRun { // The command prints a warning again if its text has changed since the dry run.
			p.warn("the copy was last known to be complete %v ago", p.o.Clock.Now().Sub(at).Round(time.Second))
		}
	}
	if len(incomplete) > 0 {
		p.warn("the copy of %s is not known to be complete, so any of its records and commits may be missing", listOf(incomplete))
	}
	if p.mirror.CompleteAt == 0 && len(view.CopiedGroups(p.mirror.ID)) > 0 {
		p.warn("copied commits may depend on records that a deletion or a recovery here has removed; move their groups back with galgo group seek, or they do not write those again")
	}
	if slices.ContainsFunc(following, func(t *mirrors.Topic) bool { return len(view.CopiedQueues(t)) > 0 }) {
		p.warn("queues go on as of that time too, so the jobs that workers had then, or have finished since, run again")
	}
	if lag > 0 {
		p.warn("at least %d offsets of %s are missing", lag, listOf(behind))
	}
	if len(stopped) > 0 {
		p.warn("copies had stopped or skipped records before: %s", listOf(stopped))
	}
	if len(unmeasured) > 0 {
		p.warn("no running node knows where %s ended at the source", listOf(unmeasured))
	}
	if settingsOf(p.mirror).Paused {
		p.warn("the mirror is paused; if its source still works, resume it and promote without --lost, and nothing is missing")
	}
	if len(responding) > 0 {
		p.warn("the source has served %s within the last seconds; if it still does, promote without --lost, and nothing is missing", listOf(responding))
	}
}
