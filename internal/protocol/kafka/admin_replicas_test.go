package kafka

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
)

func TestOlderTopicsTolerateOnlyDefiniteRefusals(t *testing.T) {
	all := reassignments{request: new(request)}
	for _, err := range []error{
		galgo.Errorf(galgo.CodeTransientNotCommitted, "timeout"), galgo.Errorf(galgo.CodeTransientNotAccepted, "no quorum"),
		galgo.Errorf(galgo.CodePartitionNotFound, "deleted"), context.Canceled,
	} {
		results := []*kmsg.AlterPartitionAssignmentsResponseTopicPartition{{ErrorCode: all.moveError(err).code}}
		if all.tolerate(reassignedTopic{tolerated: results}); results[0].ErrorCode == 0 {
			t.Errorf("%v is reported as a success", err)
		}
	}
	for _, d := range []apiError{mixedFactors, otherFactor, fixedOrder, mayNotMove} {
		if !isTolerable(d.code) {
			t.Errorf("an older topic gets the refusal %q", *d.text)
		}
	}
}
