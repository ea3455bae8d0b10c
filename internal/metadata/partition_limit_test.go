package metadata

import (
	"slices"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
)

func TestPartitionLimitRefusesPartsOfABundle(t *testing.T) {
	r := coordinatedRig(t) // with two partitions
	topic := func(name string, partitions uint32) schema.Part {
		return schema.Part{Operation: schema.OperationCreateTopic, Body: createTopicBody(id(0), name, partitions)}
	}
	asked := schema.Bundle{topic("a", 2), topic("b", 2), topic("c", 1), topic("d", 1), {Operation: schema.OperationCreateStream, Body: createStreamBody("other")}}
	op, body, err := Admit(r.m.View(), schema.OperationBundle, asked.Append(nil))
	if err != nil {
		t.Fatal(err)
	}
	body, ok := r.m.View().AdmitPartitions(op, body, 5)
	s := r.sessions[clientID(1)]
	_, payload, _ := schema.SplitResult(r.apply(Input{Operation: op, Client: clientID(1), Session: s.epoch, Request: s.next, Body: body}).Body)
	answers, _ := schema.DecodeBundle(payload)
	var codes []galgo.Code
	for _, a := range answers {
		codes = append(codes, a.Code)
	}
	const refused = galgo.CodeTooManyPartitions
	if !ok || !slices.Equal(codes, []galgo.Code{0, refused, 0, refused, 0}) || r.m.View().Counts().Partitions != 5 {
		t.Errorf("admitted: %v; codes %v; %d partitions", ok, codes, r.m.View().Counts().Partitions)
	}
}
