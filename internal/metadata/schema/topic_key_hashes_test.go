package schema

import (
	"testing"

	"galgo"
)

// The check value of CRC-32 is that of the digits 1 to 9. librdkafka takes it as unsigned.
func TestLibrdkafkasHashIsCRC32(t *testing.T) {
	const count = 1<<31 - 1
	if got := galgo.KeyHashLibrdkafka.Partition([]byte("123456789"), count); got != 0xcbf43926%count {
		t.Errorf("got partition %d", got)
	}
}

func TestSettledHashesSurviveTheirEncoding(t *testing.T) {
	for _, want := range []KeyHashes{AllKeyHashes, OnlyKeyHash(galgo.KeyHashLibrdkafka), OnlyKeyHash(galgo.KeyHashIggy)} {
		o := DefaultTopicOptions().WithSettledHashes(want)
		decoded, _, err := DecodeTopicOptionsState(o.AppendState(nil))
		if got, settled := decoded.SettledHashes(); err != nil || decoded != o || !settled || got != want || !got.Has(o.KeyHash) {
			t.Errorf("got %b with the hash %v, want %b: %v", got, decoded.KeyHash, want, err)
		}
	}
}

func TestTheValueOfAConfigIsNoNote(t *testing.T) {
	for _, configs := range []map[string]string{nil, {"cleanup.policy": "delete"}, {"message.format.version": noteHiddenKeys + "=" + hiddenInCopies}} {
		for _, h := range []Hiding{NoHiding, HiddenBySDK, HiddenInCopies} {
			got := TopicOptions{Configs: NewTopicConfigs(configs)}.WithHiding(h).Configs
			if got.Hiding() != h {
				t.Errorf("%q has the hiding %d, want %d", got, got.Hiding(), h)
			}
		}
	}
}
