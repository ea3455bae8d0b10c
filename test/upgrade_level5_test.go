//go:build linux

package test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"galgo"
	"galgo/client"
)

// fillLevel5 is fillLevel3, and also stores a queue, schemas, cold messages and a mirror. It needs a store with scheduled
// backups, and a source.
func (r *release) fillLevel5(name string) {
	r.fillLevel3(name)
	r.fillQueue(name)
	r.fillSchemas(name)
	r.fillMirror(name)
	r.fillTier(name)
}

// useLevel5 checks what fillLevel5 has stored, and what so many earlier checks have added. Without a source, it checks a
// restored cluster, which has the mirrored messages and no mirror.
func (r *release) useLevel5(name string, earlierChecks int) {
	r.t.Helper()
	r.useLevel3(name, earlierChecks)
	r.useQueue(name, earlierChecks)
	r.useSchemas(name, earlierChecks)
	r.wantValues(name+".history", coldValues)
	if r.source != nil {
		r.useMirror(name, earlierChecks)
	} else {
		r.wantValues(mirroredTopic(name), mirroredValues(earlierChecks))
	}
}

func (r *release) createTopic(topic string, configs map[string]*string, values ...string) {
	_, err := kadm.NewClient(r.kafkaAs("iggy", "iggy")).CreateTopic(r.t.Context(), 1, -1, configs, topic)
	r.check(err)
	c := r.dial(0) // Another node may have created it.
	stream, name, _ := strings.Cut(topic, ".")
	until(r.t, "the first node knows "+topic, func() bool {
		_, err := c.Topic(r.t.Context(), galgo.NamedID(stream), galgo.NamedID(name))
		return err == nil
	})
	r.produce(topic, values...)
}

func (r *release) produce(topic string, values ...string) {
	producer := r.kafkaAs("iggy", "iggy")
	defer producer.Close()
	for _, value := range values {
		r.check(producer.ProduceSync(r.t.Context(), &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr())
	}
}

// wantValues checks all messages of a topic with one partition, whose offsets begin at 0.
func (r *release) wantValues(topic string, want []string) {
	r.t.Helper()
	var got []string
	for i, record := range recordsOf(r.t, r.dial(0), topic) {
		got = append(got, string(record.Value))
		if record.Offset != uint64(i) {
			r.t.Errorf("%s: message %d has the offset %d", topic, i, record.Offset)
		}
	}
	if !slices.Equal(got, want) {
		r.t.Errorf("%s has %q, want %q", topic, got, want)
	}
}

// fillQueue leaves a job in each state that does not end with time, because an archive is opened years later.
func (r *release) fillQueue(name string) {
	ctx, c, topic := r.t.Context(), r.dial(0), name+".jobs"
	r.createTopic(topic, nil, "accepted", "dead", "failed")
	q := c.Queue(topic, "workers")
	_, err := q.Create(ctx, client.Beginning(), client.QueueOptions{Lease: new(time.Hour), Attempts: new(uint32(99)), Backoff: []time.Duration{0}})
	r.check(err)
	w := client.NewWriter(c, client.WriterConfig{Topic: topic})
	distant := galgo.DeliverAt(time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC))
	r.check(cmp.Or(w.Write(ctx, galgo.Record{Value: []byte("delayed"), Headers: []galgo.RecordHeader{distant}}), w.Close(ctx)))
	acks := client.AckAll(r.receive(q, 3), client.AckAccept)
	acks[1].Action, acks[1].Reason, acks[2].Action = client.AckReject, "it is malformed", client.AckRelease
	r.check(q.Acknowledge(ctx, acks))
	r.produce(topic, "new")
}

// receive returns so many jobs, in the order of their offsets.
func (r *release) receive(q client.Queue, count int) (jobs []client.Delivery) {
	until(r.t, fmt.Sprintf("the queue has delivered %d jobs", count), func() bool {
		more, err := q.Receive(r.t.Context(), client.ReceiveOptions{Max: 10, Wait: time.Second})
		r.check(err)
		jobs = append(jobs, more...)
		return len(jobs) >= count
	})
	slices.SortFunc(jobs, func(a, b client.Delivery) int { return cmp.Compare(a.Offset, b.Offset) })
	return jobs
}

