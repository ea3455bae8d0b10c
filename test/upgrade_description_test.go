//go:build linux

package test

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"galgo"
	"galgo/client"
)

// description is what a cluster shows of its messages, offsets, rights and effective settings, by subject. It names each
// field, so that new ones do not change the text.
type description map[string]string

// separator stands between the items of a value.
const separator = "; "

func (d description) add(subject, format string, args ...any) {
	items := append(itemsOf(d[subject]), fmt.Sprintf(format, args...))
	slices.Sort(items)
	d[subject] = strings.Join(items, separator)
}

func itemsOf(value string) []string {
	if value == "" {
		return nil
	}
	return strings.Split(value, separator)
}

// remove takes an item out of all subjects.
func (d description) remove(item string) {
	for subject, value := range d {
		d[subject] = strings.Join(slices.DeleteFunc(itemsOf(value), func(other string) bool { return other == item }), separator)
	}
}

// differences lists how a later description differs from d. A later release may show further settings.
func (d description) differences(later description) (lines []string) {
	all := maps.Clone(d)
	maps.Copy(all, later)
	for _, subject := range slices.Sorted(maps.Keys(all)) {
		was, is := itemsOf(d[subject]), itemsOf(later[subject])
		lost := slices.DeleteFunc(slices.Clone(was), func(item string) bool { return slices.Contains(is, item) })
		added := slices.DeleteFunc(slices.Clone(is), func(item string) bool { return slices.Contains(was, item) })
		mayGrow := strings.HasPrefix(subject, "configs of ") || strings.HasPrefix(subject, "options of ")
		if len(lost) > 0 || len(added) > 0 && !mayGrow {
			lines = append(lines, fmt.Sprintf("%s: was %q, is %q", subject, lost, added))
		}
	}
	return lines
}

// sameAs stands before the subject that has the same value in a file. Most topics have the same configs.
const sameAs = "same as "

func (d description) String() string {
	var text strings.Builder
	first := map[string]string{}
	for _, subject := range slices.Sorted(maps.Keys(d)) {
		value := d[subject]
		if first[value] != "" && len(value) > 80 {
			value = sameAs + first[value]
		} else {
			first[value] = subject
		}
		fmt.Fprintf(&text, "%s: %s\n", subject, value)
	}
	return text.String()
}

func readDescription(path string) (description, error) {
	text, err := os.ReadFile(path)
	d := description{}
	for line := range strings.Lines(string(text)) {
		subject, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": ")
		other, repeated := strings.CutPrefix(value, sameAs)
		if repeated {
			value = d[other]
		}
		d[subject] = value
	}
	return d.inTodaysNames(), err
}

// inTodaysNames translates the settings that 0.5.0 has shown under Iggy's names. Their values must stay.
func (d description) inTodaysNames() description {
	names := strings.NewReplacer("message_expiry=", "retention.ms=", "segment_size=", "segment.bytes=", "compression_algorithm=gzip", "compression.type=gzip")
	for subject, value := range maps.Clone(d) {
		topic, isOptions := strings.CutPrefix(subject, "options of ")
		if !isOptions {
			continue
		}
		items := slices.DeleteFunc(itemsOf(names.Replace(value)), func(item string) bool { return item == "compression_algorithm=none" })
		if strings.Contains(value, "compression_algorithm=gzip") { // The option and the config are one setting now.
			items = slices.DeleteFunc(items, func(item string) bool { return item == "compression.type=producer" })
			d["configs of "+topic] = strings.Replace(d["configs of "+topic], "compression.type=producer", "compression.type=gzip", 1)
		}
		d[subject] = strings.Join(items, separator)
	}
	return d
}

// eachTopic leaves out the streams of the load, whose end depends on which nodes survive, and that of probeRetention.
func (r *release) eachTopic(c *client.Client, visit func(stream, topic string)) {
	streams, err := c.Streams(r.t.Context())
	r.check(err)
	for _, s := range streams {
		if s.Name == "s" || s.Name == probeKey || strings.HasPrefix(s.Name, "created ") {
			continue
		}
		topics, err := c.Topics(r.t.Context(), galgo.NumericID(s.ID))
		r.check(err)
		for _, topic := range topics {
			visit(s.Name, topic.Name)
		}
	}
}

// wantDescription lets retention work, and compares the cluster with a description.
func (r *release) wantDescription(c *client.Client, want description) {
	r.t.Helper()
	describeRetention := r.probeRetention(c)
	var differences []string
	// Another shard, or a node that is catching up, may be a few passes behind. What is deleted too early does not return.
	for range 4 {
		got := r.describe(c)
		describeRetention(got)
		differences = want.differences(got)
		if len(differences) == 0 {
			return
		}
		r.awaitRetention(c)
	}
	r.t.Fatalf("the cluster differs from what 0.5.0 has shown:\n%s", strings.Join(differences, "\n"))
}

