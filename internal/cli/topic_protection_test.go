package cli

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

func TestAProtectedTopicIsKeptInEveryProtocol(t *testing.T) {
	r := newToolsRig(t, 2)
	r.send(r.producer(), 0, "a b c")
	must(t, r.environ, "topic update s.t --set protected=true")
	kafka := kadm.NewClient(r.Kafka())
	replaced, err := kafka.AlterTopicConfigsState(t.Context(), []kadm.AlterConfig{{Name: "max.message.bytes", Value: new("100000")}}, "s.t")
	noError(t, errors.Join(err, replaced[0].Err))

	for _, line := range []string{
		"topic delete s.t", "topic purge s.t", "stream delete s", "stream purge s", "partition delete s.t 1", "segment delete s.t 0 1", "topic trim s.t --offset 2 --partition 0",
		"topic update s.t --retention 1s", "topic update s.t --set retention.bytes=1", "topic update s.t --set cleanup.policy=compact",
	} {
		wantExit(t, r.environ, line, ExitError, "protected=false")
	}
	for _, request := range []string{"DELETE" + toolsTopic, "POST" + toolsTopic + "/purge", "DELETE /v1/streams/s", "DELETE /streams/s/topics/t"} {
		r.Do(request, "").Want(409, "protected")
	}
	if _, err := kafka.DeleteTopic(t.Context(), "s.t"); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("DeleteTopics: %v", err)
	}
	trimmed, err := kafka.DeleteRecords(t.Context(), kadm.Offsets{"s.t": {0: {Topic: "s.t", At: 2}}})
	if noError(t, err); !errors.Is(trimmed["s.t"][0].Err, kerr.PolicyViolation) {
		t.Errorf("DeleteRecords: %+v", trimmed)
	}
	shortened, err := kafka.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "retention.ms", Value: new("1")}}, "s.t")
	if noError(t, err); !errors.Is(shortened[0].Err, kerr.PolicyViolation) {
		t.Errorf("retention.ms=1: %+v", shortened)
	}
	must(t, r.environ, "topic update s.t --set retention.ms=-1")
	r.wantValues("--from start", "a b c")
	wantOutput(t, r.environ, "topic get s.t", "protected true")

	r.Do("POST"+toolsTopic+"/options", `{"options":{"protected":"false"}}`).Want(204)
	must(t, r.environ, "topic delete s.t")
}

func TestAProtectedTopicKeepsItsUnreadMessagesAndItsQuotas(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "topic create native --keep-unread --set protected=true --set message_expiry=1d --set max_topic_size=10GiB")
	must(t, environ, "topic create declared --set protected=true --set retention.ms=1d --set retention.bytes=10GiB")
	for _, line := range []string{"topic update native --set keep.unread=false", "partition create native 1"} {
		wantExit(t, environ, line, ExitError, "protected=false")
	}
	for _, line := range []string{
		"partition create declared 1", "topic update declared --set max_topic_size=100GiB", "topic update native --set max.message.bytes=100000", "topic update native --set keep.unread=true",
	} {
		must(t, environ, line)
	}
}

func TestATopicIsProtectedFromItsCreation(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	for name, flags := range map[string]string{"plain": "", "declared": " --set retention.ms=1d"} {
		must(t, environ, "topic create "+name+" --set protected=true"+flags)
		wantExit(t, environ, "topic delete "+name, ExitError, "protected")
	}
	wantExit(t, environ, "topic update plain --set protected=maybe", ExitError, "true or false")
}

func TestSmallLimitsOfSizeAreToldApart(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	for _, line := range []string{"topic create small", "topic update small --set retention.bytes=500MB --set protected=true"} {
		must(t, environ, line)
	}
	for _, flag := range []string{"--set retention.bytes=1", "-m 500MB"} {
		wantExit(t, environ, "topic update small "+flag, ExitError, "protected=false")
	}
	must(t, environ, "topic update small -m 1GiB") // Iggy's clients have seen that size all along.
	wantOutput(t, environ, "topic get small", "max_topic_size 1 GiB")
}
