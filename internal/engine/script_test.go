package engine

import (
	"strings"
	"testing"

	"galgo"
	"galgo/internal/config"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// script is a short life of a node that does everything that touches the disk. A step is
// acknowledged as a whole.
var script = []step{
	{"bootstrap", func(w *world, c *scriptClient) bool { return w.bootstrap() }},
	{"login", func(w *world, c *scriptClient) bool {
		s, ok := w.login(galgo.ClientID{1})
		c.admin = s
		return ok
	}},
	{"create stream", func(w *world, c *scriptClient) bool {
		return c.call(w, schema.OperationCreateStream, schema.CreateStreamRequest{Name: "s"}.Append(nil))
	}},
	{"create topic", func(w *world, c *scriptClient) bool { return c.createTopic(w, "t", 2) }},
	{"send a", sending(0, "a0", "a1", "a2")},
	{"send b", sending(1, "b0")},
	{"store offset", func(w *world, c *scriptClient) bool {
		r, ok := w.storeOffset(w.group("s", "t", 0), 1, 2)
		return ok && r.Code == galgo.CodeOK
	}},
	{"send c", sending(0, "c0", "c1")},
	{"create group", creatingGroup},
	{"join", groupStep(schema.OperationJoinConsumerGroup)},
	{"store group offset", func(w *world, c *scriptClient) bool {
		r, ok := w.storeForGroup(w.group("s", "t", 0), c.admin.id, 0, 1)
		return ok && r.Code == galgo.CodeOK
	}},
	{"checkpoint", func(w *world, c *scriptClient) bool { return w.checkpoint() }},
	{"send after checkpoint", sending(0, "d0")},
	{"place behind a batch that is not written", sending(0, big("p", scriptBulk))},
	{"fill a segment", sending(1, big("e", 600<<10))},
	{"roll the segment", sending(1, big("f", 600<<10))},
	{"send into the new segment", sending(1, "g0", "g1")},
	{"delete segments", func(w *world, c *scriptClient) bool {
		body := schema.DeleteSegmentsRequest{Stream: galgo.NamedID("s"), Topic: galgo.NamedID("t"), PartitionID: 1, Segments: 9}.Append(nil)
		return c.call(w, schema.OperationDeleteSegments, body)
	}},
	{"checkpoint over segments", func(w *world, c *scriptClient) bool { return w.checkpoint() }},
	{"place right behind the checkpoint", sending(0, big("q", scriptBulk))},
	{"numbered send", func(w *world, c *scriptClient) bool {
		r, ok := w.send(w.group("s", "t", 0), galgo.ClientID{9}, 1, "n0")
		return ok && r.Code == galgo.CodeOK
	}},
	{"delete group", groupStep(schema.OperationDeleteConsumerGroup)},
	{"group of the same name", creatingGroup},
	{"join it", groupStep(schema.OperationJoinConsumerGroup)},
	{"store offset of the second", func(w *world, c *scriptClient) bool {
		r, ok := w.storeForGroup(w.group("s", "t", 0), c.admin.id, 1, 2)
		return ok && r.Code == galgo.CodeOK
	}},
	{"leave", groupStep(schema.OperationLeaveConsumerGroup)},
	{"purge", func(w *world, c *scriptClient) bool {
		body := schema.TopicRequest{Stream: galgo.NamedID("s"), Topic: galgo.NamedID("t")}.Append(nil)
		return c.call(w, schema.OperationPurgeTopic, body)
	}},
	{"send after purge", sending(0, "h0", "h1")},
	{"second stream", func(w *world, c *scriptClient) bool {
		return c.call(w, schema.OperationCreateStream, schema.CreateStreamRequest{Name: "s2"}.Append(nil))
	}},
	{"checkpoint after purge", func(w *world, c *scriptClient) bool { return w.checkpoint() }},
	{"delete topic", func(w *world, c *scriptClient) bool {
		body := schema.TopicRequest{Stream: galgo.NamedID("s"), Topic: galgo.NamedID("t")}.Append(nil)
		return c.call(w, schema.OperationDeleteTopic, body)
	}},
	{"create it again", func(w *world, c *scriptClient) bool { return c.createTopic(w, "t", 1) }},
	{"send to the new one", sending(0, "i0")},
	{"last checkpoint", func(w *world, c *scriptClient) bool { return w.checkpoint() }},
}

// scriptBulk is the size in bytes from which scriptConfig has batches placed: some sectors, so that they can tear.
const scriptBulk = 9 << 10

func scriptConfig() config.Config {
	c := worldConfig()
	c.Partition.WriteOnceFrom = scriptBulk
	return c
}

type step struct {
	name string
	run  func(*world, *scriptClient) bool // true: acknowledged
}

// scriptClient is the session in which a script runs its metadata operations.
type scriptClient struct{ admin *session }

func (c *scriptClient) call(w *world, op schema.Operation, body []byte) bool {
	r, ok := w.call(c.admin, op, body)
	if !ok || r.Outcome != metadata.OutcomeReply {
		return false
	}
	code, _, err := schema.SplitResult(r.Body)
	return err == nil && code == galgo.CodeOK
}

// createTopic makes a topic with the smallest segments that are allowed.
func (c *scriptClient) createTopic(w *world, name string, partitions uint32) bool {
	options, err := codec.NewOptions([]galgo.Header{{Key: galgo.StringValue(galgo.OptionSegmentSize), Value: galgo.Uint64Value(1 << 20)}})
	if err != nil {
		w.t.Fatal(err)
	}
	body := schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Partitions: partitions, Name: name, Options: options}.Append(nil)
	return c.call(w, schema.OperationCreateTopic, body)
}

func creatingGroup(w *world, c *scriptClient) bool {
	return c.call(w, schema.OperationCreateConsumerGroup, schema.CreateGroupRequest{Stream: galgo.NamedID("s"), Topic: galgo.NamedID("t"), Name: "g"}.Append(nil))
}

// groupStep is a step that runs an operation on the consumer group g.
func groupStep(op schema.Operation) func(*world, *scriptClient) bool {
	return func(w *world, c *scriptClient) bool {
		return c.call(w, op, schema.GroupRequest{Stream: galgo.NamedID("s"), Topic: galgo.NamedID("t"), Group: galgo.NamedID("g")}.Append(nil))
	}
}

func sending(partition uint32, payloads ...string) func(*world, *scriptClient) bool {
	return func(w *world, c *scriptClient) bool {
		r, ok := w.send(w.group("s", "t", partition), galgo.ClientID{}, 0, payloads...)
		return ok && r.Code == galgo.CodeOK
	}
}

func big(fill string, n int) string { return strings.Repeat(fill, n) }

// perform runs the script until a step is not acknowledged, and returns how many were.
func perform(w *world) (acknowledged int) {
	c := &scriptClient{}
	for i, s := range script {
		if !s.run(w, c) {
			return i
		}
	}
	return len(script)
}

// expected returns what a client sees after each number of steps, from a run without faults.
func expected(t *testing.T, d diskMaker) []string {
	t.Helper()
	w, err := open(t, d(), scriptConfig(), 1, 1_000_000)
	if err != nil {
		t.Fatal(err)
	}
	seen := make([]string, 0, len(script)+1)
	c := &scriptClient{}
	for i := 0; ; i++ {
		s, err := w.observe()
		if err != nil {
			t.Fatal(err)
		}
		seen = append(seen, s)
		if i == len(script) {
			return seen
		}
		if !script[i].run(w, c) {
			t.Fatalf("step %q is not acknowledged on a healthy disk (%v)", script[i].name, w.failed)
		}
	}
}