// describe changes nothing in the cluster.
func (r *release) describe(c *client.Client) description {
	ctx, d, connection := r.t.Context(), description{}, r.kafkaAs("iggy", "iggy")
	defer connection.Close()
	var topics []string
	r.eachTopic(c, func(stream, topic string) {
		topics = append(topics, stream+"."+topic)
		r.describeMessages(d, c, stream+"."+topic)
		r.describeTopic(d, c, stream, topic)
	})
	r.describeKafka(d, kadm.NewClient(connection), topics)
	r.describeRights(d, c, topics)

	keeping, err := c.Admin().TopicsKeepingUnread(ctx)
	r.check(err)
	for _, topic := range keeping {
		if slices.Contains(topics, topic) {
			d.add("topic "+topic, "keeps unread messages")
		}
	}
	queues, err := c.Admin().Queues(ctx, "")
	r.check(err)
	for _, q := range queues {
		s := q.Settings
		d.add("queues of "+q.Topic, "%s with lease %d, attempts %d, backoff %v, ordered %t, paused %t, age of dead letters %d",
			q.Name, s.LeaseMillis, s.Attempts, s.BackoffMillis, s.Ordered, s.Paused, s.DeadLetterAgeMillis)
	}
	cluster, err := c.ClusterMetadata(ctx)
	r.check(err)
	d.add("cluster", "name %s", cluster.Name)
	return d
}

// describeMessages leaves out tombstones, because they expire.
func (r *release) describeMessages(d description, c *client.Client, topic string) {
	partitions := map[uint32][]galgo.Record{}
	for _, record := range recordsOf(r.t, c, topic) {
		if !record.Tombstone && string(record.Key) != probeKey {
			partitions[record.Partition] = append(partitions[record.Partition], record)
		}
	}
	for partition, records := range partitions {
		hash := sha256.New()
		for _, m := range records {
			fmt.Fprintf(hash, "%d %q %q %d %d\n", m.Offset, m.Key, m.Value, m.Time.UnixMicro(), m.StoredAt.UnixMicro())
			for _, h := range m.Headers {
				fmt.Fprintf(hash, "%q %q\n", h.Name, h.Value)
			}
		}
		d.add("messages of "+topic, "partition %d has %d from %d to %d, hash %x", partition, len(records), records[0].Offset, records[len(records)-1].Offset, hash.Sum(nil)[:8])
	}
}

func (r *release) describeTopic(d description, c *client.Client, streamName, topicName string) {
	ctx, stream, topic, name := r.t.Context(), galgo.NamedID(streamName), galgo.NamedID(topicName), streamName+"."+topicName
	t, err := c.Topic(ctx, stream, topic)
	r.check(err)
	d.add("topic "+name, "id %d, %d partitions, expiry %d, size %d, compression %d", t.ID, t.PartitionsCount, t.MessageExpiry, t.MaxSize, t.Compression)
	retention, err := c.TopicRetention(ctx, stream, topic)
	r.check(err)
	for _, s := range retention.Settings {
		if s.HasEffect {
			d.add("options of "+name, "%s=%s", s.Name, s.Value)
		}
	}
	offsets, err := c.TopicOffsets(ctx, stream, topic)
	r.check(err)
	for _, o := range offsets.Offsets {
		d.add("offsets of "+name, "%s %s at %d in partition %d", o.Kind, o.Name, o.Stored, o.Partition)
	}
}

func (r *release) describeKafka(d description, admin *kadm.Client, topics []string) {
	ctx := r.t.Context()
	configs, err := admin.DescribeTopicConfigs(ctx, topics...)
	r.check(err)
	for _, topic := range configs {
		r.check(topic.Err)
		for _, config := range topic.Configs {
			d.add("configs of "+topic.Name, "%s=%s", config.Key, config.MaybeValue())
		}
	}
	groups, err := admin.ListGroups(ctx)
	r.check(err)
	for _, group := range groups.Groups() {
		commits, err := admin.FetchOffsets(ctx, group)
		r.check(cmp.Or(err, commits.Error()))
		commits.Each(func(o kadm.OffsetResponse) {
			d.add("commits of "+group, "%s at %d in partition %d", o.Topic, o.At, o.Partition)
		})
	}
}

// toleratedGroup is the right that the raise to level 7 ends.
const toleratedGroup = "a group without an ACL, until ACLs are enforced"

func (r *release) describeRights(d description, c *client.Client, topics []string) {
	ctx, admin := r.t.Context(), c.Admin()
	users, err := c.Users(ctx)
	r.check(err)
	for _, u := range users[1:] { // The first is root.
		id, subject := galgo.NumericID(u.ID), "user "+u.Name
		principal, err := admin.Principal(ctx, id)
		r.check(err)
		d.add(subject, "id %d, ACLs %q, quotas %d and %d", u.ID, principal.ACLs, principal.ProducerByteRate, principal.ConsumerByteRate)
		tokens, err := admin.Tokens(ctx, id)
		r.check(err)
		for _, token := range tokens {
			d.add(subject, "token %s until %d", token.Name, token.ExpiresAt)
		}
		decide := func(operation, resource, name string) client.AccessDecision {
			decision, err := admin.CheckAccess(ctx, client.AccessCheck{User: u.Name, Operation: operation, Resource: resource, Name: name})
			r.check(err)
			return decision
		}
		for _, topic := range topics {
			for _, operation := range []string{"Read", "Write", "Delete"} {
				if decide(operation, "topic", topic).Allowed {
					d.add("rights of "+u.Name, "%s %s", operation, topic)
				}
			}
		}
		switch group := decide("Read", "group", "unused"); {
		case group.Tolerated:
			d.add("rights of "+u.Name, toleratedGroup)
		case group.Allowed:
			d.add("rights of "+u.Name, "a group without an ACL")
		}
	}
}
