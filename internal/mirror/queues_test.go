package mirror

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"galgo/internal/metadata/queues"
	"galgo/internal/mirror/source"
	"galgo/internal/partition/queue"
)

func TestAShareGroupKeepsItsPlaceWhileTheSourceTellsNone(t *testing.T) {
	r := newRigOf(t, false)
	at := func(p source.QueuePartition) source.Queue {
		return source.Queue{Name: "q", Topics: []source.QueueTopic{{Topic: rigTopic, Definition: queues.Definition{Name: "q"}, Partitions: []source.QueuePartition{p}}}}
	}
	for _, step := range []struct {
		queue source.Queue
		want  string
	}{
		{at(source.QueuePartition{Start: 3, Lag: 2}), "next 3, repeats 2, omits 0"},
		{at(source.QueuePartition{Unknown: true, Lag: -1}), "next 3, repeats 0, omits 1"},
		{source.Queue{Name: "q", Lacks: errors.New("down")}, "next 3, repeats 0, omits 1"},
		{at(source.QueuePartition{Start: 9, Lag: 0}), "next 7, repeats 0, omits 0"},
	} {
		r.advance(7, 0)
		r.from.queues = []source.Queue{step.queue}
		read := r.publish(time.Second)
		p, _ := r.View().PartitionOf(1)
		s, err := queue.DecodeSnapshot([]byte(storedState(r.View(), p, "q")))
		r.want(err, "<nil>")
		r.want(fmt.Sprintf("next %d, repeats %d, omits %d", s.Next, read.queues.repeated, len(read.queues.omissions())), step.want)
	}
}

// A job that is finished after the op of a point may have output that the point hides.
func TestQueuesAreReadBeforeThePoint(t *testing.T) {
	r := newRig(t)
	r.advance(7, 1)
	r.publish(time.Second)
	r.want(r.from.asked, "[queues groups]")
}
