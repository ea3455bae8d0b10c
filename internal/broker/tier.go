package broker

import (
	"bytes"
	"log/slog"
	"slices"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/storage/space"
)

func addToTier(sum *adminapi.TierSizes, f *partition.Snapshot, tiered bool) {
	sum.Local += f.SizeBytes - f.ColdBytes
	sum.Cold += f.ColdBytes
	if tiered {
		sum.Backlog += f.BacklogBytes
	}
}

// tierBy returns nil unless a topic has local_retention or cold segments.
func (q *Query) tierBy(t *metadata.Topic, stats func(*metadata.Partition) partition.Snapshot) *adminapi.TierSizes {
	if !t.Options.Configs.Tiered() && q.view.Backups().Last == 0 { // Nothing was ever uploaded.
		return nil
	}
	return totalsBy(q.view, t, stats).Tier
}

// TopicTotals sums up the statistics of the partitions of a topic.
type TopicTotals struct {
	Bytes, Messages uint64
	SentBytes       uint64 // see TopicRetention
	CatchingUp      bool
	MayHide         bool // see schema.MarkMayHide
	Tier            *adminapi.TierSizes
}

// Sizes returns the parts of a TopicRetention that follow from the totals.
func (t TopicTotals) Sizes() TopicRetention {
	return TopicRetention{SentBytes: t.SentBytes, Tier: t.Tier}
}

// TotalsOf reads the statistics of each partition once, so that the sizes agree.
func TotalsOf(q *Query, t *metadata.Topic) TopicTotals { return totalsBy(q.view, t, q.StatsOf) }

func totalsBy(view *metadata.View, t *metadata.Topic, stats func(*metadata.Partition) partition.Snapshot) (sum TopicTotals) {
	tier, tiered := adminapi.TierSizes{}, t.Options.Configs.Tiered()
	shrinkage, rewritten := uint64(0), t.Options.Configs.Compacted()
	for p := range view.Partitions(t) {
		f := stats(p)
		sum.Bytes, sum.Messages, sum.CatchingUp = sum.Bytes+f.SizeBytes, sum.Messages+f.Messages, sum.CatchingUp || f.CatchingUp
		shrinkage, rewritten = shrinkage+f.Shrinkage, rewritten || f.CleanedAt > 0
		sum.MayHide = sum.MayHide || f.Ranges > 0 || f.Beyond.Unstable > 0
		if !f.Unknown {
			addToTier(&tier, &f, tiered)
		}
	}
	if shrinkage > 0 && !rewritten { // A rewrite compresses in a way that no segment counts.
		sum.SentBytes = sum.Bytes + shrinkage
	}
	if tiered || tier.Cold > 0 {
		sum.Tier = new(tier)
	}
	return sum
}

// TierOfAll is the sum of TopicTotals.Tier, but asks other nodes only about topics with the option. It checks no permission.
func (q *Query) TierOfAll() *adminapi.TierSizes {
	own := func(p *metadata.Partition) partition.Snapshot {
		f, _ := q.conn.broker.ownStats(q.view, p)
		return f
	}
	sum, found, l := adminapi.TierSizes{}, false, Listing{Of: LevelTopic}
	l.walk(q.view, func(e Entry) bool {
		stats := own
		if e.Topic.Options.Configs.Tiered() {
			stats = q.StatsOf
		}
		if one := q.tierBy(e.Topic, stats); one != nil {
			sum.Local, sum.Cold, sum.Backlog, found = sum.Local+one.Local, sum.Cold+one.Cold, sum.Backlog+one.Backlog, true
		}
		return true
	})
	if !found {
		return nil
	}
	return &sum
}

// CheckTier says why the next options of a topic cannot have their local_retention. For a new topic t is nil. The reasons
// are settings and disks, which the state machine does not know.
func CheckTier(q *Query, t *metadata.Topic, to *schema.TopicOptions) error {
	const option = galgo.OptionLocalRetention + " (" + schema.ConfigRemoteStorage + ")"
	refuse := func(why string) error { return galgo.Errorf(galgo.CodeInvalidOptionValue, "%s needs %s", option, why) }
	switch was, backups := t != nil && t.Options.Configs.Tiered(), &q.Options().Backups; {
	case was && t.Options.Configs.MirrorSetsTier() && to.Configs.LocalRetention() != t.Options.Configs.LocalRetention():
		return refuseTierOfCopy(q, t)
	case was == to.Configs.Tiered():
	case was:
		return checkRecall(q, t)
	case backups.Store == "":
		return refuse("store.url, where the old segments go; give every node the same one, and restart them one by one")
	case backups.Interval == 0:
		return refuse("a backup.interval above 0, because only backups can restore cold segments, and free their space in the store")
	}
	return nil
}

