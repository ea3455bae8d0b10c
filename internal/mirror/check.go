package mirror

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/mirror/source"
	"galgo/internal/partition/queue"
)

// sourceCheck makes each kind of request that a mirror will make, so that a missing right shows before anything is created.
type sourceCheck struct {
	*link
	view *metadata.View
	adminapi.MirrorPlan

	copied     []topicPlan        // like MirrorPlan.Topics
	partitions []source.Partition // of these
}

// check says what a mirror will copy. It gives a new one the identity of its source.
func (o *Options) check(ctx context.Context, view *metadata.View, m *mirrors.Mirror) (adminapi.MirrorPlan, error) {
	l, err := o.connect(m, toRead)
	if err != nil {
		return adminapi.MirrorPlan{}, err
	}
	defer l.source.Close()
	c := sourceCheck{link: l, view: view, MirrorPlan: adminapi.MirrorPlan{Topics: []adminapi.PlannedMirrorTopic{}}}
	for _, step := range []func(context.Context) error{c.chooseTopics, c.measure, c.checkNative, c.countGroups, c.countQueues, c.tryCopiers, c.refuseLack} {
		if err := step(ctx); err != nil {
			return adminapi.MirrorPlan{}, invalid("%s", textOf(err))
		}
	}
	c.warnOfMissingOffers()
	c.Omissions = mostImportant(c.Omissions)
	return c.MirrorPlan, nil
}

func (c *sourceCheck) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(c.Warnings, text) {
		c.Warnings = append(c.Warnings, text)
	}
}

// names returns those of the topics to copy, which are sorted.
func (c *sourceCheck) names() []string {
	names := make([]string, len(c.Topics))
	for i, t := range c.Topics {
		names[i] = t.Name
	}
	return names
}

func (c *sourceCheck) identify(ctx context.Context) (sourceTopics, error) {
	if c.mirror.ID != 0 {
		return c.describe(ctx, nil)
	}
	d, err := c.source.Describe(ctx, nil)
	c.mirror.ClusterID, c.mirror.IsGalgo = d.ClusterID, d.IsGalgo
	return d.Topics, err
}

func (c *sourceCheck) chooseTopics(ctx context.Context) error {
	all, err := c.identify(ctx)
	if c.ClusterID = c.mirror.ClusterID; err != nil {
		return err
	}
	plans, err := c.plan(ctx, c.view, c.wanted(all))
	if err != nil {
		return err
	}
	for _, p := range plans {
		if p.err != nil {
			return fmt.Errorf("topic %s: %w; --exclude leaves it out", p.topic.Name, p.err)
		}
		if c.Omissions = append(c.Omissions, p.omissions...); !slices.ContainsFunc(p.omissions, isOfTopic) {
			c.copied, c.partitions = append(c.copied, p), appendPartitions(c.partitions, p.topic)
			c.Topics = append(c.Topics, adminapi.PlannedMirrorTopic{Name: p.topic.Name, Partitions: len(p.topic.Leaders)})
		}
	}
	if len(c.copied) == 0 && len(c.Omissions) > 0 && c.mirror.ID == 0 {
		return fmt.Errorf("no topic can be copied. %s: %s", c.Omissions[0].Name, c.Omissions[0].Reason)
	}
	return nil
}

func (c *sourceCheck) wanted(all sourceTopics) (topics []*source.Topic) {
	var unwanted []string
	for i, there := range all {
		t, known := c.view.Mirrors().Topic(c.mirror.ID, there.Name)
		following, wanted := known && t.Phase == mirrors.Following && goneReason(c.view, t, &there) == 0, wants(&c.settings, there.Name)
		if following || !known && wanted && !c.mirror.Promoted {
			topics = append(topics, &all[i])
		}
		if following && !wanted {
			unwanted = append(unwanted, there.Name)
		}
	}
	if len(unwanted) > 0 {
		c.warn("the patterns no longer select %s, which follow until they are promoted or deleted here", listOf(unwanted))
	}
	for i, pattern := range c.settings.Topics {
		if !slices.ContainsFunc(all, func(t source.Topic) bool { return matchesAny(c.settings.Topics[i:i+1], t.Name) }) {
			c.warn("%q matches none of the %d topics that this login sees; only * is special in it", pattern, len(all))
		}
	}
	if len(all) == 0 {
		c.warn("the source shows this login no topic; if it has some, allow the login to describe and read them")
	}
	return topics
}

func (c *sourceCheck) countGroups(ctx context.Context) error {
	groups, err := c.source.Groups(ctx, source.GroupQuery{})
	c.Omissions = append(c.Omissions, omissionsOf(deniedOf(groups))...)
	copied := map[string]bool{}
	for _, t := range c.Topics {
		copied[t.Name] = true
	}
	for _, g := range groups {
		if slices.ContainsFunc(g.Commits, func(c source.Commit) bool { return copied[c.Topic] }) {
			c.Groups++
		}
	}
	if c.mirror.IsGalgo && c.mirror.ID == 0 {
		c.warn("users and access tokens are not copied; create them here")
	}
	if err == nil {
		c.Warnings = append(c.Warnings, c.doubtsAbout(ctx, groups)...)
	}
	return err
}

