package client_test

import (
	"fmt"
	"testing"

	"galgo"
	"galgo/client"
)

// A consumer of a compacted topic folds its messages into a table.
func ExampleTombstone() {
	ada, _ := client.KeyedMessage([]byte("ada"), []byte("London"))
	bob, _ := client.KeyedMessage([]byte("bob"), nil)
	gone, _ := client.Tombstone([]byte("ada"))

	table := map[string]string{}
	for _, m := range []galgo.Message{ada, bob, gone} {
		if key := string(client.Key(m)); client.IsTombstone(m) {
			delete(table, key)
		} else {
			table[key] = string(m.Payload)
		}
	}
	fmt.Println(table)
	// Output: map[bob:]
}

func TestKeyIsFoundBeforeOtherHeaders(t *testing.T) {
	m, _ := client.KeyedMessage([]byte("ada"), nil)
	later, _ := client.EncodeHeaders(galgo.Header{Key: galgo.StringValue("z"), Value: galgo.BoolValue(true)})
	m.UserHeaders = append(m.UserHeaders, later...)
	if got := client.Key(m); string(got) != "ada" || client.Key(galgo.Message{UserHeaders: later}) != nil {
		t.Errorf("key %q", got)
	}
}

func TestEmptyKeyIsRefused(t *testing.T) {
	_, keyed := client.KeyedMessage(nil, nil)
	_, tombstone := client.Tombstone(nil)
	if keyed == nil || tombstone == nil {
		t.Error(keyed, tombstone)
	}
}
