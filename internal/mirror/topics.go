package mirror

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/mirror/source"
	"galgo/internal/sys/clock"
)

const (
	// configsInterval is how often the configs of all topics are read, and omitted topics are tried again.
	configsInterval = 10 * time.Second
	// goneAfter is how long a topic must stay away. One broker's metadata may be outdated.
	goneAfter = 5 * time.Second
	// topicChangesMax bounds the changes that are proposed at a time.
	topicChangesMax = 8
)

// The kinds of omissions.
const (
	omittedTopic      = "topic"
	omittedConfig     = "config"
	omittedGroup      = "group"
	omittedQueue      = "queue"
	omittedOffsets    = "offsets"
	omittedSchema     = "schema"
	omittedACL        = "acl"
	omittedProtection = "protection"
	omittedRemoval    = "kept" // of a denial that the source no longer has
)

// topicCopier makes topics, partitions and configs follow. One task uses it.
type topicCopier struct {
	*link
	only       selection
	described  sourceTopics // by the last copy
	configsDue time.Time
	goneSince  map[uint64]time.Time                 // by Topic.Added
	omitted    map[string][]adminapi.MirrorOmission // by topic
}

// copy returns nil if each partition that the source had at the call exists here, or belongs to a topic that is omitted or gone.
// A failure of one topic does not hold up the others.
func (c *topicCopier) copy(ctx context.Context) (omissions []adminapi.MirrorOmission, _ error) {
	view, now := c.Backend.View(), c.Clock.Now()
	following := topicsIn(view, c.mirror.ID, c.only, mirrors.Following)
	if m, exists := view.Mirrors().Get(c.mirror.ID); !exists || m.Settings != c.mirror.Settings { // After a pause, a deleted topic must stay away.
		return nil, errTopicsChanged
	}
	all, err := c.describe(ctx, following)
	if err != nil {
		return nil, err
	}
	c.described = all
	failure := c.markGone(ctx, view, following, all)
	everything := !now.Before(c.configsDue)
	plans, err := c.plan(ctx, view, c.due(view, all, everything))
	if err != nil {
		return nil, err
	}
	if everything {
		c.configsDue, c.omitted = now.Add(configsInterval+time.Duration(len(plans))*10*time.Millisecond), map[string][]adminapi.MirrorOmission{}
	}
	c.apply(ctx, plans)
	for _, p := range plans {
		if p.err != nil {
			failure = cmp.Or(failure, fmt.Errorf("topic %s: %w", p.topic.Name, p.err))
		}
		c.omitted[p.topic.Name] = p.omissions
	}
	for _, t := range all {
		omissions = append(omissions, c.omitted[t.Name]...)
	}
	return omissions, failure
}

func goneReason(view *metadata.View, t *mirrors.Topic, there *source.Topic) mirrors.Reason {
	switch local, _ := view.TopicOfMirror(t); {
	case there == nil:
		return mirrors.Deleted
	case there.ID != t.SourceID || len(there.Leaders) < int(local.Partitions):
		return mirrors.Recreated
	}
	return 0
}

// markGone also takes a mark back, since the same id is the same history.
func (c *topicCopier) markGone(ctx context.Context, view *metadata.View, following []*mirrors.Topic, all sourceTopics) (failure error) {
	now, earlier := c.Clock.Now(), c.goneSince
	c.goneSince = map[uint64]time.Time{}
	for _, t := range following {
		there := all.named(t.Name)
		if there != nil && there.Err != nil {
			failure = cmp.Or(failure, fmt.Errorf("topic %s: %w", t.Name, there.Err))
			continue
		}
		reason := goneReason(view, t, there)
		if reason == t.Gone {
			continue
		}
		if c.goneSince[t.Added] = cmp.Or(earlier[t.Added], now); reason != 0 && now.Sub(c.goneSince[t.Added]) < goneAfter {
			failure = cmp.Or(failure, fmt.Errorf("topic %s seems to be %v at the source", t.Name, reason))
		} else if err := c.change(ctx, mirrors.SetGone{Topic: t.Ref(), Reason: reason}); err != nil {
			failure = cmp.Or(failure, err)
		} else if reason != 0 {
			c.Log.Error("a mirrored topic has stopped; galgo mirror status says what to do", "mirror", c.mirror.Name, "topic", t.Name, "reason", reason.String())
		}
	}
	return failure
}

