package schemas

import (
	"testing"

	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/subjects"
)

func TestADenialCoversTheCopiesOfARestore(t *testing.T) {
	c := newTestConn(t)
	denial := policy.ACLRead.On(policy.ACLOnSubject, "b-value").ACL()
	denial.Deny = true
	reader := c.as("reader", policy.ACLRead.On(policy.ACLOnSubject, policy.Wildcard).ACL(), denial)
	copies := []string{"b-value.restored", ":.restored-1:b-value", ":.restored-1:b-value.restored", "b-value.restored.restored"}
	for _, name := range copies {
		c.want(0, c.register(name, "int"))
	}
	c.want(0, c.register("a-value", "long", copies...))
	c.want(0, errorOf(reader.caller().Version(subjects.ParseName("a-value"), 1, subjects.OnlyLive)))
	for _, name := range copies {
		c.want(subjects.Forbidden, errorOf(reader.caller().Version(subjects.ParseName(name), 1, subjects.OnlyLive)))
	}
}
