package client

import (
	"context"
	"errors"
	"time"

	"galgo/internal/protocol/iggy/wire"
)

const (
	// fetchedTopicSize bounds what a joint fetch needs for a topic besides its names and positions, in bytes.
	fetchedTopicSize = 16
	// jointFetchMax leaves room in its request for the name of a group, and for the fields before the topics.
	jointFetchMax = wire.FetchTopicsMax - 512
)

// errNoJointFetch means that the server is of release 0.5.0.
var errNoJointFetch = errors.New("client: the server fetches one topic at a time")

// sendJoint is send for partitions of several topics. The node of the main connection serves them all.
func (f *fetch) sendJoint(ctx context.Context, asked []*fetchTarget, wait time.Duration) ([]response, error) {
	c := f.client
	r := wire.FetchTopicsRequest{Consumer: asked[0].partition.topic.consumer(), Wait: fetchWaitOf(c, wait, fetchBytes, len(asked))}
	for _, run := range byTopic(asked) {
		t := wire.FetchedTopic{Stream: run[0].partition.topic.key.stream, Topic: run[0].partition.topic.key.topic, Positions: make([]wire.FetchPosition, len(run))}
		for i, x := range run {
			t.Positions[i] = wire.FetchPosition{Partition: x.partition.id, Offset: x.next, Incarnation: x.partition.incarnation}
		}
		r.Topics = append(r.Topics, t)
	}
	k := c.calls.newCall("fetch", wire.CommandFetchTopics, r)
	k.waits, k.replies = wait > 0, &c.calls.frames
	a, err := c.calls.do(ctx, k)
	if isUnsupported(err) {
		return nil, errNoJointFetch
	}
	return []response{a}, err
}

// byTopic divides targets where their topic changes.
func byTopic(targets []*fetchTarget) (runs [][]*fetchTarget) {
	for from, to := 0, 0; from < len(targets); from = to {
		for to < len(targets) && targets[to].partition.topic == targets[from].partition.topic {
			to++
		}
		runs = append(runs, targets[from:to])
	}
	return runs
}
