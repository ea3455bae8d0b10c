package client

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/client/clienttest"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

func TestClientLeavesAServerThatRefusesReads(t *testing.T) {
	refusal, id := clienttest.Deny(galgo.CodeTransientNotAccepted), galgo.NumericID(1)
	whole := schema.TopicDetails{TopicInfo: schema.TopicInfo{Name: "t", MessagesCount: 7}}
	for name, tt := range map[string]struct {
		fault  func(threeServers)
		logins []string
		fails  bool
	}{
		"refused": {func(s threeServers) { s["a"].Script(wire.CommandGetTopic, refusal) }, []string{"a", "b"}, false},
		"only briefly": {func(s threeServers) {
			s["a"].Script(wire.CommandGetTopic, refusal, refusal, clienttest.OK(whole.Append(nil)))
		}, []string{"a"}, false},
		"at two": {func(s threeServers) {
			s["a"].Script(wire.CommandGetTopic, refusal)
			s["b"].Script(wire.CommandGetTopic, refusal)
		}, []string{"a", "b", "c"}, false},
		"the next refuses logins": {func(s threeServers) {
			s["a"].Script(wire.CommandGetTopic, refusal)
			s["b"].refuseLogins()
		}, []string{"a", "c"}, false},
		"the others refuse logins": {func(s threeServers) {
			s["a"].Script(wire.CommandGetTopic, refusal)
			s["b"].refuseLogins()
			s["c"].Script(wire.CommandLoginRegister, clienttest.Deny(galgo.CodeInvalidCredentials))
		}, []string{"a"}, true},
		"nowhere to go": {func(s threeServers) {
			s["a"].Script(wire.CommandGetTopic, refusal)
			s["b"].Refuse(errors.New("refused"))
			s["c"].stall(time.Hour)
		}, []string{"a"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			withThreeServers(t, func(t *testing.T, servers threeServers) {
				for _, s := range servers {
					s.Script(wire.CommandGetTopic, clienttest.OK(whole.Append(nil)))
				}
				c := servers.dial(t, WithAddresses("b", "c"))
				defer c.Close()
				tt.fault(servers)
				d, err := c.Topic(t.Context(), id, id)
				if tt.fails != isRetriable(err) || !tt.fails && d.MessagesCount != 7 || !slices.Equal(servers.loggedIn(c), tt.logins) {
					t.Errorf("got %d messages and %v after logins at %v", d.MessagesCount, err, servers.loggedIn(c))
				}
			})
		})
	}
}

func TestRefusalsOfSeveralCallsAddUp(t *testing.T) {
	refusal, served := clienttest.Deny(galgo.CodeTransientNotAccepted), clienttest.OK(nil)
	for name, tt := range map[string]struct {
		script []clienttest.Answer
		pause  time.Duration
		logins []string
	}{
		"short calls":                 {[]clienttest.Answer{refusal}, 0, []string{"a", "b"}},
		"short calls with pauses":     {[]clienttest.Answer{refusal}, 10 * time.Second, []string{"a", "b"}},
		"refusals that are far apart": {[]clienttest.Answer{refusal}, 2 * forgetAfter, []string{"a"}},
		"each call is served at last": {slices.Repeat([]clienttest.Answer{refusal, served}, 10), time.Second, []string{"a"}},
	} {
		t.Run(name, func(t *testing.T) {
			withThreeServers(t, func(t *testing.T, servers threeServers) {
				servers["a"].Script(wire.CommandGetStreams, tt.script...)
				servers["b"].Script(wire.CommandGetStreams, served)
				servers["a"].Script(wire.CommandGetUsers, served)
				c := servers.dial(t, WithAddresses("b", "c"))
				defer c.Close()
				for range 10 {
					ctx, cancel := context.WithTimeout(t.Context(), moveAfter/4)
					_, _ = c.Users(ctx) // Other reads succeed meanwhile.
					_, _ = c.Streams(ctx)
					cancel()
					time.Sleep(tt.pause)
				}
				if got := servers.loggedIn(c); !slices.Equal(got, tt.logins) {
					t.Errorf("logins at %v, want %v", got, tt.logins)
				}
			})
		})
	}
}

// Programs read a topic before they send, and a node that is catching up takes their sends.
func TestTopicAtANodeThatIsCatchingUp(t *testing.T) {
	withThreeServers(t, func(t *testing.T, servers threeServers) {
		partial, id := schema.TopicDetails{TopicInfo: schema.TopicInfo{Name: "t"}}, galgo.NumericID(1)
		partial.AddMark(schema.MarkCatchingUp)
		servers["a"].Script(wire.CommandGetTopic, clienttest.OK(partial.Append(nil)))
		c := servers.dial(t)
		defer c.Close()
		if d, err := c.Topic(t.Context(), id, id); err != nil || !d.CatchingUp || len(d.DefaultOptions) > 0 {
			t.Errorf("got %+v and %v", d, err)
		}
	})
}

func TestMoveWaitsForAPollWithAutoCommit(t *testing.T) {
	withThreeServers(t, func(t *testing.T, servers threeServers) {
		id, ready := galgo.NumericID(1), make(chan struct{})
		time.AfterFunc(moveAfter+drainTimeout*3/4, func() { close(ready) })
		servers["a"].Script(wire.CommandGetStreams, clienttest.Deny(galgo.CodeTransientNotAccepted))
		servers["b"].Script(wire.CommandGetStreams, clienttest.OK(nil))
		servers["a"].Script(wire.CommandPollMessages, clienttest.Deny(galgo.CodePartitionNotFound).After(ready))
		c := servers.dial(t, WithAddresses("b", "c"))
		defer c.Close()
		go func() {
			time.Sleep(moveAfter - time.Millisecond)
			_, err := c.Poll(t.Context(), PollRequest{
				Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: id}, Stream: id, Topic: id, Strategy: galgo.PollingStrategy{Kind: galgo.PollNext}, AutoCommit: true,
			})
			if !refused(err, galgo.CodePartitionNotFound) {
				t.Errorf("the poll has lost its response: %v", err)
			}
		}()
		if _, err := c.Streams(t.Context()); err != nil {
			t.Error(err)
		}
		synctest.Wait()
	})
}
