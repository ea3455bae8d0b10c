package httpapi

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/auth"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/brokertest"
	"galgo/internal/broker/groups"
	"galgo/internal/config"
	"galgo/internal/message/batch"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/issuer"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr/membership"
)

const testBudget = 8 << 20

var stream, topic = galgo.NamedID("s"), galgo.NamedID("t")

// rig is a server with a few routes over a node without a disk, and a client of it. They are connected by pipes, which
// work in virtual time.
type rig struct {
	*testing.T
	*Server
	node  *brokertest.Node
	pipes *pipes
	token string
	end   func()
	full  *atomic.Uint64 // the partitions up to this group lack disk space
	room  *atomic.Uint64 // for the files of responses
}

// inRig runs a test in virtual time. The topic has three partitions.
func inRig(t *testing.T, test func(*rig), changes ...func(*config.Config)) {
	synctest.Test(t, func(t *testing.T) {
		node := brokertest.NewNode(t)
		node.AsRoot(t, schema.OperationCreateStream, schema.CreateStreamRequest{Name: "s"})
		node.AsRoot(t, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: stream, Name: "t", Partitions: 3})
		test(newRig(t, node, changes...))
	})
}

// newRig starts a server. Two over one node are as two nodes of a cluster: they share the replicated state and nothing else.
func newRig(t *testing.T, node *brokertest.Node, changes ...func(*config.Config)) *rig {
	c := config.Default()
	for _, change := range changes {
		change(&c)
	}
	hasher, err := auth.NewHasher(auth.HasherOptions{Params: auth.CheapParams()})
	if err != nil {
		t.Fatal(err)
	}
	log := slog.New(slog.DiscardHandler)
	full, room := new(atomic.Uint64), new(atomic.Uint64)
	fullDisks := func(group uint64) (nodes membership.NodeSet) {
		if group <= full.Load() {
			nodes = membership.SetOf(0)
		}
		return nodes
	}
	b := broker.New(broker.Options{
		Disk: memdisk.New(memdisk.Options{}), DiskHeadroom: room.Load,
		FullDisks: fullDisks, Hasher: hasher, Logger: log, Connections: c.Limits.Connections, ByteBudget: testBudget, ResponseMax: testBudget,
	}, node)
	r := &rig{T: t, Server: New(b, &c, issuer.NewSet(&c.HTTP.JWT, log), log), node: node, full: full, room: room, pipes: &pipes{incoming: make(chan net.Conn), closed: make(chan struct{})}}
	r.Handle(testRoutes...)
	ctx, cancel := context.WithCancel(t.Context())
	var serving sync.WaitGroup
	serving.Go(func() {
		if err := r.Serve(ctx, r.pipes, nil); err != nil {
			t.Error(err)
		}
	})
	r.end = func() { cancel(); serving.Wait() }
	t.Cleanup(func() {
		r.end()
		if _, ok := b.NewRequestConn(0, "").Acquire(ctx, testBudget); !ok || r.Open() != 0 {
			t.Errorf("after the stop: %d connections, whole budget free: %v", r.Open(), ok)
		}
	})
	return r.signIn("iggy", "iggy")
}

