package engine

import (
	"fmt"
	"testing"

	"galgo"
	"galgo/internal/config"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/replica/sched"
	"galgo/internal/storage/disk"
)

// openWithTopic is a node that has run the first steps of the script: a root user, a session, and
// a stream with a topic of two partitions.
func openWithTopic(t *testing.T, d disk.Disk, seed uint64) (*world, *scriptClient) {
	t.Helper()
	return openWithTopicAs(t, d, worldConfig(), seed)
}

func openWithTopicAs(t testing.TB, d disk.Disk, config config.Config, seed uint64) (*world, *scriptClient) {
	t.Helper()
	w, err := open(t, d, config, seed, 1_000_000)
	if err != nil {
		t.Fatal(err)
	}
	c := &scriptClient{}
	for _, s := range script[:4] {
		if !s.run(w, c) {
			t.Fatalf("%s: %v", s.name, w.failed)
		}
	}
	return w, c
}

func topicBody(name string) []byte {
	return schema.TopicRequest{Stream: galgo.NamedID("s"), Topic: galgo.NamedID(name)}.Append(nil)
}

// turn runs what was posted to a loop and one turn of its driver, but no disk job.
func (w *world) turn(i int) {
	posts := w.loops[i].posts
	w.loops[i].posts = nil
	for _, f := range posts {
		f()
	}
	w.driver(i).Turn()
}

// hold keeps the waiting jobs of a lane from running until release is called.
func (w *world) hold(i int, lane sched.Queue) (release func()) {
	l := w.loops[i]
	held := l.jobs[lane]
	l.jobs[lane] = nil
	return func() { l.jobs[lane] = append(held, l.jobs[lane]...) }
}

// work runs the waiting jobs of a lane. Their completions wait for the next turn of the loop.
func (w *world) work(i int, lane sched.Queue) {
	jobs := w.loops[i].jobs[lane]
	w.loops[i].jobs[lane] = nil
	for _, job := range jobs {
		job()
	}
}

// metadataAlone runs the loop of the metadata and no other.
func (w *world) metadataAlone() {
	all := w.loops
	w.loops = all[:1]
	w.settle()
	w.loops = all
}

// sender counts the sends that have begun and those that have been answered.
type sender struct {
	w            *world
	begun, ended int
	acked        map[uint64][]string // by group
}

func (s *sender) send(group uint64) { s.sendAll(group, fmt.Sprintf("m%d", s.begun)) }

func (s *sender) sendAll(group uint64, payload string) {
	s.begun++
	s.w.engine.Send(partition.SendRequest{Group: group, Batch: batchOf(payload)}, func(r partition.SendReply) {
		s.ended++
		if r.Code == galgo.CodeOK {
			s.acked[group] = append(s.acked[group], payload)
		}
	})
}

func newSender(w *world) *sender { return &sender{w: w, acked: map[uint64][]string{}} }

// submit begins a metadata operation; *answered is true once it has succeeded.
func (w *world) submit(s *session, op schema.Operation, body []byte) (answered *bool) {
	answered = new(bool)
	s.request++
	w.engine.Metadata(metadata.Request{Operation: op, Client: s.id, Session: s.epoch, Request: s.request, Body: body},
		func(r metadata.Response) { *answered = r.Outcome == metadata.OutcomeReply })
	return answered
}
