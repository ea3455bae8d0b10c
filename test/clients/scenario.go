//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"galgo"
)

// scene is one client and one cluster.
type scene struct {
	client    *published
	transport string
	cluster   *cluster
	first     *node // the node whose address the client gets first
	authority *authority
	dir       string // for logs
	fed       int    // messages
}

// step is a column of the table.
type step struct {
	title string
	max   time.Duration
	play  act
}

type act = func(*scene, context.Context) ([]remark, error)

// play runs a step and, over HTTP, its additional checks.
func (s *scene) play(ctx context.Context, step step) ([]remark, error) {
	remarks, err := step.play(s, ctx)
	more := alsoOverHTTP[step.title]
	if err != nil || s.transport != "http" || more == nil {
		return remarks, err
	}
	added, err := more(s, ctx)
	return append(remarks, added...), err
}

// remark is a footnote of the table about a step.
type remark struct {
	text  string
	count int // 0: there is nothing to count
}

const signIn = "sign in"

// scenario lists the steps of each client in order. If the login fails, the other steps are skipped.
var scenario = []step{
	{signIn, time.Minute, alone("login", exactly(facts{}))},
	{"create", time.Minute, alone("create", exactly(facts{"stream": "created", "topic": "created", "partitions": 3}))},
	{"send, read", time.Minute, (*scene).sendAndRead},
	{"poll", time.Minute, alone("poll", exactly(facts{
		"offset": numbers(40, 50), "time": numbers(50, 60), "first": numbers(0, 10), "last": numbers(90, 100),
		"next": numbers(0, 10), "next again": numbers(10, 20),
	}))},
	{"store offsets", time.Minute, alone("offsets", exactly(facts{"stored": 41, "next": 42, "deleted": true}))},
	{"group", 2 * time.Minute, (*scene).consumeAsGroup},
	{"re-create", time.Minute, alone("recreate", exactly(facts{"gone": true, "offsets": []int{0}, "numbers": []int{7}}))},
	{"errors", time.Minute, alone("errors", judgeErrors)},
	{"kill", 3 * time.Minute, (*scene).surviveKills},
}

// alone returns a step that only runs the program and checks its output.
func alone(name string, judge func(facts) error) act {
	return func(s *scene, ctx context.Context) (remarks []remark, err error) {
		answer, err := s.ask(ctx, name)
		if err != nil {
			return nil, err
		}
		if without, ok := answer["without"].(string); ok {
			remarks = append(remarks, remark{text: "without " + without})
		}
		return remarks, judge(answer)
	}
}

// sendAndRead also shows that the client reads batches which the nodes have compressed.
func (s *scene) sendAndRead(ctx context.Context) ([]remark, error) {
	remarks, err := alone("send", judgeSent)(s, ctx)
	if err != nil {
		return remarks, err
	}
	return remarks, until(ctx, "the nodes have compressed batches of the topic sent", func() bool {
		r, err := s.cluster.own.TopicRetention(ctx, galgo.NamedID("sent"), galgo.NamedID("sent"))
		return err == nil && r.SentBytes > 0
	})
}

// feed is how many messages the step of that name sends, a quarter of them to each partition.
const feed = 400

func (s *scene) feed(ctx context.Context) error {
	_, err := s.ask(ctx, "feed")
	s.fed += feed
	return err
}

