//go:build linux

package test

import (
	"errors"
	"net"
	"strconv"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// ask sends a command that is not replicated, and returns the response.
func (c *rawClient) ask(command wire.Command, body schema.Body) ([]byte, error) {
	h := wire.RequestHeader{Client: c.id, Operation: wire.OperationNonReplicated, Command: command, Session: c.session, Request: c.request}
	return c.exchange(wire.OperationNonReplicated, h.AppendFrame(nil, body.Append(nil)))
}

func mustDialRaw(t *testing.T, address string) *rawClient {
	t.Helper()
	c, err := dialRaw(address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.conn.Close() })
	return c
}

// In a cluster, released clients commit offsets over a second connection. The commit counts for the
// consumer group member of their first connection, whichever node the second one goes to.
func TestMembersCommitOverSecondConnections(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 3)
	f.start()
	admin := f.dial(0)
	stream, topic := createTopic(t, admin, 1)
	if _, err := admin.CreateConsumerGroup(t.Context(), stream, topic, "g"); err != nil {
		t.Fatal(err)
	}
	group := galgo.Consumer{Kind: galgo.ConsumerGroup, ID: galgo.NamedID("g")}
	poll := wire.PollMessagesRequest{Consumer: group, Stream: stream, Topic: topic, Partition: codec.Partition(0), Strategy: galgo.FromNext(), Count: 1, AutoCommit: true}
	for at := range f {
		producer, own := mustDialRaw(t, f[(at+1)%3].address), mustDialRaw(t, f[at].address)
		join := schema.GroupRequest{Stream: stream, Topic: topic, Group: group.ID}
		if _, err := own.call(wire.OperationJoinConsumerGroup, own.request, join.Append(nil)); err != nil {
			t.Fatal(err)
		}
		own.request++
		body, err := own.ask(wire.CommandGetPollRouting, poll)
		if err != nil {
			t.Fatal(err)
		}
		routing, err := wire.DecodeRouting(body)
		if err != nil {
			t.Fatal(err)
		}
		named := net.JoinHostPort(routing.Node.Address, strconv.Itoa(int(routing.Node.TCP)))
		if named != f[at].address {
			t.Errorf("node %d at %s names %s", at, f[at].address, named)
		}
		for _, address := range []string{named, f[(at+2)%3].address} {
			offset, err := producer.send("s", "t", 0, "m")
			if err != nil {
				t.Fatal(err)
			}
			second := mustDialRaw(t, address)
			if _, err := second.ask(wire.CommandAttachSession, routing.Session); err != nil {
				t.Fatalf("node %d, attached at %s: %v", at, address, err)
			}
			var polled wire.PolledMessages
			until(t, "the message is polled", func() bool {
				body, err := second.ask(wire.CommandPollOnPrimary, poll)
				if errors.Is(err, &galgo.Error{Code: galgo.CodeTransientNotAccepted}) {
					return false
				}
				if err != nil {
					t.Fatal(err)
				}
				if polled, err = wire.DecodePolledMessages(body); err != nil {
					t.Fatal(err)
				}
				return len(polled.Messages) > 0
			})
			if got := polled.Messages[0].Offset; got != offset {
				t.Errorf("node %d, attached at %s: polled offset %d, want %d", at, address, got, offset)
			}
			wantStored(t, admin, group, stream, topic, offset)
		}
		own.conn.Close() // the next member has the partition then
	}
}

func wantStored(t *testing.T, c *client.Client, consumer galgo.Consumer, stream, topic galgo.Identifier, want uint64) {
	t.Helper()
	until(t, "the offset is stored", func() bool {
		o, found, err := c.Offset(t.Context(), consumer, stream, topic, 0)
		if err != nil {
			t.Fatal(err)
		}
		return found && o.Stored == want
	})
}
