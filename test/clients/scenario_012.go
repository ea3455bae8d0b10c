//go:build linux

package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"galgo"
)

// scenario012 lists the steps for what only the clients of protocol 0.12 can do. They follow those of scenario, on the
// same cluster.
var scenario012 = []step{
	{"waiting poll", time.Minute, alone("wait", exactly(facts{"empty": 0, "waited": true, "numbers": numbers(0, 3), "early": true}))},
	{"dropped poll", time.Minute, alone("drop", exactly(facts{"dropped": true, "stored": nil, "numbers": []int{0}}))},
	{"consumer", time.Minute, alone("consume", exactly(facts{"numbers": numbers(0, 80), "early": true, "stored": []any{nil, 9}}))},
	{"checked positions", time.Minute, alone("positions", exactly(facts{
		"before": codes(galgo.CodeOK, galgo.CodeOK), "after": codes(galgo.CodeHistoryUnavailable, galgo.CodeHistoryUnavailable), "numbers": numbers(10, 21),
	}))},
	{"external group", time.Minute, alone("external", exactly(facts{"stored": 1_000_000, "consumer": nil, "deleted": true}))},
	{"update, reset", time.Minute, alone("update", exactly(facts{
		"set": []int{60_000_000, 2 << 30}, "reset": []any{nil, 2 << 30}, "status": "inactive", "resettable": true,
	}))},
	{"options", time.Minute, alone("options", exactly(facts{
		"resized": codes(galgo.CodePartitionResizeDisabled, galgo.CodePartitionResizeDisabled),
		"factors": codes(galgo.CodeOK, galgo.CodeInvalidReplicationFactor), "on all nodes": true,
		"key": uint32(galgo.CodeStreamEncryptionUnavailable), "stream with key": false,
	}))},
	{"changes", time.Minute, alone("changes", exactly(facts{"changes": []string{"created followed", "deleted followed"}}))},
	{"idempotent, kill", 3 * time.Minute, (*scene).storeOnce},
}

func codes(all ...galgo.Code) (numbers []uint32) {
	for _, code := range all {
		numbers = append(numbers, uint32(code))
	}
	return numbers
}

// storeOnce kills primaries while an idempotent producer writes. Whether a kill makes the producer repeat a batch is a
// matter of chance, so another batch is sent both before and after the kills, in different sessions.
func (s *scene) storeOnce(ctx context.Context) ([]remark, error) {
	if s.transport == "http" {
		return nil, fmt.Errorf("%w: an idempotent producer", errImpossible)
	}
	repeat := alone("repeat", exactly(facts{"offset": 0, "gap": uint32(galgo.CodeProducerSequenceOutOfOrder), "numbers": numbers(0, 10)}))
	if _, err := repeat(s, ctx); err != nil {
		return nil, err
	}
	remarks, err := s.killPrimaries(ctx, "write-once", "read-once", "once")
	if err != nil {
		return remarks, err
	}
	if at := slices.IndexFunc(remarks, func(k remark) bool { return k.count > 0 }); at >= 0 {
		return nil, fmt.Errorf("%d messages are there twice", remarks[at].count)
	}
	_, err = repeat(s, ctx)
	return remarks, err
}
