package wire

import (
	"encoding/hex"
	"reflect"
	"testing"

	"galgo"
)

func TestLocateBytes(t *testing.T) {
	request := LocateRequest{
		Consumer: galgo.Consumer{Kind: galgo.ConsumerGroup, ID: galgo.NamedID("g")}, Stream: galgo.NamedID("s"), Topic: galgo.NamedID("t"),
		Targets: []LocateTarget{{3, galgo.FromOffset(4), 5}},
	}
	body, _ := hex.DecodeString("02020167" + "020173" + "020174" + "01000000" + "03000000" + "010400000000000000" + "0500000000000000")
	if got, err := DecodeLocateRequest(body); err != nil || !reflect.DeepEqual(got, request) || string(request.Append(nil)) != string(body) {
		t.Errorf("request: %+v, %v", got, err)
	}
	locations := []Location{{1, 2, 3, 4, NoCommit, 6, 7, 8}}
	body, _ = hex.DecodeString("01000000" + "0100000000000000" + "0200000000000000" + "0300000000000000" + "0400000000000000" + "ffffffffffffffff" + "0600000000000000" +
		"0700000000000000" + "0800000000000000")
	if got, err := DecodeLocations(body); err != nil || !reflect.DeepEqual(got, locations) || string(AppendLocations(nil, locations)) != string(body) {
		t.Errorf("response: %+v, %v", got, err)
	}
}

func TestLocateRefusesAPartitionThatIsNamedTwice(t *testing.T) {
	request := LocateRequest{Consumer: galgo.Consumer{Kind: galgo.ConsumerGroup, ID: galgo.NamedID("g")}, Stream: galgo.NamedID("s"), Topic: galgo.NamedID("t")}
	for i, id := range []uint32{3, 1, 3} {
		request.Targets = append(request.Targets, LocateTarget{Partition: id, Strategy: galgo.FromOffset(4)})
		if _, err := DecodeLocateRequest(request.Append(nil)); (err != nil) != (i == 2) {
			t.Errorf("%v: error %v", request.Targets, err)
		}
	}
}
