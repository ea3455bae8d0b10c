// Package groups implements consumers and consumer groups: polls, stored offsets, fencing, the handover of partitions,
// lag and seek, and the coordinator.
//
// There are two kinds of group. In a native group, sessions join through the metadata log, which assigns the partitions;
// a member fences the previous owner of a partition before its first poll. In a coordinated group, a protocol such as
// Kafka's decides the membership, and a [Coordinator] on the metadata primary stores its state and commits.
//
// Offsets have two stores. At first they are stored in the replicated log of their partition. The first commit of a
// coordinated group moves the offsets of the native group of the same name to the metadata, where they stay. Only this
// package decides which store a read or write goes to; its callers see one offset for each consumer and partition.
//
// The package takes time, waiting and concurrency only from a clock.Clock, so the simulator can run it.
package groups

import (
	"context"
	"log/slog"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/audit"
	"galgo/internal/broker/await"
	"galgo/internal/broker/fetch"
	"galgo/internal/broker/limits"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
)

// Config holds what the consumers of a node share.
type Config struct {
	Backend backend.Backend
	Home    metadata.Home // of this node
	Clock   clock.Clock
	Fetch   *fetch.Service
	Limits  *limits.Registry
	Audit   *audit.Log
	Warn    func(message string, attrs ...slog.Attr)
	// Delivered counts the messages that a poll returns.
	Delivered func(messages, bytes int)
	// Timeout limits each call to the backend that the node makes on its own, without a client request.
	Timeout time.Duration
	// Isolated reports whether this node has no contact with a quorum.
	Isolated func() bool
	// Polls limits Consumer.Fetch.
	Polls PollLimits
}

// Service holds the state that the consumers of a node share. It is safe for concurrent use.
type Service struct {
	cfg     Config
	offsets *offsetStore
	waiting *waitingPolls
	claims  *claims
	early   *earlyCommits
	losses  *reportedLosses
	recent  *recentLosses
}

func New(cfg Config) *Service {
	cfg.Polls = cfg.Polls.withDefaults()
	offsets := &offsetStore{
		backend: cfg.Backend, queues: map[queueKey][]metadataWrite{}, running: runningCommits{clock: cfg.Clock, byOffset: map[polledOffset][]*autoCommit{}},
	}
	return &Service{cfg, offsets, newWaitingPolls(cfg.Polls, cfg.Limits), newClaims(cfg.Backend), new(earlyCommits), new(reportedLosses), new(recentLosses)}
}

// Consumer serves the polls and offsets of one connection. Unless a method says otherwise, only the goroutine that
// serves the requests of the connection may call it.
type Consumer struct {
	cfg     *Config
	offsets *offsetStore
	waiting *waitingPolls
	claims  *claims
	early   *earlyCommits
	losses  *reportedLosses
	recent  *recentLosses
	waiter  *await.Waiter
	fetcher *fetch.Fetcher
	address string // for the audit log
	seeks   seekDetector
}

// NewConsumer returns the consumer for a connection from the given address.
func (s *Service) NewConsumer(w *await.Waiter, f *fetch.Fetcher, address string) Consumer {
	return Consumer{cfg: &s.cfg, offsets: s.offsets, waiting: s.waiting, claims: s.claims, early: s.early, losses: s.losses, recent: s.recent, waiter: w, fetcher: f, address: address}
}

// newInternalConsumer returns a consumer for work of the node itself.
func (s *Service) newInternalConsumer() *Consumer {
	w := s.cfg.newWaiter()
	w.Begin()
	return new(s.NewConsumer(w, new(s.cfg.Fetch.NewFetcher(w)), ""))
}

func (c *Config) newWaiter() *await.Waiter {
	return new(await.NewWaiter(c.Clock, c.Timeout, c.Isolated, nil))
}

// Caller identifies the sender of a poll or of an offset write.
type Caller struct {
	Actor schema.Actor
	// Client and Epoch identify the session that is served: the session of the connection, or another session of the
	// same user that the connection is attached to.
	Client galgo.ClientID
	Epoch  uint64
	Fences *Fences // of that session
	// Member is the client id in consumer groups. It is Client, unless the request names another.
	Member galgo.ClientID
	Number uint64 // of the request
	Login  Login
	// Producer, unless it is zero, is the id under which the partition deduplicates the caller's offset writes.
	Producer galgo.ClientID
}

