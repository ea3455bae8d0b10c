//go:build unix

package cli

import (
	"testing"
)

func TestAJobCanBeSeenCancelledAndRun(t *testing.T) {
	s := newQueueShell(t)
	s.expect(0, "queue create T mail")
	s.expect(0, "produce T later never --delay 2d")
	s.expect(0, "produce T now")
	s.expect(0, "queue cancel T mail 0:1", "Cancelled 1 message")
	s.expect(0, "queue jobs T mail", "0:0 delayed until", "value later 0:2 ready value now")
	s.expect(0, "queue jobs T mail --state Leased", "There are no leased messages")
	s.expect(0, "queue jobs T mail 0:1 -o json", `"state":"finished"`)
	s.expect(ExitNotFound, "queue jobs T mail 0:3", "ends at 3")
	s.expect(ExitError, "queue jobs T mail --state done", "want ready, waiting")
	s.expect(ExitNotFound, "queue discard T mail 0:0", "galgo queue run and cancel")
	s.expect(ExitNotFound, "queue run T mail 0:0 0:1 0:2", "Ended the delay of 1 message", "no delayed message at 0:1, 0:2")

	s.expect(0, "queue pause T mail")
	s.expect(0, "work T --queue mail --idle 50ms -- cat")
	s.expect(0, "queue list", "mail 2 0 0 0", "is paused")
	s.expect(0, "queue resume T mail")
	s.expect(0, "work T --queue mail --drain -- cat", "2 attempts succeeded")
}

func TestOrderByKey(t *testing.T) {
	s := newQueueShell(t)
	s.expect(ExitError, "queue create T mail --dead-letter-stops-key", "needs order by key")
	s.expect(0, "queue create T mail --ordered --dead-letter-stops-key", "Ordered Dead Letter Stops Key")
	s.expect(ExitError, "queue update T mail --ordered=false", "cannot change")
	s.expect(0, "topic create shop.dead")
	s.expect(ExitError, "queue update T mail --dead-letter-topic shop.dead", "both dead_letter_stops_key and")
	s.expect(0, "produce T 65 0 0 --key ada")
	s.expect(0, "produce T 0 0 --key bob")
	s.expect(0, "work T --queue mail --concurrency 4 -n 3 -- sh -c exit $(cat)", "2 attempts succeeded, and 1 failed")
	s.expect(0, "queue jobs T mail", "0:0 rejected", "0:1 waiting for an earlier message of its key", "0:2 waiting")
	s.expect(0, "queue list", "Waiting shop.jobs mail 0 0 0 1")
	s.expect(ExitError, "topic update T --partitions 2", `break the order of queue "mail"`)
	s.expect(ExitError, "partition create shop jobs 1", `break the order of queue "mail"`)
	s.expect(ExitError, "partition delete shop jobs 1", "unfinished jobs", "stop the producers")
	s.expect(0, "topic update T --set cleanup.policy=compact", `is compacted, so queue "mail" skips`)
	s.expect(0, "queue retry T mail --all")
	s.expect(0, `work T --queue mail --concurrency 4 --drain -- sh -c echo "$JOB_OFFSET"`, "0 1 2")
	s.expect(0, "topic update T --partitions 2")
}

func TestDeadLettersAreRedriven(t *testing.T) {
	s := newQueueShell(t)
	s.expect(0, "topic create shop.dead")
	s.expect(0, "queue create T mail --dead-letter-topic shop.dead")
	s.expect(0, "produce T a b")
	s.expect(0, "work T --queue mail --drain -- sh -c exit 65")
	s.awaitList("Moved shop.jobs mail 0 0 0 0 0 2")
	s.expect(ExitError, "queue retry T mail --all", "left out 2 dead letters", "galgo queue redrive")
	s.expect(0, "queue redrive T mail", "Retrying 2 dead letters")

	s.expect(ExitError, "queue update T mail --dead-letter-age 1s", "both dead_letter_age and")
	s.expect(0, "queue update T mail --dead-letter-age 1d --dead-letter-topic=", "Dead-Letter Age")
}