// checkNative names what only Iggy's clients would miss.
func (c *sourceCheck) checkNative(ctx context.Context) error {
	if !c.mirror.IsGalgo {
		return nil
	}
	ends, err := c.ends(ctx, c.partitions, 0)
	c.Omissions = append(c.Omissions, omissionsOfUngrouped(c.partitions, ends)...)
	return err
}

// warnOfMissingOffers comes now, because applications first try this cluster after the promotion, which cannot be undone.
func (c *sourceCheck) warnOfMissingOffers() {
	if c.Offers == nil {
		return
	}
	here := c.Offers()
	if strings.HasPrefix(c.settings.Security.Mechanism, "SCRAM") && !here.SCRAM {
		c.warn("the source is reached by SCRAM, which this cluster does not offer; if your applications use it, set kafka.scram=true on all nodes, and then set their passwords")
	}
	if c.settings.Registry != "" && !here.Registry {
		c.warn("schemas are copied, but this node has no port at which serializers reach them; set schemas.address")
	}
}

func (c *sourceCheck) countQueues(ctx context.Context) error {
	all, err := c.source.Queues(ctx, nil, c.names(), queue.SnapshotUsual)
	if err != nil {
		c.warn("the queues and share groups of the source cannot be read, and the mirror is not complete without them: %s", textOf(err))
		return nil
	}
	for _, q := range all {
		c.Queues += len(q.Topics)
		if q.Lacks != nil {
			c.Omissions = append(c.Omissions, adminapi.MirrorOmission{Kind: omittedQueue, Name: q.Name, Reason: textOf(q.Lacks)})
		}
	}
	return nil
}

// doubtsAbout says why the source may have more groups than it has listed.
func (l *link) doubtsAbout(ctx context.Context, groups []source.Group) []string {
	if len(groups) == 0 {
		return []string{"the source shows this login no consumer group; if it has some, the login lacks Describe on them, and their commits are not copied"}
	}
	if l.mirror.IsGalgo {
		return nil
	}
	d, _ := l.source.Describe(ctx, []string{metadata.OffsetsTopic}) // It lists an internal topic only with an error.
	if sourceTopics(d.Topics).named(metadata.OffsetsTopic) == nil {
		return nil
	}
	return []string{"the login cannot describe " + metadata.OffsetsTopic + ", so a new group whose coordinator is down would be missed; allow it Describe on that topic"}
}

// doubtsAboutACLs names the topics that programs may use at the source without an ACL. Kafka tells neither its super.users nor
// allow.everyone.if.no.acl.found, which is on by default at Amazon MSK.
func (l *link) doubtsAboutACLs(ctx context.Context, topics []string) []string {
	if !l.settings.ACLs || l.mirror.IsGalgo {
		return nil
	}
	all, err := l.source.ACLs(ctx)
	uncovered := source.WithoutACL(topics, all)
	if err != nil || len(uncovered) == 0 { // The copy of the ACLs reports the error.
		return nil
	}
	return []string{"no ACL of the source covers " + listOf(uncovered) + "; programs that use such topics or groups there as super.users, " +
		"or by allow.everyone.if.no.acl.found, are refused here until you grant them rights"}
}

// copiersTime bounds the dry run, which reads a whole registry.
const copiersTime = 12 * time.Second

func (c *sourceCheck) tryCopiers(ctx context.Context) error {
	if c.settings.ACLs {
		c.warn("all ACLs follow, also those of other topics and of the cluster, so the source's administrators can grant rights here until the promotion")
		c.Warnings = append(c.Warnings, c.doubtsAboutACLs(ctx, c.names())...)
	}
	for _, p := range c.copied {
		if put, ok := p.change.(mirrors.PutTopic); ok && put.To.Configs.MayValidate() && !c.mirror.IsGalgo && c.settings.Registry == "" {
			c.warn("topics such as %s have configs for schema validation; add --schemas-from, or sends may fail after the promotion", p.topic.Name)
			break
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	timeout := c.Clock.AfterFunc(copiersTime, cancel)
	omissions, err := c.followWith(ctx, c.Copiers(), true)
	if c.Omissions = append(c.Omissions, omissions...); !timeout.Stop() && err != nil {
		c.warn("ACLs and schemas could not be checked within %v; galgo mirror status will show whether they follow", copiersTime)
		return nil
	}
	return err
}

func (c *sourceCheck) refuseLack(context.Context) error {
	lack := lackOf(c.Omissions)
	if lack != nil {
		return fmt.Errorf("the copy would lack what gives its records their meaning or protection. %w", lack)
	}
	return nil
}
