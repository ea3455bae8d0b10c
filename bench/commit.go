package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/bench/bare"
)

// commits is groups that each commit the offset of one partition. A connection has one commit in flight, and rotates over its groups.
type commits struct{ groups, connections int }

// A group has no members, like one whose consumer assigns its partitions itself.
type group struct {
	name      string
	request   []byte
	committed int64
}

// A committer is a connection to the coordinator of some groups.
type committer struct {
	cluster *cluster
	conn    *connection
	groups  []*group
	next    int
}

func (m commits) open(ctx context.Context, c *cluster) (load, error) {
	t, err := c.createTopic(ctx, 1)
	if err != nil {
		return load{}, err
	}
	var coordinated map[string][]*group
	if err := retry(ctx, func() (err error) { coordinated, err = m.findCoordinators(ctx, t); return err }); err != nil {
		return load{}, fmt.Errorf("find the coordinators: %w", err)
	}
	var all []*committer
	var creations []task
	for address, groups := range coordinated {
		for some := range slices.Chunk(groups, m.groups/m.connections) {
			conn, err := c.connect(ctx, address)
			if err != nil {
				return load{}, err
			}
			k := &committer{cluster: c, conn: conn, groups: some}
			all = append(all, k)
			creations = append(creations, func(ctx context.Context, o *outcome) error {
				return retry(ctx, func() error { return k.while(times(len(some)))(ctx, o) })
			})
		}
	}
	_, err = c.together(ctx, creations)
	send := func(ctx context.Context, each func() condition) (outcome, error) {
		var tasks []task
		for _, k := range all {
			tasks = append(tasks, k.while(each()))
		}
		return c.together(ctx, tasks)
	}
	return load{
		run: func(ctx context.Context, d time.Duration) (outcome, error) {
			return send(ctx, func() condition { return during(d) })
		},
		fixed: func(ctx context.Context, requests int) (int64, error) {
			o, err := send(ctx, func() condition { return times(requests) })
			return o.count, err
		},
		verify: func(ctx context.Context) error {
			var tasks []task
			for _, k := range all {
				tasks = append(tasks, func(context.Context, *outcome) error { return k.verify(t) })
			}
			_, err := c.together(ctx, tasks)
			return err
		},
	}, err
}

// findCoordinators returns the groups by the address of their coordinator.
func (m commits) findCoordinators(ctx context.Context, t *topic) (map[string][]*group, error) {
	var names []string
	for i := range m.groups {
		names = append(names, fmt.Sprint(t.name, "-", i))
	}
	coordinated := map[string][]*group{}
	for some := range slices.Chunk(names, 500) {
		for name, found := range kadm.NewClient(t.cluster.admin).FindGroupCoordinators(ctx, some...) {
			if found.Err != nil {
				return nil, found.Err
			}
			request := kmsg.OffsetCommitRequest{Version: bare.CommitVersion, Group: name, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
				{Topic: t.name, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{LeaderEpoch: -1}}},
			}}
			address := net.JoinHostPort(found.Host, fmt.Sprint(found.Port))
			coordinated[address] = append(coordinated[address], &group{name: name, request: formatter.AppendRequest(nil, &request, 0)})
		}
	}
	return coordinated, nil
}

// while returns a task that commits once each time that more holds.
func (k *committer) while(more func() bool) task {
	return func(ctx context.Context, o *outcome) error {
		for ; more(); o.count++ {
			g := k.groups[k.next%len(k.groups)]
			commit := func() error { return k.commit(g) }
			err := k.cluster.resend(ctx, commit(), commit)
			if err != nil {
				return fmt.Errorf("commit of group %s: %w", g.name, err)
			}
			k.next++
		}
		return nil
	}
}

func (k *committer) commit(g *group) error {
	const offsetFromEnd = 8 + 4 + 2 // The leader epoch and the null metadata follow it.
	g.committed++
	binary.BigEndian.PutUint64(g.request[len(g.request)-offsetFromEnd:], uint64(g.committed))
	r, err := k.conn.exchange(g.request)
	if err != nil {
		return err
	}
	r.Span(4 + 4) // the throttle time, and one topic
	r.UnsafeString()
	r.Span(4 + 4) // one partition, and its number
	return errors.Join(kerr.ErrorForCode(r.Int16()), r.Complete())
}

// verify checks that each group has its last acknowledged offset.
func (k *committer) verify(t *topic) error {
	for _, g := range k.groups {
		request := kmsg.OffsetFetchRequest{Version: bare.OffsetFetchVersion, Group: g.name, Topics: []kmsg.OffsetFetchRequestTopic{{Topic: t.name, Partitions: []int32{0}}}}
		r, err := k.conn.exchange(formatter.AppendRequest(nil, &request, 0))
		if err != nil {
			return err
		}
		response := kmsg.OffsetFetchResponse{Version: request.Version}
		if err := errors.Join(response.ReadFrom(r.Src), kerr.ErrorForCode(response.ErrorCode)); err != nil {
			return fmt.Errorf("fetch the offset of group %s: %w", g.name, err)
		}
		if got := response.Topics; len(got) != 1 || len(got[0].Partitions) != 1 || got[0].Partitions[0].Offset != g.committed {
			return fmt.Errorf("group %s has the offsets %+v, but %d was acknowledged", g.name, got, g.committed)
		}
	}
	return nil
}
