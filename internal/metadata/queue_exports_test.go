package metadata

import (
	"fmt"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
)

func exportTo(topic string) queues.Patch { return queues.Patch{DeadLetterTopic: &topic} }

// wantExport checks a part of the text "to" and the topic, or of the refusal.
func (r queueRig) wantExport(topic uint32, name, want string) {
	r.t.Helper()
	target, err := r.m.View().ExportTarget(r.queue(topic, name))
	got := fmt.Sprint(err)
	if target != nil {
		got = "to: " + target.Name
	}
	if !strings.Contains(got, want) {
		r.t.Errorf("queue %s: got %q, want %q", name, got, want)
	}
}

func TestTheNameOfAGroupLendsNoRightToExport(t *testing.T) {
	r := newQueueRig(t)
	polls := &galgo.Permissions{Global: pollsAll}
	r.configureGroup(galgo.CodeOK, r.admin, "g", queues.ConfigDeadLetterTopic+"=s.c\n")
	r.alterQueue(galgo.CodeOK, r.userWith("ann", polls), queues.Create, 0, "g", queues.Patch{})
	r.wantExport(0, "g", "no user has allowed")
	r.alterQueue(galgo.CodeOK, r.admin, queues.Update, 0, "g", exportTo("s.c"))
	r.wantExport(0, "g", "to: c")
	r.alterQueue(galgo.CodeOK, r.userWith("bob", polls, policy.ACLWrite.On(policy.ACLOnTopic, "s.c").ACL()), queues.Create, 1, "g", queues.Patch{})
	r.wantExport(1, "g", "to: c")
}

func TestDeadLettersDoNotFollowTheNameOfTheirTopic(t *testing.T) {
	r := newQueueRig(t)
	r.alterQueue(galgo.CodeOK, r.admin, queues.Create, 0, "q", exportTo("s.c"))
	r.must(schema.OperationDeleteTopic, schema.TopicRequest{Stream: id(0), Topic: id(2)}.Append(nil))
	r.createTopic(0, "c", 1)
	r.wantExport(0, "q", "has taken the name")
	r.alterQueue(galgo.CodeOK, r.admin, queues.Update, 0, "q", exportTo("s.c"))
	r.wantExport(0, "q", "to: c")
}

func TestOnlyAllowedExportsFormACycle(t *testing.T) {
	r := newQueueRig(t)
	ann := r.userWith("ann", &galgo.Permissions{Global: pollsAll},
		policy.ACLRead.On(policy.ACLOnGroup, "back").ACL(), policy.ACLAlterConfigs.On(policy.ACLOnGroup, "back").ACL())
	r.configureGroup(galgo.CodeOK, ann, "back", queues.ConfigDeadLetterTopic+"=s.a\n")
	r.alterQueue(galgo.CodeOK, ann, queues.Create, 1, "back", queues.Patch{})
	r.wantExport(1, "back", "must be allowed")
	r.alterQueue(galgo.CodeOK, r.admin, queues.Create, 0, "q", exportTo("s.b"))

	r.configureGroup(galgo.CodeOK, r.admin, "late", queues.ConfigDeadLetterTopic+"=s.a\n")
	r.alterQueue(galgo.CodeOK, r.admin, queues.Create, 1, "late", queues.Patch{})
	r.wantExport(0, "q", "to: b")
}

func TestTheCheckOfGroupConfigsTakesLinearWork(t *testing.T) {
	work := func(n uint32) float64 {
		r := newQueueRig(t)
		for i := range n {
			r.createTopic(0, fmt.Sprint("t", i), 1)
			r.alterQueue(galgo.CodeOK, r.admin, queues.Create, 3+i, "g", queues.Patch{})
			r.alterQueue(galgo.CodeOK, r.admin, queues.Create, 0, fmt.Sprint("q", i), exportTo("s.b"))
		}
		r.configureGroup(galgo.CodeOK, r.admin, "g", queues.ConfigAttempts+"=2\n")
		c := ConfigChange{ConfigSet: ConfigSet{Scope: ConfigsOfGroup, Name: "g", Values: queues.ConfigDeadLetterTopic + "=s.a\n"}}
		return testing.AllocsPerRun(1, func() {
			if err := c.checkQueues(&r.m.View().s, r.admin.Actor()); err != nil {
				t.Fatal(err)
			}
		})
	}
	if few, many := work(10), work(40); many > 5*few {
		t.Errorf("%v allocations for 10 queues, and %v for 40", few, many)
	}
}
