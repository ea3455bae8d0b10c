package wire

import (
	"encoding/hex"
	"reflect"
	"testing"

	"galgo"
)

func fetchOfTopics() FetchTopicsRequest {
	return FetchTopicsRequest{
		Consumer: galgo.Consumer{Kind: galgo.ConsumerGroup, ID: galgo.NamedID("g")},
		Wait:     Wait{For: 1, TimeLeft: 1 + ReplyMargin, MinCount: 1, MaxBytes: 1000},
		Topics:   []FetchedTopic{{galgo.NamedID("s"), galgo.NumericID(2), []FetchPosition{{3, 4, 5}}}},
	}
}

func TestFetchOfTopicsGolden(t *testing.T) {
	const want = "02020167" + "0100000000000000" + "41420f0000000000" + "e8030000" + "01000000" + "020173" + "010402000000" + "01000000" + "03000000" + "0400000000000000" + "0500000000000000"
	body := fetchOfTopics().Append(nil)
	got, err := DecodeFetchTopicsRequest(body)
	if hex.EncodeToString(body) != want || err != nil || !reflect.DeepEqual(got, fetchOfTopics()) {
		t.Errorf("%x is read as %+v, %v", body, got, err)
	}
}

func TestBoundsOfAFetchOfTopics(t *testing.T) {
	for name, c := range map[string]struct {
		positions []int // of each topic
		ok        bool
	}{
		"no topic":              {nil, false},
		"a topic without any":   {[]int{1, 0}, false},
		"the most positions":    {[]int{FetchTargetsMax - 1, 1}, true},
		"too many in their sum": {[]int{FetchTargetsMax, 1}, false},
	} {
		r := fetchOfTopics()
		r.Topics = nil
		for _, n := range c.positions {
			r.Topics = append(r.Topics, FetchedTopic{galgo.NamedID("s"), galgo.NamedID("t"), make([]FetchPosition, n)})
		}
		_, err := DecodeFetchTopicsRequest(r.Append(nil))
		if c.ok != (err == nil) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
