package node

import (
	"log/slog"
	"slices"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/broker/auth"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/groups"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// slowStores stands for a slow link to the primary: something else happens while each store of an offset is on its way.
type slowStores struct {
	backend.Backend
	meanwhile func()
}

func (b slowStores) Write(r partition.WriteHeader, body partition.WriteBody, done func(partition.OffsetReply)) {
	if _, isStore := body.(partition.StoreOffset); isStore {
		b.meanwhile()
	}
	b.Backend.Write(r, body, done)
}

type idleLink struct{}

func (idleLink) Flush()                         {}
func (idleLink) Writing() bool                  { return false }
func (idleLink) Close()                         {}
func (idleLink) SessionEnded(schema.SessionEnd) {}

// A commit of offset 99 arrives after a purge and 150 new messages. The consumer must still get all of them.
func TestCommitFromBeforeAPurgeSkipsNothing(t *testing.T) {
	t.Parallel()
	stream, topic := galgo.NamedID("s"), galgo.NamedID("t")
	consumer := galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}
	for name, commit := range map[string]func(*testing.T, *broker.Conn, groups.Caller){
		"auto-commit": func(t *testing.T, c *broker.Conn, who groups.Caller) {
			m, code := c.Consumer().Poll(t.Context(), who, &groups.Poll{
				Consumer: consumer, Stream: stream, Topic: topic, Partition: codec.Partition(0), Strategy: galgo.FromNext(), Count: 100, Bytes: 1 << 20, Commit: true,
			})
			if code != galgo.CodeOK {
				t.Fatal(code)
			}
			m.Release()
		},
		"store": func(t *testing.T, c *broker.Conn, who groups.Caller) {
			target, code := c.Consumer().OffsetTarget(who, consumer, stream, topic, codec.Partition(0))
			if code != galgo.CodeOK {
				t.Fatal(code)
			}
			broker.Await(t.Context(), c, func(done func(partition.OffsetReply)) { c.Consumer().StoreOffset(&target, 99, done) }, nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			ctx := t.Context()
			must := func(_ any, err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			p := begin(t, runConfig(), empty())
			p.serves(t)
			root, err := client.Dial(ctx, p.node.Addr().String(), client.WithPassword("iggy", "iggy"))
			must(nil, err)
			defer root.Close()
			send := func(count int) {
				must(root.SendMessages(ctx, stream, topic, galgo.ToPartition(0), slices.Repeat([]galgo.Message{{Payload: []byte("m")}}, count)))
			}
			must(root.CreateStream(ctx, "s"))
			must(root.CreateTopic(ctx, stream, client.TopicSpec{Name: "t", Partitions: 1}))
			send(100)

			purges := 0
			c, session := signInAt(t, slowStores{p.node.backend, func() {
				must(nil, root.PurgeTopic(ctx, stream, topic))
				send(150)
				purges++
			}})
			commit(t, c, session.Caller(1))
			polled, err := root.Poll(ctx, client.PollRequest{Consumer: consumer, Stream: stream, Topic: topic, Strategy: galgo.FromNext(), Count: 1000})
			must(nil, err)
			got := len(slices.Collect(polled.Messages()))
			if purges != 1 || got != 150 {
				t.Errorf("after %d purges the consumer gets %d of the 150 new messages", purges, got)
			}
		})
	}
}

// signInAt signs root in at a broker of its own.
func signInAt(t *testing.T, backend backend.Backend) (*broker.Conn, *broker.Session) {
	t.Helper()
	hasher, err := auth.NewHasher(auth.HasherOptions{})
	if err != nil {
		t.Fatal(err)
	}
	b := broker.New(broker.Options{Hasher: hasher, Logger: slog.New(slog.DiscardHandler)}, backend)
	c := b.Connect(b.NewID(), broker.TransportTCP, nil, idleLink{})
	c.Begin()
	who, refusal := c.Auth().Authenticate(t.Context(), authn.Credentials{Password: &authn.Password{Name: "iggy", Password: "iggy"}})
	if refusal.Refused() {
		t.Fatalf("root is refused: %+v", refusal)
	}
	in, refusal := c.SignIn(t.Context(), galgo.ClientID{1}, &who, "test", "1")
	if refusal.Refused() {
		t.Fatalf("root gets no session: %+v", refusal)
	}
	return c, in.Session
}
