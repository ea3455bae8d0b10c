package recovery

import (
	"testing"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr"
)

func TestACopyWithUploadsNeedsANewSeries(t *testing.T) {
	m, client := metadata.New(), galgo.ClientID{1}
	bootstrap, _ := metadata.Bootstrap{Username: "root", PasswordHash: "x", Settings: metadata.Settings{ClientsMax: 2}}.Encode()
	for i, in := range []metadata.Input{
		{Operation: schema.OperationBootstrap, Body: bootstrap},
		{Operation: schema.OperationRegister, Client: client, Body: metadata.Credential{Kind: metadata.CredentialPassword, Op: 1}.Append(nil)},
		{Operation: schema.OperationCreateStream, Client: client, Session: 2, Request: 1, Body: schema.CreateStreamRequest{Name: "s"}.Append(nil)},
		{Operation: schema.OperationCreateTopic, Client: client, Session: 2, Request: 2, Body: schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Name: "t", Partitions: 1}.Append(nil)},
	} {
		in.Op = uint64(i + 1)
		if in.Request > 0 {
			in.Operation, in.Body, _ = metadata.Admit(m.View(), in.Operation, in.Body)
		}
		m.Apply(in)
	}
	for _, uploads := range []bool{false, true} {
		sent := *goldenSurvey
		sent.Metadata.Uploads = uploads
		got, err := decodeSurvey(sent.encode())
		if err != nil || usesTier(m.View(), map[vsr.GroupID]copies{1: onNodes(&got.Metadata)}) != uploads {
			t.Errorf("with uploads %v: %v", uploads, err)
		}
	}
}
