package topics

import (
	"testing"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Only a release from before the topic of offsets could create one with its name.
func TestAStoredTopicHidesTheOffsetsTopic(t *testing.T) {
	m, op, client := metadata.New(), uint64(0), galgo.ClientID{1}
	apply := func(in metadata.Input) {
		op++
		in.Op, in.Timestamp = op, op
		m.Apply(in)
	}
	request := func(operation schema.Operation, b schema.Body) {
		operation, body, err := metadata.Admit(m.View(), operation, b.Append(nil))
		if err != nil {
			t.Fatal(err)
		}
		apply(metadata.Input{Operation: operation, Client: client, Session: 2, Request: op, Body: body})
	}
	bootstrap, _ := metadata.Bootstrap{Username: "root", PasswordHash: "x", Settings: metadata.Settings{ClientsMax: 64}}.Encode()
	apply(metadata.Input{Operation: schema.OperationBootstrap, Body: bootstrap})
	apply(metadata.Input{Operation: schema.OperationRegister, Client: client, Body: metadata.Credential{Kind: metadata.CredentialPassword, Op: 1}.Append(nil)})
	request(schema.OperationCreateStream, schema.CreateStreamRequest{Name: topicname.DefaultStream})
	if !IsOffsetsTopic(m.View(), metadata.OffsetsTopic) {
		t.Error("the name does not mean the groups' offsets")
	}
	request(schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: galgo.NamedID(topicname.DefaultStream), Name: metadata.OffsetsTopic, Partitions: 1})
	if IsOffsetsTopic(m.View(), metadata.OffsetsTopic) {
		t.Error("the name does not mean the stored topic")
	}
}