// useQueue lets the two ready jobs fail once more.
func (r *release) useQueue(name string, earlierChecks int) {
	r.t.Helper()
	ctx, q := r.t.Context(), r.dial(0).Queue(name+".jobs", "workers")
	jobs := r.receive(q, 2)
	var got []string
	for _, job := range jobs {
		got = append(got, fmt.Sprintf("%d %s, attempt %d", job.Offset, job.Value, job.Attempt))
	}
	page, err := q.DeadLetters(ctx, client.DeadLetterQuery{})
	r.check(err)
	for _, d := range page.DeadLetters {
		got = append(got, fmt.Sprintf("%d %s, %s: %s", d.Offset, d.Value, d.Cause, d.Reason))
	}
	info, err := q.Describe(ctx)
	r.check(err)
	got = append(got, fmt.Sprint(info.Settings.LeaseMillis, info.Settings.Attempts, info.Settings.BackoffMillis))
	want := []string{
		fmt.Sprint("2 failed, attempt ", 2+earlierChecks), fmt.Sprint("4 new, attempt ", 1+earlierChecks), "1 dead, rejected: it is malformed", "3600000 99 [0]",
	}
	counts := client.QueueCounts{Leased: 2, Delayed: 1, Dead: 1, Accepted: 1, Failed: uint64(2 + 2*earlierChecks), Died: 1}
	if !slices.Equal(got, want) || info.Counts == nil || *info.Counts != counts {
		r.t.Errorf("the queue of %s has %q and %+v, want %q and %+v", name, got, info.Counts, want, counts)
	}
	r.check(q.Acknowledge(ctx, client.AckAll(jobs, client.AckRelease)))
}

// fillSchemas stores each type of schema, a reference, a deleted version and a setting. The topic "schemas" gets what the
// registry then shows, for useSchemas.
func (r *release) fillSchemas(name string) {
	ctx, registry := r.t.Context(), r.dial(0).Admin().Schemas()
	item := `{"type":"record","name":"Item","namespace":"` + name + `","fields":[%s]}`
	for _, p := range []client.SchemaProposal{
		{Subject: name + "-item", Type: "AVRO", Text: fmt.Sprintf(item, "")},
		{Subject: name + "-item", Type: "AVRO", Text: fmt.Sprintf(item, `{"name":"price","type":"long","default":0}`)},
		{
			Subject: name + "-order", Type: "AVRO", Text: `{"type":"record","name":"Order","fields":[{"name":"item","type":"` + name + `.Item"}]}`,
			References: []client.SchemaReference{{Name: name + ".Item", Subject: name + "-item", Version: 2}},
		},
		{Subject: name + "-json", Type: "JSON", Text: `{"type":"object","title":"` + name + `"}`},
		{Subject: name + "-protobuf", Type: "PROTOBUF", Text: `syntax = "proto3"; package ` + name + `; message Order { int64 id = 1; }`},
	} {
		_, err := registry.Register(ctx, p)
		r.check(err)
	}
	_, err := registry.Delete(ctx, client.SchemaDeletion{Subject: name + "-item", Version: 1})
	r.check(err)
	r.check(registry.Configure(ctx, client.SubjectChange{Subject: name + "-item", Compatibility: "FULL"}))
	shown := r.describeSchemas(name)
	if len(shown) != 5 {
		r.t.Fatalf("the registry shows %q, want five versions", shown)
	}
	r.createTopic(name+".schemas", nil, shown...)
}

// describeSchemas has a line for each version. It names each field, so that new ones do not change the text.
func (r *release) describeSchemas(name string) (lines []string) {
	ctx, registry := r.t.Context(), r.dial(0).Admin().Schemas()
	for _, subject := range []string{name + "-item", name + "-order", name + "-json", name + "-protobuf"} {
		config, err := registry.Config(ctx, subject)
		r.check(err)
		versions, err := registry.Versions(ctx, subject)
		r.check(err)
		for _, v := range versions {
			s, err := registry.ByID(ctx, v.ID, subject)
			r.check(err)
			line := fmt.Sprintf("%s (%s) version %d, id %d %s, deleted %t: %s %s", subject, config.Own.Compatibility, v.Version, v.ID, v.GUID, v.Deleted, s.Type, s.Text)
			for _, to := range s.References {
				line += fmt.Sprintf("; %s is version %d of %s", to.Name, to.Version, to.Subject)
			}
			lines = append(lines, line)
		}
	}
	return lines
}