// consumeAsGroup reads a topic with two group members. It kills one, and the other must read all later messages.
func (s *scene) consumeAsGroup(ctx context.Context) (remarks []remark, err error) {
	if s.transport == "http" {
		return nil, fmt.Errorf("%w: join a group", errImpossible)
	}
	if err := s.feed(ctx); err != nil {
		return nil, err
	}
	survivor, err := s.begin(ctx, "member")
	if err != nil {
		return nil, err
	}
	defer survivor.kill()
	if err := survivor.wait(ctx, "a member reads alone", func(now seen) bool { return distinct(now.read) == feed }); err != nil {
		return nil, err
	}
	victim, err := s.begin(ctx, "member")
	if err != nil {
		return nil, err
	}
	defer victim.kill()
	err = victim.wait(ctx, "two members have two partitions each", func(seen) bool {
		if s.client.kafka != "" {
			return survivor.now().assigned == 2 && victim.now().assigned == 2
		}
		return slices.Equal(s.cluster.assignments(ctx, "shared", "members"), []int{2, 2})
	})
	if err != nil {
		return nil, err
	}
	if err := s.feed(ctx); err != nil {
		return nil, err
	}
	both := func() []int { return slices.Concat(survivor.now().read, victim.now().read) }
	if err := victim.wait(ctx, "two members read everything", func(seen) bool { return distinct(both()) == 2*feed }); err != nil {
		return nil, err
	}
	victim.kill()
	if len(victim.now().read) == 0 {
		return nil, errors.New("the second member received no messages")
	}
	if err := s.feed(ctx); err != nil {
		return nil, err
	}
	err = survivor.wait(ctx, "the member that is left reads everything", func(seen) bool { return distinct(both()) == 3*feed })
	if again := len(both()) - distinct(both()); again > 0 {
		remarks = append(remarks, remark{"messages that were read twice", again})
	}
	return remarks, err
}

const (
	messagesBetweenKills = 500
	failoverMax          = 20 * time.Second // the time that a client has to fail over
)

func (s *scene) surviveKills(ctx context.Context) ([]remark, error) {
	return s.killPrimaries(ctx, "write", "read", "written")
}

// killPrimaries kills the primary of the metadata, and then that of a topic's partition, while one step of the client
// writes to the partition and another reads it. A remark with a count is about duplicates.
func (s *scene) killPrimaries(ctx context.Context, writeStep, readStep, topic string) (remarks []remark, err error) {
	if s.first, err = s.cluster.primary(ctx, metadata); err != nil {
		return nil, err
	}
	writer, err := s.begin(ctx, writeStep)
	if err != nil {
		return nil, err
	}
	defer writer.kill()
	if err := writer.wait(ctx, "the first message is sent", func(now seen) bool { return now.acked > 0 }); err != nil {
		return nil, err
	}
	reader, err := s.begin(ctx, readStep)
	if err != nil {
		return nil, err
	}
	defer reader.kill()
	goOn := func(ctx context.Context) error {
		acked, read := writer.now().acked+messagesBetweenKills, len(reader.now().read)+messagesBetweenKills
		return errors.Join(
			writer.wait(ctx, "sending goes on", func(now seen) bool { return now.acked >= acked }),
			reader.wait(ctx, "reading goes on", func(now seen) bool { return len(now.read) >= read }))
	}
	waited := false
	for _, group := range []string{metadata, topic} {
		if err := goOn(ctx); err != nil {
			return nil, err
		}
		n, err := s.cluster.primary(ctx, group)
		if err != nil {
			return nil, err
		}
		n.kill()
		if len(s.cluster.nodes) > 1 {
			searching, cancel := context.WithTimeout(ctx, failoverMax)
			waited = goOn(searching) != nil || waited
			cancel()
		}
		if err := s.cluster.start(n); err != nil {
			return nil, err
		}
		if err := n.serves(ctx); err != nil { // or the next kill leaves no majority
			return nil, err
		}
	}
	if waited {
		remarks = append(remarks, remark{text: "the client waits for the killed node, and does not go to another one"})
	}
	if err := goOn(ctx); err != nil {
		return remarks, err
	}
	writer.kill()
	written := writer.now()
	err = reader.wait(ctx, "everything acknowledged is read", func(now seen) bool { return slices.Max(now.read) >= written.acked-1 })
	again, wrong := judgeRead(written.acked, reader.now().read)
	if again > 0 && len(written.failed) > 0 {
		remarks = append(remarks, remark{"messages that are there twice, as a send failed and the program repeated it", again})
	} else if again > 0 {
		remarks = append(remarks, remark{"messages that are there twice, as the client repeated a send by itself", again})
	}
	return remarks, errors.Join(err, wrong)
}
