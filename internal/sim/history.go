package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// history records the metadata requests of clients and their responses. It must be linearizable:
// there must be an order of all operations, each between its call and its return, that a sequential
// model accepts.
//
// If an operation got no response, its outcome is taken from the metadata log. Leaving the outcome
// open would make the search grow exponentially with the number of such operations.
type history struct {
	ops  []porcupine.Operation
	open []*changeRecord // Requests whose clients were evicted before they got a response.
	// restored names the streams that restores have created, and users those users. The sequential model does not cover them.
	restored, users []string
}

type changeKind uint8

const (
	createStream changeKind = iota
	deleteStream
	purgeStream
	createTopic
	deleteTopic
	purgeTopic
	renameTopic
	createPartitions
	deletePartitions
	createGroup
	deleteGroup
	joinGroup
	deleteSegments
	createUser
	deleteUser
	createToken
	deleteToken
	unchecked // An operation that the sequential model does not cover.
)

var changeNames = [...]string{
	"create stream", "delete stream", "purge stream", "create topic", "delete topic", "purge topic", "rename topic",
	"create partitions", "delete partitions", "create group", "delete group", "join group", "delete segments",
	"create user", "delete user", "create token", "delete token", "unjudged",
}

func (k changeKind) String() string { return changeNames[k] }

// changeInput is the request of an operation. Streams are independent, so each has its own history.
// A user, or a token of root, is treated like a stream without topics.
type changeInput struct {
	kind                 changeKind
	stream, topic, other string // other: the new name, or a consumer group
	count                uint32
}

// changeOutput is the response of an operation: whether it succeeded.
type changeOutput struct {
	ok   bool
	code galgo.Code
}

// add adds an operation with its response.
func (h *history) add(client int, in changeInput, began int64, out changeOutput, ended int64) {
	if in.kind == unchecked {
		return
	}
	h.ops = append(h.ops, porcupine.Operation{ClientId: client, Input: in, Call: began, Output: out, Return: ended})
}

// note adds the executed changes of a request.
func (h *history) note(r *changeRecord, outcomes []outcome, ended int64) {
	for _, o := range outcomes {
		if o.input.kind == joinGroup && o.code == galgo.CodeConsumerGroupMemberNotFound {
			continue // The session was detached because its node has restarted, which the model does not cover.
		}
		if o.input.kind == renameTopic && o.code == galgo.CodeInvalidTopicName && r.client.w.schemas.hasHadSubjects(o.input.stream, o.input.topic, o.input.other) {
			continue // The model has no schemas.
		}
		if r.mayLackFence && o.code == galgo.CodeTransientNotAccepted {
			continue // The change has lacked its fence, and the model has no queues.
		}
		h.add(r.client.index, o.input, r.began, changeOutput{o.code == galgo.CodeOK, o.code}, ended)
	}
}

// noteImplicitGroups adds the consumer groups that a write of a coordinator has created or removed, if
// clients also create groups of that name. A group that a commit has created ends with its last offset.
func (h *history) noteImplicitGroups(name string, before, after *metadata.View, now int64) {
	if !isNative(name) {
		return
	}
	note := func(kind changeKind, with, without *metadata.View) {
		for _, g := range with.Subscriptions(name) {
			if _, ok := without.ConsumerGroupAt(g.Stream, g.Topic, g.ID); !ok {
				s, _ := with.Stream(galgo.NumericID(g.Stream))
				h.add(-1, changeInput{kind: kind, stream: s.Name, topic: with.TopicOfGroup(g).Name, other: name}, now, changeOutput{ok: true}, now)
			}
		}
	}
	note(createGroup, after, before)
	note(deleteGroup, before, after)
}

// close looks up in the metadata log the outcomes of operations that got no response.
func (h *history) close(m *model) {
	for _, o := range h.open {
		for i := range m.results {
			r := &m.results[i]
			if r.client == o.client.id && r.request == o.request && r.output.Verdict.Kind == metadata.VerdictNew && !r.output.Unplaced && isRequest(r.operation) {
				outcomes, err := o.outcomes(&r.output)
				if err != nil {
					m.w.fail("acknowledged", "%v: request %d: %v", o.client, o.request, err)
				}
				h.note(o, outcomes, r.time)
			}
		}
	}
	h.open = nil
}

// isRequest reports whether a logged operation comes from a client's request.
func isRequest(op schema.Operation) bool {
	return op.IsChange() || op >= schema.OperationCreateTopicWithAssignments && op <= schema.OperationTruncatePartition
}

