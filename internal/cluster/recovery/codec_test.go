package recovery

import (
	"bytes"
	"reflect"
	"testing"

	"galgo/internal/engine"
	"galgo/internal/message/codec/codectest"
	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

var (
	goldenHead    = planHead{1, 2, membership.SetOf(0, 65)}
	goldenMembers = membership.ListOf(vsr.Member{Node: 1, ID: 7})
	goldenSurvey  = &survey{goldenHead, engine.Inventory{Node: 3, Disk: [16]byte{4}, ClusterID: [16]byte{5}, Replaced: true, Metadata: shard.Copy{
		Copy: replica.Copy{
			MemberID: 6, Verdict: replica.Disputed, InDoubt: true, Epoch: 8, NextEpoch: 9, NextMembers: goldenMembers,
			View: 11, LogView: 10, Timestamp: 12, Commit: 13, End: 13, First: 13, Identities: []vsr.Identity{{14}},
		},
		NextOffset: 15, PurgeGeneration: 16, NextConsumerGroup: 17,
	}}}
	goldenPlan = &plan{goldenHead, []replica.ForcedEpoch{{Op: 3, Timestamp: 4, Parent: vsr.Identity{5}, View: 6, Epoch: 2, Members: goldenMembers}}, []byte{0xaa}}
)

func TestGoldenBytes(t *testing.T) {
	const head = "01000000 02000000 0100000000000000 0200000000000000"
	b := codectest.Unhex(t, head+`03 04000000000000000000000000000000 05000000000000000000000000000000 01 01000000
		0000000000000000 0600000000000000 01 01 00  08000000 00  09000000 01 01 0700000000000000  0b000000 0a000000
		0c00000000000000 0d00000000000000 0d00000000000000 0d00000000000000 0f00000000000000 1000000000000000 1100000000000000
		01000000 0e000000000000000000000000000000`)
	codectest.Diff(t, "survey", goldenSurvey.encode(), b)
	if got, err := decodeSurvey(b); err != nil || !reflect.DeepEqual(got, goldenSurvey) {
		t.Errorf("the survey decodes to %+v, %v", got, err)
	}

	b = codectest.Unhex(t, head+`01000000 0000000000000000 0300000000000000 0400000000000000 05000000000000000000000000000000
		06000000 02000000 01 01 0700000000000000 aa`)
	codectest.Diff(t, "plan", goldenPlan.encode(), b)
	if got, err := decodePlan(b); err != nil || !reflect.DeepEqual(got, goldenPlan) {
		t.Errorf("the plan decodes to %+v, %v", got, err)
	}

	var message bytes.Buffer
	codectest.Must(t, writeMessage(&message, kindPrepare, []byte{0xaa}))
	codectest.Diff(t, "message", message.Bytes(), codectest.Unhex(t, "04 01000000 aa d92416d85c57f521"))
	message.Bytes()[5]++
	if _, _, err := readMessage(&message); err == nil {
		t.Error("a changed message is accepted")
	}
}

func FuzzDecode(f *testing.F) {
	var message bytes.Buffer
	codectest.Must(f, writeMessage(&message, kindOK, goldenPlan.encode()))
	for _, seed := range [][]byte{goldenSurvey.encode(), goldenPlan.encode(), message.Bytes()} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if s, err := decodeSurvey(b); err == nil {
			codectest.Diff(t, "survey", s.encode(), b)
		}
		if p, err := decodePlan(b); err == nil {
			codectest.Diff(t, "plan", p.encode(), b)
		}
		if k, body, err := readMessage(bytes.NewReader(b)); err == nil {
			var again bytes.Buffer
			codectest.Must(t, writeMessage(&again, k, body))
			codectest.Diff(t, "message", again.Bytes(), b[:again.Len()])
		}
	})
}
