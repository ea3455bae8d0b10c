package restore

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr/membership"
)

// catalog is the metadata of a cluster. The time of an op is its number.
type catalog struct {
	t                *testing.T
	m                *metadata.Machine
	op, session, req uint64
}

var rootClient = galgo.ClientID{1}

func newCatalog(t *testing.T, root string) *catalog {
	return newCatalogWithID(t, root, metadata.ClusterID{1}, "a")
}

func newCatalogWithID(t *testing.T, root string, id metadata.ClusterID, nodes ...string) *catalog {
	raise := metadata.RaiseLevel{Level: schema.LevelKnown, ID: id}
	for i, name := range nodes {
		raise.Founders = append(raise.Founders, topology.NodeInfo{ID: membership.NodeID(i), Name: name, Disk: topology.DiskID{name[0]}})
	}
	return newCatalogAt(t, root, raise)
}

func newCatalogAt(t *testing.T, root string, raise metadata.RaiseLevel) *catalog {
	c := &catalog{t: t, m: metadata.New()}
	bootstrap, _ := metadata.Bootstrap{Username: root, PasswordHash: "x", Settings: metadata.Settings{ClientsMax: 64, TokensMax: 10}}.Encode()
	c.apply(metadata.Input{Operation: schema.OperationBootstrap, Body: bootstrap})
	c.succeed(metadata.Input{Operation: schema.OperationRaiseLevel, Body: raise.Encode()})
	c.session = c.apply(metadata.Input{Operation: schema.OperationRegister, Client: rootClient, Body: metadata.Credential{Kind: metadata.CredentialPassword, Op: 1}.Append(nil)}).Session
	return c
}

func (c *catalog) apply(in metadata.Input) metadata.Output {
	c.op++
	in.Op, in.Timestamp = c.op, c.op
	in.Body, _ = c.m.View().Place(in.Operation, in.Body, func(v *metadata.View, topics []metadata.NewPartitions) (chosen [][]membership.NodeID) {
		nodes := slices.Collect(v.Nodes())
		for _, t := range topics {
			chosen = append(chosen, slices.Repeat([][]membership.NodeID{{nodes[len(nodes)-1].ID}}, t.Count)...)
		}
		return chosen
	})
	return c.m.Apply(in)
}

func (c *catalog) succeed(in metadata.Input) {
	c.t.Helper()
	if code, _, err := schema.SplitResult(c.apply(in).Body); err != nil || code != galgo.CodeOK {
		c.t.Fatalf("%v: %v, %v", in.Operation, code, err)
	}
}

func (c *catalog) request(op schema.Operation, body schema.Body) {
	c.t.Helper()
	logged, b, err := metadata.Admit(c.m.View(), op, body.Append(nil))
	if err != nil {
		c.t.Fatal(err)
	}
	c.req++
	c.succeed(metadata.Input{Operation: logged, Client: rootClient, Session: c.session, Request: c.req, Body: b})
}

// logged is request for a body that the broker has completed.
func (c *catalog) logged(op schema.Operation, body schema.Body) {
	c.t.Helper()
	c.req++
	c.succeed(metadata.Input{Operation: op, Client: rootClient, Session: c.session, Request: c.req, Body: body.Append(nil)})
}

var shop = galgo.NamedID("shop")

func (c *catalog) create(topic string, partitions uint32) {
	c.t.Helper()
	if _, ok := c.m.View().Stream(shop); !ok {
		c.request(schema.OperationCreateStream, schema.CreateStreamRequest{Name: "shop"})
	}
	c.request(schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: shop, Name: topic, Partitions: partitions})
}

func (c *catalog) on(op schema.Operation, topic string) {
	c.t.Helper()
	c.request(op, schema.TopicRequest{Stream: shop, Topic: galgo.NamedID(topic)})
}

func (c *catalog) topic(name string) *metadata.Topic {
	c.t.Helper()
	t, err := c.m.View().Topic(shop, galgo.NamedID(name))
	if err != nil {
		c.t.Fatal(err)
	}
	return t
}

func (c *catalog) commit(group, topic string, partition uint32, next int64) {
	c.t.Helper()
	p, _ := c.m.View().Partition(c.topic(topic), partition)
	w := metadata.GroupWrite{Name: group, Commits: []metadata.Commit{metadata.CommitIn(p, next, 7, "")}}
	if k, ok := c.m.View().CoordinatedGroup(group); ok {
		w.After = k.Version
	}
	c.succeed(metadata.Input{Operation: schema.OperationGroupWrite, Body: w.Encode()})
}