func refuseTierOfCopy(q *Query, t *metadata.Topic) error {
	e, isCopy := q.view.Mirrors().ReadOnlyAt(t.Stream, t.ID)
	if !isCopy || !q.allows(metadata.RuleConfigureTopic, t.Stream, t.ID) {
		return nil // The state machine refuses a user without the permission, and does not name the mirror.
	}
	m, _ := q.view.Mirrors().Get(e.Mirror)
	return galgo.Errorf(galgo.CodeInvalidOptionValue, "mirror %q sets the %s of its copies; change it with galgo mirror update %[1]s --local-retention, where '' leaves it to each topic",
		m.Name, galgo.OptionLocalRetention)
}

// checkRecall refuses to fill a disk with the cold segments of a topic. It takes one replica's for those of all, and passes over
// nodes that do not respond; the recalls themselves stop before a disk is full.
func checkRecall(q *Query, t *metadata.Topic) error {
	if !q.allows(metadata.RuleConfigureTopic, t.Stream, t.ID) {
		return nil // The state machine refuses the change, and tells nothing about the disks.
	}
	cluster := q.conn.Cluster()
	cold := make([]uint64, len(cluster.Nodes))
	for p := range q.view.Partitions(t) {
		f := q.StatsOf(p)
		for i, n := range cluster.Nodes {
			if !f.Unknown && q.view.Stores(n.Replica, p.Group) {
				cold[i] += f.ColdBytes
			}
		}
	}
	if q.Options().Backups.Store == "" && slices.ContainsFunc(cold, func(n uint64) bool { return n > 0 }) {
		return galgo.Errorf(galgo.CodeInvalidOptionValue, "%s (%s) cannot be turned off: this node has no store.url from which to recall the cold segments; set it, and restart the node",
			galgo.OptionLocalRetention, schema.ConfigRemoteStorage)
	}
	for i, l := range q.loads(cluster) {
		if l != nil && l.DiskTotal > 0 && cold[i] > 0 && l.DiskFree < cold[i]+space.LowMark(l.DiskTotal) {
			return galgo.Errorf(galgo.CodeInvalidOptionValue, "%s (%s) cannot be turned off: node %q has no room for %d cold bytes; lower the retention, trim the topic or enlarge the disk first",
				galgo.OptionLocalRetention, schema.ConfigRemoteStorage, cluster.Nodes[i].Name, cold[i])
		}
	}
	return nil
}

// CheckTierChange is CheckTier for a change in galgo's options. It leaves all other errors to the metadata. Conn.Change makes
// this check too, but returns only a code.
func CheckTierChange(q *Query, change Change) error {
	if !mayChangeTier(&change) {
		return nil
	}
	var t *metadata.Topic
	before := func(stream, topic galgo.Identifier) *metadata.Topic {
		if found, err := q.view.Topic(stream, topic); err == nil {
			t = found
			return t
		}
		return &metadata.Topic{Options: schema.DefaultTopicOptions()} // The topic may be newer than the view.
	}
	var to schema.TopicOptions
	var invalid error
	switch change.Operation { // A request that does not decode has no options.
	case schema.OperationCreateTopic:
		r, _ := schema.DecodeCreateTopicRequest(change.Body)
		to, invalid = schema.ParseTopicOptions(r.Options, r.Partitions)
	case schema.OperationUpdateTopic:
		r, _ := schema.DecodeUpdateTopicRequest(change.Body)
		old := before(r.Stream, r.Topic)
		to, invalid = old.Options.UpdateAtLevel(r.Options, q.view.Level(), old.Partitions)
	case schema.OperationUpdateResource:
		r, _ := schema.DecodeUpdateResourceRequest(change.Body)
		if u, err := r.Parse(); err == nil && r.Scope == galgo.ScopeTopic {
			old := before(r.Stream, r.Topic)
			to, invalid = u.Apply(old.Options, q.view.Level(), old.Partitions)
		}
	}
	if invalid != nil {
		return nil
	}
	return CheckTier(q, t, &to)
}

// mayChangeTier spares nearly all changes the decoding.
func mayChangeTier(c *Change) bool { return bytes.Contains(c.Body, []byte(galgo.OptionLocalRetention)) }

// admitTier logs why it refuses a change. Of a bundle it marks only the parts, since those come from unrelated calls.
func admitTier(q *Query, change *Change) bool {
	if change.Operation != schema.OperationBundle {
		err := CheckTierChange(q, *change)
		if err != nil {
			q.conn.Warn("a change of local_retention is refused", slog.String("reason", err.Error()))
		}
		return err == nil
	}
	if parts, err := schema.DecodeBundle(change.Body); err == nil {
		for i, p := range parts {
			if p.Operation.Bundles() && !admitTier(q, &Change{Operation: p.Operation, Body: p.Body}) {
				parts[i].Code, parts[i].Body = galgo.CodeInvalidOptionValue, nil
			}
		}
		*change = ChangeOf(schema.OperationBundle, parts)
	}
	return true
}

// LendReserved is fetch.Fetcher.Lend for what a query has reserved.
func LendReserved(q *Query) (end func()) { return q.conn.fetcher.Lend(q.charge) }