// useSchemas adds a schema, which must get an id above the stored ones.
func (r *release) useSchemas(name string, earlierChecks int) {
	r.t.Helper()
	r.wantValues(name+".schemas", r.describeSchemas(name))
	ctx, registry, subject := r.t.Context(), r.dial(0).Admin().Schemas(), fmt.Sprint(name, "-later", earlierChecks)
	stored, err := registry.Subjects(ctx, "", true)
	r.check(err)
	added, err := registry.Register(ctx, client.SchemaProposal{Subject: subject, Type: "JSON", Text: `{"title":"` + subject + `"}`})
	r.check(err)
	for _, s := range stored {
		if s.ID >= added.ID {
			r.t.Errorf("a new schema gets the id %d, and %s has %d", added.ID, s.Subject, s.ID)
		}
	}
}

var coldValues = []string{"cold", "colder", "coldest"}

func (r *release) fillTier(name string) {
	r.createTopic(name+".history", map[string]*string{"segment.ms": new("1000"), "remote.storage.enable": new("true"), "local.retention.ms": new("1000")}, coldValues...)
	r.awaitCold(name)
}

// awaitCold waits until no node has a message of fillTier on its disk.
func (r *release) awaitCold(name string) {
	for _, s := range r.fleet {
		c := s.dial()
		until(r.t, name+".history is only in the store", func() bool {
			got, err := c.TopicRetention(r.t.Context(), galgo.NamedID(name), galgo.NamedID("history"))
			return err == nil && got.Tier != nil && got.Tier.Cold > 0 && got.Tier.Local == 0
		})
	}
}

func mirroredTopic(name string) string { return name + "-remote.events" }

func mirroredValues(earlierChecks int) []string {
	return append([]string{"one", "two"}, slices.Repeat([]string{"later"}, earlierChecks)...)
}

func (r *release) fillMirror(name string) {
	r.source.createTopic(mirroredTopic(name), nil, mirroredValues(0)...)
	_, err := r.dial(0).Admin().CreateMirror(r.t.Context(), client.MirrorRequest{
		Name: name, Credentials: &client.MirrorCredentials{Username: "iggy", Password: "iggy"},
		MirrorSettings: client.MirrorSettings{
			Brokers: r.source.kafka, Topics: []string{mirroredTopic(name)}, Security: client.MirrorSecurity{Mechanism: "PLAIN"},
			Without: []string{client.MirrorSchemas, client.MirrorDenials, client.MirrorProtected},
		},
	})
	r.check(err)
	r.awaitMirror(name, 0)
}

// useMirror adds a message at the source. To copy it, the mirror needs its stored password and position.
func (r *release) useMirror(name string, earlierChecks int) {
	r.t.Helper()
	r.wantValues(mirroredTopic(name), mirroredValues(earlierChecks))
	r.source.produce(mirroredTopic(name), "later")
	r.awaitMirror(name, earlierChecks+1)
	out, status := r.run(0, "produce "+mirroredTopic(name)+" stray")
	if status == 0 || !strings.Contains(out, "mirror") {
		r.t.Errorf("a send to a mirrored topic has the status %d: %s", status, out)
	}
}

// awaitMirror commits the end of the source's topic, and waits until the messages and the commit are copied.
func (r *release) awaitMirror(name string, checks int) {
	r.t.Helper()
	ctx, c, topic, group, want := r.t.Context(), r.dial(0), mirroredTopic(name), name+"-remote", mirroredValues(checks)
	r.check(kadm.NewClient(r.source.kafkaAs("iggy", "iggy")).CommitAllOffsets(ctx, group, offsetIn(topic, int64(len(want)))))
	admin := kadm.NewClient(r.kafkaAs("iggy", "iggy"))
	until(r.t, "the mirror "+name+" follows its source", func() bool {
		m, err := c.Admin().Mirror(ctx, name)
		r.check(err)
		commits, err := admin.FetchOffsets(ctx, group)
		return err == nil && m.State == client.MirrorFollowing && commits[topic][0].At == int64(len(want))
	})
	r.wantValues(topic, want)
}