// restore adds a plan, and leaves its topics restoring unless open is set.
func (c *catalog) restore(source metadata.RestoreSource, p *plan, open bool) {
	c.t.Helper()
	number := c.m.View().Restore().Number + 1
	ops := append([]metadata.RestoreOp{{Step: metadata.RestoreBegin, Number: number, Source: source}}, p.ops(number)...)
	if open {
		ops = append(ops, metadata.RestoreOp{Step: metadata.RestoreOpen, Number: number})
	}
	for _, op := range ops {
		if _, err := metadata.DecodeRestoreOp(op.Encode()); err != nil {
			c.t.Fatal(err)
		}
		c.succeed(metadata.Input{Operation: schema.OperationRestore, Body: op.Encode()})
	}
}

// backup gives every partition three sealed segments of ten messages. Each has its last offset as its time.
func (c *catalog) backup() *Contents {
	x := &archive.Index{}
	for p := range c.m.View().AllPartitions() {
		stored := archive.Partition{Group: p.Group, ID: p.ID, Generation: p.PurgeGeneration, Next: 30}
		for base := uint64(0); base < 30; base += 10 {
			extent := archive.Extent{Bytes: 100, First: base, Next: base + 10, Last: archive.BatchID{Time: base + 9}}
			stored.Segments = append(stored.Segments, archive.Segment{Base: base, Sealed: true, Extents: []archive.Extent{extent}})
		}
		x.Partitions = append(x.Partitions, stored)
	}
	slices.SortFunc(x.Partitions, func(a, b archive.Partition) int { return int(a.Group) - int(b.Group) })
	return &Contents{View: c.m.View(), index: x}
}

