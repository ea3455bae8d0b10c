//go:build linux

package test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/message/batch"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// login011 opens a session of protocol 0.11 at n0, and reads the list of nodes as the SDKs do.
func (g growing) login011(id byte, sdk string) *sharedConn {
	c := g.loginWith(id, wire.ClientVersion{Protocol: wire.VersionCurrent, SDKName: sdk, SDKVersion: "0.11.0"})
	c.ok(wire.CommandGetClusterMetadata, nil)
	return c
}

// wantRefusals repeats a request at the pace of a slow program, and counts how often it is told to connect again.
func (c *sharedConn) wantRefusals(want int, command wire.Command, body []byte) {
	c.t.Helper()
	got := 0
	for range 4 {
		time.Sleep(time.Second)
		if _, _, code := c.exchange(c.frame(command, 0, body)); code == galgo.CodeUnauthenticated {
			got++
		}
	}
	if got != want {
		c.t.Errorf("client %d is told %d times to connect again, want %d", c.id[0], got, want)
	}
}

func TestRustSDKReconnectsIfItKnowsNoOtherNode(t *testing.T) {
	withGrowing(t, 3, func(t *testing.T, g growing) {
		ctx := t.Context()
		createTopic(t, g.own, 1)
		g.must(g.own.CreateConsumerGroup(ctx, streamS, topicT, "g"))
		send, err := batch.Append(wire.AppendSendTarget(nil, streamS, topicT, galgo.ToPartition(0), 1), []galgo.Message{textMessage("m")})
		g.must(nil, err)
		join := schema.GroupRequest{Stream: streamS, Topic: topicT, Group: galgo.NamedID("g")}.Append(nil)

		producer, idle, otherSDK := g.login011(1, "rust-sdk"), g.login011(2, "rust-sdk"), g.login011(3, "other")
		producer.wantRefusals(0, wire.CommandSendMessages, send)
		renamed := g.login011(6, "rust-sdk")
		g.add(1)
		g.must(nil, g.own.UpdateUser(ctx, galgo.NumericID(0), client.UserUpdate{Name: "other"}))
		renamed.wantRefusals(0, wire.CommandPing, nil) // Its next login would fail.
		renamed.conn.Close()
		g.must(nil, g.own.UpdateUser(ctx, galgo.NumericID(0), client.UserUpdate{Name: "iggy"}))
		producer.ok(wire.CommandPing, nil) // The program's own call is refused instead.
		producer.wantRefusals(2, wire.CommandSendMessages, send)
		idle.wantRefusals(2, wire.CommandPing, nil)
		otherSDK.wantRefusals(0, wire.CommandSendMessages, send)

		later, member := g.login011(4, "rust-sdk"), g.login011(5, "rust-sdk")
		member.ok(wire.CommandJoinConsumerGroup, join)
		g.add(2)
		later.wantRefusals(0, wire.CommandPing, nil)
		member.wantRefusals(0, wire.CommandPing, nil)
		g.leave(1)
		g.place(1, "elsewhere")
		g.add(1)
		later.wantRefusals(2, wire.CommandPing, nil)
		member.wantRefusals(2, wire.CommandPing, nil)

		for _, c := range []*sharedConn{producer, idle, otherSDK, later} {
			c.conn.Close()
		}
		until(t, "the member is named", func() bool {
			check, _ := g.own.Admin().CheckStop(ctx, "n0")
			return strings.Contains(fmt.Sprint(check), member.conn.LocalAddr().String())
		})
	})
}
