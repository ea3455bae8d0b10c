//go:build linux

package test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"galgo"
	"galgo/client"
)

// fillLevel6 is fillLevel5, and also stores a protected topic, the controls of a queue, a deleted queue, a queue that a
// mirror has copied, and a config of the registry. The ops of the load are shared ones.
func (r *release) fillLevel6(name string) {
	r.fillLevel5(name)
	ctx, c, topic := r.t.Context(), r.dial(0), name+".tasks"
	r.createTopic(topic, nil)
	w := client.NewWriter(c, client.WriterConfig{Topic: topic})
	for _, value := range []string{"cancelled", "first", "second"} {
		r.check(w.Write(ctx, galgo.Record{Key: []byte("key"), Value: []byte(value)}))
	}
	r.check(w.Close(ctx))

	ordered := c.Queue(topic, "ordered")
	_, err := ordered.Create(ctx, client.Beginning(), client.QueueOptions{
		Ordered: new(true), DeadLetterStopsKey: new(true), DeadLetterAge: new(30 * 24 * time.Hour), Backoff: []time.Duration{0}, Attempts: new(uint32(99)),
	})
	r.check(err)
	_, err = ordered.Cancel(ctx, client.PartitionOffset{})
	r.check(err)
	_, err = ordered.Update(ctx, client.QueueOptions{Paused: new(true)})
	r.check(err)

	deleted := c.Queue(name+".jobs", "deleted")
	_, err = deleted.Create(ctx, client.Beginning(), client.QueueOptions{})
	r.check(cmp.Or(err, deleted.Delete(ctx, true)))

	r.eventually(0, "topic update "+topic+" --set protected=true --set auto_create_queues=false", "")
	r.check(c.Admin().Schemas().Configure(ctx, client.SubjectChange{Subject: name + "-lenient", ValidateNewSchemas: "false"}))

	_, err = r.source.dial(0).Queue(mirroredTopic(name), name+"-copied").Create(ctx, client.Beginning(), client.QueueOptions{Attempts: new(uint32(7))})
	r.check(err)
	r.eventually(0, "mirror status "+name+" --output json", name+"-copied")
}

// useLevel6 checks what fillLevel6 has stored, and what so many earlier checks have added.
func (r *release) useLevel6(name string, earlierChecks int) {
	r.t.Helper()
	r.useLevel5(name, earlierChecks)
	ctx, c, topic := r.t.Context(), r.dial(0), name+".tasks"
	if out, status := r.run(0, "topic purge "+topic+" --yes"); status == 0 || !strings.Contains(out, "protected") {
		r.t.Errorf("a purge of the protected topic %s has the status %d: %s", topic, status, out)
	}
	if _, err := c.Queue(topic, "forbidden").Receive(ctx, client.ReceiveOptions{Max: 1}); err == nil {
		r.t.Errorf("a worker has created a queue of %s, which forbids that", topic)
	}

	ordered := c.Queue(topic, "ordered")
	paused, err := ordered.Describe(ctx)
	r.check(err)
	_, err = ordered.Update(ctx, client.QueueOptions{Paused: new(false)})
	r.check(err)
	jobs := r.receive(ordered, 1)
	r.check(ordered.Acknowledge(ctx, client.AckAll(jobs, client.AckRelease)))
	_, err = ordered.Update(ctx, client.QueueOptions{Paused: new(true)})
	r.check(err)
	config, err := c.Admin().Schemas().Config(ctx, name+"-lenient")
	r.check(err)
	got := []string{fmt.Sprint("paused ", paused.Settings.Paused), fmt.Sprint("validateNewSchemas ", config.Own.ValidateNewSchemas)}
	for _, job := range jobs {
		got = append(got, string(job.Value))
	}
	if want := []string{"paused true", "validateNewSchemas false", "first"}; !slices.Equal(got, want) {
		r.t.Errorf("stream %s has %q, want %q", name, got, want)
	}
}