var testRoutes = []Route{
	{Pattern: "POST /login/{name}/{password}", Open: true, Serve: func(r *Request) error {
		by := authn.Credentials{Password: &authn.Password{Name: r.PathValue("name"), Password: r.PathValue("password")}}
		if by.Password.Name == "token" {
			by = authn.Credentials{Token: &by.Password.Password}
		}
		l, err := r.SignIn(by, Client{r.FormValue("version"), r.FormValue("context")})
		return tell(r, l.Token, err)
	}},
	{Pattern: "POST /renew/{jwt}", Open: true, Serve: func(r *Request) error {
		l, err := r.Renew(r.PathValue("jwt"))
		return tell(r, l.Token, err)
	}},
	{Pattern: "POST /logout", Serve: func(r *Request) error { return tell(r, nil, r.SignOut()) }},
	{Pattern: "GET /me", Serve: func(r *Request) error { return tell(r, r.Who.Actor.User, nil) }},
	{Pattern: "POST /json", Open: true, Serve: func(r *Request) error { return tell(r, nil, r.Decode(new(struct{ N uint8 }))) }},
	{Pattern: "POST /send/{stream}/{topic}", Serve: sendWords},
	{Pattern: "POST /grow", Serve: func(r *Request) error {
		_, err := r.Change(schema.OperationCreatePartitions, schema.PartitionsRequest{Stream: stream, Topic: topic, Count: 1})
		return tell(r, nil, err)
	}},
	{Pattern: "POST /purge", Serve: func(r *Request) error {
		_, err := r.Change(schema.OperationPurgeStream, schema.StreamRequest{Stream: stream})
		return tell(r, nil, err)
	}},
	{Pattern: "GET /next", Serve: func(r *Request) error {
		consumer := galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}
		m, err := r.Poll(groups.Poll{Consumer: consumer, Stream: stream, Topic: topic, Strategy: galgo.FromNext(), Count: 1, Bytes: 1 << 20, Commit: true})
		if err != nil {
			return err
		}
		return tell(r, m.Messages.Last, nil)
	}},
}

func sendWords(r *Request) error {
	stored, err := storeWords(r)
	return tell(r, stored, err)
}

// storeWords sends each word of the body as a balanced part.
func storeWords(r *Request) ([]Stored, error) {
	text, err := r.ReadBody()
	if err != nil {
		return nil, err
	}
	return r.Send(galgo.NamedID(r.PathValue("stream")), galgo.NamedID(r.PathValue("topic")), func(broker.Partitioner) (parts []Part) {
		for word := range strings.FieldsSeq(string(text)) {
			parts = append(parts, Part{Partitioning: galgo.Balanced(), Build: func() (batch.Batch, error) { return batch.Append(nil, []galgo.Message{{Payload: []byte(word)}}) }})
		}
		return parts
	})
}

func tell(r *Request, v any, err error) error {
	if err != nil {
		return err
	}
	return r.JSON(http.StatusOK, v)
}

func (r *rig) with(token string) *rig {
	other := *r
	other.token = token
	return &other
}

func (r *rig) signIn(name, password string) *rig {
	r.Helper()
	return r.with(r.want(200, "POST /login/"+name+"/"+password, ""))
}

// do sends a request on a connection of its own. The body of the response comes without quotes around it.
func (r *rig) do(ctx context.Context, line, body string, headers ...string) (*http.Response, string, error) {
	method, path, _ := strings.Cut(line, " ")
	request, _ := http.NewRequestWithContext(ctx, method, "http://localhost"+path, strings.NewReader(body))
	request.Header.Set("Authorization", "Bearer "+r.token)
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		request.Header.Set(name, value)
	}
	request.Host = request.Header.Get("Host")
	transport := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return r.pipes.dial(), nil }}
	defer transport.CloseIdleConnections()
	response, err := transport.RoundTrip(request)
	if err != nil {
		return nil, "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return response, strings.Trim(string(text), "\"\n"), err
}

func (r *rig) want(status int, line, body string, headers ...string) string {
	r.Helper()
	response, text, err := r.do(r.Context(), line, body, headers...)
	if err != nil {
		r.Fatalf("%s: %v", line, err)
	}
	if response.StatusCode != status {
		r.Fatalf("%s %q: got %d %s, want %d", line, headers, response.StatusCode, text, status)
	}
	synctest.Wait()
	return text
}

func (r *rig) wantStored(want uint64) {
	r.Helper()
	var got uint64
	for p := range r.node.View().AllPartitions() {
		f, _ := r.node.Stats(p.Group)
		got += f.Messages
	}
	if got != want {
		r.Fatalf("%d messages are stored, want %d", got, want)
	}
}

type pipes struct {
	incoming chan net.Conn
	closed   chan struct{}
	once     sync.Once
}

func (p *pipes) dial() net.Conn {
	client, server := net.Pipe()
	p.incoming <- server
	return client
}

func (p *pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.incoming:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *pipes) Close() error {
	p.once.Do(func() { close(p.closed) })
	return nil
}

func (p *pipes) Addr() net.Addr { return &net.TCPAddr{} }