// due returns the topics that may need a change.
func (c *topicCopier) due(view *metadata.View, all sourceTopics, everything bool) (due []*source.Topic) {
	m, exists := view.Mirrors().Get(c.mirror.ID)
	for i := range all {
		there, isDue := &all[i], false
		switch t, known := view.Mirrors().Topic(c.mirror.ID, there.Name); {
		case !exists || !c.only.has(there.Name):
		case !known:
			isDue = !m.Promoted && wants(&c.settings, there.Name) && (everything || !slices.ContainsFunc(c.omitted[there.Name], isOfTopic))
		case t.Phase == mirrors.Following && there.Err == nil && goneReason(view, t, there) == 0:
			local, _ := view.TopicOfMirror(t)
			isDue = everything || len(there.Leaders) > int(local.Partitions)
		}
		if isDue {
			due = append(due, there)
		}
	}
	return due
}

func isOfTopic(o adminapi.MirrorOmission) bool { return o.Kind == omittedTopic }

func (c *topicCopier) apply(ctx context.Context, plans []topicPlan) {
	group, ctx := clock.NewGroup(ctx, c.Clock, topicChangesMax)
	for i := range plans {
		if p := &plans[i]; p.change != nil {
			group.Go(func() error {
				p.refuse(c.change(ctx, p.change))
				return nil
			})
		}
	}
	_ = group.Wait() // The plans have the errors.
}

// topicPlan is what one topic of the source needs here.
type topicPlan struct {
	topic     *source.Topic
	known     int // the partitions that exist here
	wanted    metadata.SourceTopic
	change    mirrors.Change
	omissions []adminapi.MirrorOmission
	err       error
}

// refuse omits a new topic that this cluster does not take. Any other failure holds back the commits (M10).
func (p *topicPlan) refuse(err error) {
	if err != nil && p.known == 0 && !isTransient(err) {
		p.omissions = []adminapi.MirrorOmission{{Kind: omittedTopic, Name: p.topic.Name, Reason: textOf(err)}}
	} else {
		p.err = err
	}
}

func (l *link) plan(ctx context.Context, view *metadata.View, topics []*source.Topic) ([]topicPlan, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	plans, names := make([]topicPlan, len(topics)), make([]string, len(topics))
	var added []source.Partition
	for i, there := range topics {
		plans[i].topic, names[i] = there, there.Name
		if t, known := view.Mirrors().Topic(l.mirror.ID, there.Name); known {
			plans[i].known = len(partitionsOf(view, t))
		}
		added = append(added, appendPartitions(nil, there)[plans[i].known:]...)
	}
	configs, err := l.source.Configs(ctx, names)
	var firsts []source.Offset
	if err == nil && len(added) > 0 {
		firsts, err = l.source.Offsets(ctx, added, source.First)
	}
	if err != nil {
		return nil, err
	}
	for i := range plans {
		p := &plans[i]
		p.wanted = metadata.SourceTopic{Name: p.topic.Name, ID: p.topic.ID, Firsts: make([]uint64, p.known), Configs: configs[i].Values, Set: configs[i].Set, LocalRetention: l.settings.LocalRetention}
		for p.err = cmp.Or(p.topic.Err, configs[i].Err); len(p.wanted.Firsts) < len(p.topic.Leaders); firsts = firsts[1:] {
			p.wanted.Firsts, p.err = append(p.wanted.Firsts, firsts[0].Value), cmp.Or(p.err, firsts[0].Err)
		}
		if p.err != nil {
			continue
		}
		p.omissions = l.checkProtection(&p.wanted)
		change, omitted, err := view.PlanMirroredTopic(l.mirror.ID, p.wanted, l.Defaults)
		for _, reason := range omitted {
			p.omissions = append(p.omissions, adminapi.MirrorOmission{Kind: omittedConfig, Name: p.topic.Name, Reason: reason})
		}
		p.change = change
		p.refuse(err)
	}
	return plans, nil
}

// checkProtection removes the protection that is not to follow, and reports one that is unknown.
func (l *link) checkProtection(t *metadata.SourceTopic) []adminapi.MirrorOmission {
	switch {
	case slices.Contains(l.settings.Without, adminapi.MirrorProtected):
		delete(t.Configs, galgo.OptionProtected)
	case l.mirror.IsGalgo && l.settings.Whole && t.Configs[galgo.OptionProtected] == "":
		const reason = "the source runs release 0.5.0, which does not tell which topics are protected; upgrade it, or give --without protected"
		return []adminapi.MirrorOmission{{Kind: omittedProtection, Name: "*", Reason: reason, Essential: true}}
	}
	return nil
}