// check reports the first stream whose history is not linearizable.
func (h *history) check() error {
	streams := map[string][]porcupine.Operation{}
	var names []string
	for _, op := range h.ops {
		name := op.Input.(changeInput).stream
		if slices.Contains(h.restored, name) || slices.Contains(h.users, name) {
			continue
		}
		if streams[name] == nil {
			names = append(names, name)
		}
		streams[name] = append(streams[name], op)
	}
	model := porcupine.Model{
		Init: func() any { return streamState("") },
		Step: func(state, input, output any) (bool, any) {
			next, ok := state.(streamState).apply(input.(changeInput))
			out := output.(changeOutput)
			return out.ok == ok, next
		},
	}
	slices.Sort(names)
	for _, name := range names {
		if ops := streams[name]; !porcupine.CheckOperations(model, ops) {
			return fmt.Errorf("the history of stream %s is not linearizable; no order goes beyond the line:\n%s", name, listing(model, ops))
		}
	}
	return nil
}

// listing shows the end of the longest order that the model accepts, and the operations that are left.
func listing(model porcupine.Model, ops []porcupine.Operation) string {
	const shown = 20
	_, info := porcupine.CheckOperationsVerbose(model, ops, 0)
	var order []int
	for _, partial := range info.PartialLinearizations()[0] {
		if len(partial) > len(order) || len(partial) == len(order) && slices.Compare(partial, order) < 0 {
			order = partial
		}
	}
	accepted := len(order)
	for i := range ops {
		if !slices.Contains(order[:accepted], i) {
			order = append(order, i)
		}
	}
	slices.SortStableFunc(order[accepted:], func(a, b int) int { return cmp.Compare(ops[a].Return, ops[b].Return) })
	var b strings.Builder
	for n := max(0, accepted-shown); n < min(len(order), accepted+shown); n++ {
		if n == accepted {
			b.WriteString("  ----\n")
		}
		op := ops[order[n]]
		in, out := op.Input.(changeInput), op.Output.(changeOutput)
		fmt.Fprintf(&b, "  client %d  %s to %s  %v %s %s %d: %v\n", op.ClientId, seconds(op.Call), seconds(op.Return), in.kind, in.topic, in.other, in.count, out.code)
	}
	return b.String()
}

// streamState encodes a stream as a string, so that states can be compared. "" means that the
// stream does not exist. Otherwise it is "|" and, for each topic in order, its name, partitions and
// consumer groups.
type streamState string

type topicState struct {
	name       string
	partitions uint32
	groups     []string
}

func (s streamState) topics() (topics []topicState) {
	for _, word := range strings.Split(string(s), "|")[1:] {
		if word == "" {
			continue
		}
		parts := strings.Split(word, " ")
		t := topicState{name: parts[0], groups: parts[2:]}
		fmt.Sscan(parts[1], &t.partitions)
		topics = append(topics, t)
	}
	return topics
}

func stateOf(topics []topicState) streamState {
	slices.SortFunc(topics, func(a, b topicState) int { return strings.Compare(a.name, b.name) })
	words := []string{"", ""}
	for _, t := range topics {
		slices.Sort(t.groups)
		words = append(words, strings.Join(append([]string{t.name, fmt.Sprint(t.partitions)}, t.groups...), " "))
	}
	return streamState(strings.Join(words, "|"))
}

// apply returns the state after an operation, and whether it is allowed.
func (s streamState) apply(in changeInput) (streamState, bool) {
	if in.kind == createStream || in.kind == createUser || in.kind == createToken {
		if s == "" {
			return stateOf(nil), true
		}
		return s, false
	}
	if s == "" {
		return s, false
	}
	switch in.kind {
	case deleteStream, deleteUser, deleteToken:
		return "", true
	case purgeStream:
		return s, true
	}
	topics := s.topics()
	at := func(name string) int {
		return slices.IndexFunc(topics, func(t topicState) bool { return t.name == name })
	}
	i := at(in.topic)
	if in.kind == createTopic {
		if i >= 0 {
			return s, false
		}
		return stateOf(append(topics, topicState{name: in.topic, partitions: in.count})), true
	}
	if i < 0 {
		return s, false
	}
	t := &topics[i]
	switch in.kind {
	case deleteTopic:
		return stateOf(slices.Delete(topics, i, i+1)), true
	case renameTopic:
		if j := at(in.other); j >= 0 && j != i {
			return s, false
		}
		t.name = in.other
	case createPartitions:
		t.partitions += in.count
	case deletePartitions:
		if in.count > t.partitions {
			return s, false
		}
		t.partitions -= in.count
	case createGroup:
		if slices.Contains(t.groups, in.other) {
			return s, false
		}
		t.groups = append(t.groups, in.other)
	case joinGroup:
		return s, slices.Contains(t.groups, in.other)
	case deleteSegments:
		return s, in.count <= t.partitions
	case deleteGroup:
		if !slices.Contains(t.groups, in.other) {
			return s, false
		}
		t.groups = slices.DeleteFunc(t.groups, func(g string) bool { return g == in.other })
	}
	return stateOf(topics), true
}