func mustPlan(t *testing.T, line timeline, source metadata.RestoreSource) *plan {
	t.Helper()
	p, err := newPlan(line, &source, newCatalog(t, "admin").m.View())
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// origins describes each topic with the backups from which its partitions come: E is the earlier and F the later.
func origins(p *plan) string {
	var topics []string
	for _, t := range p.topics {
		text := t.Name
		for _, task := range t.tasks {
			text += " "
			if task.Earlier != nil {
				text += "E"
			}
			if task.From != nil {
				text += "F"
			}
		}
		topics = append(topics, text)
	}
	return strings.Join(topics, ", ")
}

func TestWhatExistedAtAPointInTime(t *testing.T) {
	remove := func(c *catalog) { c.on(schema.OperationDeleteTopic, "a") }
	recreate := func(c *catalog) { remove(c); c.create("a", 1) }
	rename := func(c *catalog) {
		c.request(schema.OperationUpdateTopic, schema.UpdateTopicRequest{Stream: shop, Topic: galgo.NamedID("a"), Name: "old"})
		c.create("a", 1)
	}
	partitions := func(op schema.Operation) func(*catalog) {
		return func(c *catalog) {
			c.request(op, schema.PartitionsRequest{Stream: shop, Topic: galgo.NamedID("a"), Count: 1})
		}
	}
	grow, shrink, nothing := partitions(schema.OperationCreatePartitions), partitions(schema.OperationDeletePartitions), func(*catalog) {}
	for name, c := range map[string]struct {
		before, after func(*catalog)
		want          string
	}{
		"unchanged":                  {nothing, nothing, "a EF EF"},
		"deleted later":              {nothing, remove, "a E E"},
		"created in time":            {func(c *catalog) { c.create("b", 1) }, nothing, "a EF EF, b F"},
		"created later":              {nothing, func(c *catalog) { c.create("b", 1) }, "a EF EF"},
		"created again in time":      {recreate, nothing, "a F"},
		"created again later":        {nothing, recreate, "a E E"},
		"replaced by name in time":   {rename, nothing, "old EF EF, a F"},
		"replaced by name later":     {nothing, rename, "a EF EF"},
		"grown in time":              {grow, nothing, "a EF EF F"},
		"grown later":                {nothing, grow, "a EF EF"},
		"shrunk later":               {nothing, shrink, "a EF E"},
		"partition replaced in time": {func(c *catalog) { shrink(c); grow(c) }, nothing, "a EF F"},
		"stream created again later": {nothing, func(c *catalog) {
			c.request(schema.OperationDeleteStream, schema.StreamRequest{Stream: shop})
			c.create("a", 1)
		}, "a E E"},
		"name taken under another id": {func(c *catalog) { c.create("b", 1); remove(c); c.create("c", 1); c.create("a", 1) }, nothing, "c F, b F, a F"},
	} {
		source := newCatalog(t, "root")
		source.create("a", 2)
		line := timeline{earlier: source.backup()}
		c.before(source)
		line.until = source.op
		c.after(source)
		line.from = source.backup()
		p := mustPlan(t, line, metadata.RestoreSource{})
		if got := origins(p); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		newCatalog(t, "admin").restore(metadata.RestoreSource{}, p, true)
	}
}

func TestCommitsOfAPointInTimeSkipNothing(t *testing.T) {
	source := newCatalogAt(t, "root", metadata.RaiseLevel{Level: schema.Level3, ID: metadata.ClusterID{1}}) // There root owns a group by committing.
	source.create("a", 2)
	source.commit("old", "a", 0, 5)
	line := timeline{earlier: source.backup(), until: source.op}
	source.commit("old", "a", 0, 25)
	source.commit("old", "a", 1, 26)
	source.commit("new", "a", 1, 27)
	line.from = source.backup()
	for _, c := range []struct {
		line timeline
		want string
	}{
		{line, "old [{0 5 -1 } {1 0 -1 }] new [{1 0 -1 }] "},
		{timeline{from: line.from, until: line.until}, "old [{0 0 -1 } {1 0 -1 }] new [{1 0 -1 }] "},
		{timeline{from: line.from}, "old [{0 25 -1 } {1 26 -1 }] new [{1 27 -1 }] "},
	} {
		p, got := mustPlan(t, c.line, metadata.RestoreSource{}), ""
		for _, g := range p.groups {
			if got += fmt.Sprintf("%s %v ", g.Name, g.Offsets); g.Owner != "admin" {
				t.Errorf("group %s belongs to %q, want the root of the target", g.Name, g.Owner)
			}
		}
		if got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
		newCatalog(t, "admin").restore(metadata.RestoreSource{}, p, true)
	}
}

func TestDecisionsOfTheMetadataAreApplied(t *testing.T) {
	source := newCatalog(t, "root")
	source.create("purged", 1)
	source.create("truncated", 2)
	truncated := schema.TopicRequest{Stream: shop, Topic: galgo.NamedID("truncated")}
	source.request(schema.OperationCreateConsumerGroup, schema.CreateGroupRequest{Stream: shop, Topic: truncated.Topic, Name: "kept"})
	b := source.backup()
	b.index.Partitions[1].Offsets = []archive.StoredOffset{{Kind: galgo.ConsumerGroup, Key: 0, Offset: 12}, {Kind: galgo.ConsumerGroup, Key: 1, Offset: 3}}
	source.on(schema.OperationPurgeTopic, "purged")
	for p := range source.m.View().Partitions(source.topic("truncated")) {
		segments := schema.DeleteSegmentsRequest{Stream: shop, Topic: truncated.Topic, PartitionID: p.ID, Segments: 2}
		source.logged(schema.OperationTruncatePartition, metadata.Truncation{DeleteSegmentsRequest: segments, Group: p.Group, Below: 20, Until: 19})
	}
	b.View = source.m.View()
	p := mustPlan(t, timeline{from: b}, metadata.RestoreSource{})
	if got := p.topics[0].tasks[0].From.Partition; got.Next != 0 || len(got.Segments) > 0 {
		t.Errorf("the purged partition is %+v", got)
	}
	if got := p.topics[1].tasks[0].From.Partition; got.First != 10 || len(got.Offsets) != 1 {
		t.Errorf("the partition that a group still reads begins at %d with the offsets %v, want 10 and that of the existing group", got.First, got.Offsets)
	}
	if got := p.topics[1].tasks[1].From.Partition.First; got != 20 {
		t.Errorf("the truncated partition begins at %d, want 20", got)
	}
}

// seeded returns a cluster whose user has rights on the topics 0 and 1, and on the unused id 9.
func seeded(t *testing.T, partitions int) *catalog {
	c := newCatalog(t, "root")
	options, _ := schema.ParseTopicOptions(nil, 1)
	rights := &galgo.Permissions{Streams: []galgo.StreamPermissions{{Topics: []galgo.TopicPermissions{
		{TopicID: 0, PollMessages: true}, {TopicID: 1, PollMessages: true}, {TopicID: 9, PollMessages: true},
	}}}}
	group := metadata.RestoredGroup{Stream: "shop", Topic: "a", Name: "billing", Origin: metadata.OriginCoordinator, Owner: "alice", Creator: "alice", Payer: "alice"}
	for i := range partitions {
		group.Offsets = append(group.Offsets, schema.CommittedOffset{Partition: uint32(i), Next: int64(i), Epoch: metadata.NoEpoch})
	}
	c.restore(metadata.RestoreSource{}, &plan{
		streams: []metadata.RestoredStream{{Name: "shop"}},
		topics: []plannedTopic{
			{RestoredTopic: metadata.RestoredTopic{Stream: "shop", Name: "a", Options: options, NextConsumerGroup: 1, Epochs: make([]uint32, partitions)}},
			{RestoredTopic: metadata.RestoredTopic{Stream: "shop", Name: "b", ID: 1, Options: options}},
		},
		users:  []metadata.RestoredUser{{ID: 4, Name: "alice", PasswordHash: "y", Active: true, Permissions: rights}},
		tokens: [][]metadata.RestoredToken{{{User: "alice", Name: "one", Hash: metadata.TokenHash{1}}, {User: "alice", Name: "two", Hash: metadata.TokenHash{2}}}},
		groups: []metadata.RestoredGroup{group},
	}, true)
	return c
}

func TestAWholeRestoreKeepsIDsUsersAndCommits(t *testing.T) {
	const partitions = 2*metadata.RestoreBatchMax + 1
	p := mustPlan(t, timeline{from: seeded(t, partitions).backup()}, metadata.RestoreSource{})
	target := newCatalog(t, "admin")
	target.restore(metadata.RestoreSource{}, p, false)
	v := target.m.View()
	alice, _ := v.User(galgo.NumericID(4))
	g, _ := v.ConsumerGroupAt(0, 0, 0)
	if alice.Tokens != 2 || len(alice.Permissions.Streams[0].Topics) != 3 || v.Counts().Users != 2 {
		t.Errorf("%d users, and %+v", v.Counts().Users, alice)
	}
	if len(g.Subscription.Offsets) != partitions || g.Subscription.Owner != alice.Actor() || target.topic("b").ID != 1 {
		t.Errorf("%d offsets, owner %v", len(g.Subscription.Offsets), g.Subscription.Owner)
	}
	if tasks, err := p.tasks(v); err != nil || len(tasks) != partitions {
		t.Errorf("%d tasks, %v", len(tasks), err)
	}
	for _, other := range []*plan{{}, mustPlan(t, timeline{from: seeded(t, 1).backup()}, metadata.RestoreSource{})} {
		if _, err := other.tasks(v); !errors.Is(err, errOtherPlan) {
			t.Errorf("a plan that lacks partitions of the restore: %v", err)
		}
	}
	if _, err := newPlan(timeline{from: target.backup()}, &metadata.RestoreSource{Stream: "shop"}, target.m.View()); !errors.Is(err, errNotInBackup) {
		t.Errorf("the stream of an unfinished restore: %v", err)
	}
	if got := origins(mustPlan(t, timeline{from: target.backup()}, metadata.RestoreSource{})); got != "" {
		t.Errorf("the backup of an unfinished restore has the topics %.40q", got)
	}
	target.on(schema.OperationDeleteTopic, "a")
	if tasks, err := p.tasks(target.m.View()); err != nil || len(tasks) != 0 {
		t.Errorf("a deleted topic has %d tasks, %v", len(tasks), err)
	}
}

func TestTopicsThatPassOnTheirNames(t *testing.T) {
	source := newCatalog(t, "root")
	source.create("today", 1)
	source.create("yesterday", 1)
	line := timeline{earlier: source.backup()}
	for _, names := range [][2]string{{"yesterday", "older"}, {"today", "yesterday"}} {
		source.request(schema.OperationUpdateTopic, schema.UpdateTopicRequest{Stream: shop, Topic: galgo.NamedID(names[0]), Name: names[1]})
	}
	source.create("today", 1)
	line.until, line.from = source.op, source.backup()
	if got, want := origins(mustPlan(t, line, metadata.RestoreSource{})), "yesterday EF, older EF, today F"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestNamesAtAPointInTime(t *testing.T) {
	rename := func(c *catalog, from, to string) {
		c.request(schema.OperationUpdateTopic, schema.UpdateTopicRequest{Stream: shop, Topic: galgo.NamedID(from), Name: to})
	}
	for name, c := range map[string]struct {
		after func(*catalog)
		want  map[string]string // the origins for each name, or a part of the error
	}{
		"renamed":                    {func(c *catalog) { rename(c, "a", "b") }, map[string]string{"a": "x EF EF", "b": "x EF EF"}},
		"renamed, and created again": {func(c *catalog) { rename(c, "a", "b"); c.create("a", 3) }, map[string]string{"a": "x EF EF", "b": "x EF EF"}},
		"renamed, and replaced": {func(c *catalog) { rename(c, "a", "b"); rename(c, "new", "a") }, map[string]string{
			"a": `for the first give its other name "b", or use --backup 1 without --at; for the second use --backup 2`, "b": "x EF EF",
		}},
		"deleted, and replaced": {func(c *catalog) { c.on(schema.OperationDeleteTopic, "a"); rename(c, "new", "a") }, map[string]string{
			"a": `"a" is that of one topic in backup 1 and of another in backup 2`,
		}},
	} {
		source := newCatalog(t, "root")
		source.create("a", 2)
		line := timeline{earlier: source.backup()}
		source.create("new", 1)
		line.until = source.op
		c.after(source)
		line.from = source.backup()
		for topic, want := range c.want {
			p, err := newPlan(line, &metadata.RestoreSource{Earlier: 1, Backup: 2, Stream: "shop", Topic: topic, AsTopic: "x"}, source.m.View())
			if err == nil && origins(p) != want || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("%s: topic %s: got %+v, %v; want %s", name, topic, p, err, want)
			}
		}
	}
}

func TestRightsDoNotPassToAnotherTopic(t *testing.T) {
	source := seeded(t, 1)
	line := timeline{earlier: source.backup()}
	source.on(schema.OperationDeleteTopic, "a")
	source.create("secret", 1)
	source.grantToAlice(galgo.Permissions{Streams: []galgo.StreamPermissions{{Topics: []galgo.TopicPermissions{
		{TopicID: 0, PollMessages: true}, {TopicID: 1, PollMessages: true}, {TopicID: 9, PollMessages: true},
	}}}})
	line.until, line.from = source.op, source.backup()
	got := mustPlan(t, line, metadata.RestoreSource{}).users[0].Permissions.Streams[0].Topics
	if source.topic("secret").ID != 0 || len(got) != 2 || got[0].TopicID != 1 {
		t.Errorf("got the rights %+v, want none on topic 0", got)
	}
}

func TestAPartGetsItsNewNamesAndNoUsers(t *testing.T) {
	c := seeded(t, 2)
	line := timeline{from: c.backup()}
	for _, req := range []adminapi.RestoreRequest{{Stream: "shop", AsStream: "copy"}, {Stream: "shop", Topic: "a", AsTopic: "a2"}, {Stream: "shop", Topic: "a", AsStream: "other"}} {
		source, _ := selection(&req)
		p := mustPlan(t, line, source)
		c.restore(source, p, true)
		if _, err := c.m.View().Topic(galgo.NamedID(source.AsStream), galgo.NamedID(p.topics[0].Name)); err != nil || len(p.users) > 0 {
			t.Errorf("%+v: %v, %d users", req, err, len(p.users))
		}
	}
	for _, source := range []metadata.RestoreSource{{Stream: "Shop"}, {Stream: "shop", Topic: "c"}} {
		if _, err := newPlan(line, &source, c.m.View()); !errors.Is(err, errNotInBackup) {
			t.Errorf("%+v: %v", source, err)
		}
	}
}

func TestTheGroupsOfACopyStayUnusedInALaterRestore(t *testing.T) {
	c := seeded(t, 1)
	source, _ := selection(&adminapi.RestoreRequest{Stream: "shop", Topic: "a", AsTopic: "copy"})
	c.restore(source, mustPlan(t, timeline{from: c.backup()}, source), true)
	for _, req := range []adminapi.RestoreRequest{{}, {Stream: "shop"}} {
		source, _ := selection(&req)
		target := newCatalog(t, "admin")
		target.restore(source, mustPlan(t, timeline{from: c.backup()}, source), true)
		for topic, want := range map[string]bool{"a": false, "copy": true} {
			v := target.m.View()
			if g, _ := v.ConsumerGroup(target.topic(topic), galgo.NamedID("billing")); v.IsUnusedCopy(g) != want {
				t.Errorf("%+v: the group of topic %s is unused: %v, want %v", req, topic, !want, want)
			}
		}
	}
}

func TestRestoreBringsNoNodesOrMembers(t *testing.T) {
	from, into := newCatalogWithID(t, "root", metadata.ClusterID{1}, "a", "b", "c"), newCatalogWithID(t, "root", metadata.ClusterID{1}, "x")
	from.create("orders", 2)
	into.restore(metadata.RestoreSource{}, mustPlan(t, timeline{from: from.backup()}, metadata.RestoreSource{}), true)
	got := fmt.Sprint(len(slices.Collect(into.m.View().Nodes())), " nodes")
	for a := range into.m.View().Assignments() {
		got += fmt.Sprint(" ", a.Recorded)
	}
	if want := "1 nodes [{0 0}] [{0 1}] [{0 2}]"; got != want || into.topic("orders").Partitions != 2 {
		t.Errorf("restored %d partitions with %s, want 2 with %s", into.topic("orders").Partitions, got, want)
	}
}