// Login is the connection's own session, which can end while a request waits.
type Login interface {
	// IsBound reports whether the session belongs to a connection. It is false for a sessionless client.
	IsBound() bool
	// Revalidate returns false, and ends the session, if its user or access token is no longer valid.
	Revalidate() bool
}

// isSuperseded reports whether the client has logged in again, possibly at another node. Its memberships then belong to
// the new session, and this request is a late one.
func (who *Caller) isSuperseded(view *metadata.View) bool {
	return who.Member == who.Client && !view.IsLatest(who.Client, who.Epoch)
}

// writeHeader numbers the write under the served session, so its writes keep their order across connections.
func (who *Caller) writeHeader(group uint64) partition.WriteHeader {
	return partition.WriteHeader{Group: group, Client: who.Client, Request: who.Number, Member: who.Member, User: who.Actor.User, Born: who.Actor.Born}
}

// Assignment is the part of a native group that one member owns.
type Assignment struct {
	Group      ID
	Partitions []uint32 // that the member may poll now, in no particular order
}

// ID identifies a native group.
type ID struct{ Stream, Topic, Group uint32 }

func idOf(g *metadata.ConsumerGroup) ID { return ID{g.Stream, g.Topic, g.ID} }

// Assignment returns the partitions of a member, or CodeConsumerGroupMemberNotFound if the caller is not a member.
func (c *Consumer) Assignment(who Caller, stream, topic, group galgo.Identifier) (Assignment, galgo.Code) {
	view := c.fetcher.View()
	t, code := fetch.FindServedTopic(view, stream, topic)
	if code != galgo.CodeOK {
		return Assignment{}, c.notFound(code)
	}
	if !view.Allows(who.Actor, metadata.RulePoll, t.Stream, t.ID) {
		return Assignment{}, galgo.CodeUnauthorized
	}
	_, g, code := offsetKey(view, t, galgo.Consumer{Kind: galgo.ConsumerGroup, ID: group})
	if code != galgo.CodeOK {
		return Assignment{}, c.notFound(code)
	}
	m, ok := g.Member(who.Client)
	if !ok {
		return Assignment{}, c.notFound(galgo.CodeConsumerGroupMemberNotFound)
	}
	return Assignment{idOf(g), g.Assignment(m).Partitions}, galgo.CodeOK
}

// notFound makes a failed lookup retriable if the metadata of this node may be out of date.
func (c *Consumer) notFound(code galgo.Code) galgo.Code {
	if !c.cfg.Backend.Current() {
		return galgo.CodeTransientNotAccepted
	}
	return code
}

// isStarting reports whether a partition is so new that this node has no replica of it yet. Readers see it as empty.
func (c *Consumer) isStarting(p *metadata.Partition) bool {
	_, exists := c.cfg.Backend.Stats(p.Group)
	return !exists && c.cfg.Backend.Current()
}

// awaitOffset waits for a read or write of an offset. After a timeout the code is CodeTransientNotCommitted.
func (c *Consumer) awaitOffset(ctx context.Context, start func(done func(partition.OffsetReply))) partition.OffsetReply {
	reply, ok := await.Call(ctx, c.waiter, start, nil)
	if !ok {
		reply.Code = galgo.CodeTransientNotCommitted
	}
	return reply
}

func (c *Consumer) write(ctx context.Context, request partition.WriteHeader, body partition.WriteBody) galgo.Code {
	return c.awaitOffset(ctx, func(done func(partition.OffsetReply)) { c.offsets.write(request, body, done) }).Code
}

func (c *Consumer) readOffset(ctx context.Context, p *metadata.Partition, kind galgo.ConsumerKind, key uint32) partition.OffsetReply {
	return c.awaitOffset(ctx, func(done func(partition.OffsetReply)) { c.offsets.read(p.Group, kind, key, done) })
}
