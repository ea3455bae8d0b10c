package metadata

import (
	"testing"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
)

func createStreamBody(name string) []byte { return schema.CreateStreamRequest{Name: name}.Append(nil) }

func updateStreamBody(id galgo.Identifier, name string) []byte {
	return schema.UpdateStreamRequest{Stream: id, Name: name}.Append(nil)
}

// deleteStreamBody is also that of a purge.
func deleteStreamBody(id galgo.Identifier) []byte {
	return schema.StreamRequest{Stream: id}.Append(nil)
}

func createTopicBody(stream galgo.Identifier, name string, partitions uint32, options ...galgo.Header) []byte {
	return schema.CreateTopicRequest{Stream: stream, Partitions: partitions, Name: name, Options: block(options)}.Append(nil)
}

func updateTopicBody(stream, topic galgo.Identifier, name string, options ...galgo.Header) []byte {
	return schema.UpdateTopicRequest{Stream: stream, Topic: topic, Name: name, Options: block(options)}.Append(nil)
}

// deleteTopicBody is also that of a purge.
func deleteTopicBody(stream, topic galgo.Identifier) []byte {
	return schema.TopicRequest{Stream: stream, Topic: topic}.Append(nil)
}

// partitionsBody is that of a create and of a delete.
func partitionsBody(stream, topic galgo.Identifier, count uint32) []byte {
	return schema.PartitionsRequest{Stream: stream, Topic: topic, Count: count}.Append(nil)
}

func createGroupBody(stream, topic galgo.Identifier, name string) []byte {
	return schema.CreateGroupRequest{Stream: stream, Topic: topic, Name: name}.Append(nil)
}

func deleteGroupBody(stream, topic, group galgo.Identifier) []byte {
	return schema.GroupRequest{Stream: stream, Topic: topic, Group: group}.Append(nil)
}

// block encodes options without asking whether they make sense.
func block(options []galgo.Header) codec.Options {
	b, err := codec.NewOptions(options)
	if err != nil {
		panic(err)
	}
	return b
}

func option(key string, value galgo.Value) galgo.Header {
	return galgo.Header{Key: galgo.StringValue(key), Value: value}
}

// id and name are identifiers by number and by name.
func id(n uint32) galgo.Identifier   { return galgo.NumericID(n) }
func name(s string) galgo.Identifier { return galgo.NamedID(s) }

// change reaches into the state, for what no operation can bring about.
func (r *rig) change(f func(*state)) {
	f(&r.m.s)
	r.m.view = nil
}

// addUser puts a user into the state under an id that no operation would give.
func (r *rig) addUser(id uint32, p *galgo.Permissions) {
	r.change(func(s *state) {
		s.users.put(&User{ID: id, Name: "user" + string(rune('a'+id)), Born: r.op, PasswordHash: "x", PasswordOp: r.op, Active: true, Permissions: p})
	})
}

// addToken puts a token of a user into the state, as if an op had made it.
func (r *rig) addToken(user uint32, name string, hash TokenHash, op, expiresAt uint64) {
	r.change(func(s *state) {
		old, _ := cow.Get(s.users.records, user)
		u := *old
		u.Tokens++
		cow.Set(&s.users.records, user, &u)
		s.users.putToken(&Token{User: user, Name: name, Hash: hash, Op: op, ExpiresAt: expiresAt})
	})
}

func (r *rig) createStream(name string) {
	r.t.Helper()
	r.must(schema.OperationCreateStream, createStreamBody(name))
}

func (r *rig) createTopic(stream uint32, name string, partitions uint32, options ...galgo.Header) {
	r.t.Helper()
	r.must(schema.OperationCreateTopic, createTopicBody(id(stream), name, partitions, options...))
}

func (r *rig) createGroup(stream, topic uint32, name string) {
	r.t.Helper()
	r.must(schema.OperationCreateConsumerGroup, createGroupBody(id(stream), id(topic), name))
}

// topic returns a topic that is there.
func (r *rig) topic(stream, topic galgo.Identifier) *Topic {
	r.t.Helper()
	t, err := r.m.View().Topic(stream, topic)
	if err != nil {
		r.t.Fatal(err)
	}
	return t
}

func TestNewPartitionRecordIsThatOfTheWire(t *testing.T) {
	d := schema.TopicDetails{TopicInfo: schema.TopicInfo{Name: "t"}}
	head := len(d.Append(nil))
	d.Partitions = []schema.PartitionInfo{{ID: 3, CreatedAt: 77}}
	if got, want := appendNewPartition(nil, 3, 77), d.Append(nil)[head:]; string(got) != string(want) {
		t.Errorf("record %x, want %x", got, want)
	}
}
