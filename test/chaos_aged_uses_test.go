//go:build linux

package test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"galgo"
)

var agedStream = galgo.NamedID("app")

// agedUses start the programs that run throughout the trial, beside the load of TestChaosWithGrowth. Whatever they report to a
// ledger is checked at once, after each step, at the end, and after the restore of everything.
var agedUses = []func(*agedChaos){
	(*agedChaos).useTransactions,
	(*agedChaos).useIggy,
	(*agedChaos).useRestoredTopic,
	(*agedChaos).useSchemas,
	(*agedChaos).useQueues,
	(*agedChaos).useTier,
	(*agedChaos).useMirrors,
	(*agedChaos).useACLs,
	(*agedChaos).useAudit,
	(*agedChaos).useTokens,
}

// age gives the metadata a past: reused ids, idle groups and transactional ids, a backup, and more ops than its log keeps.
// It also creates the user of Kafka's clients, who has only ACLs.
func (c *agedChaos) age() {
	ctx := c.t.Context()
	for range 10 {
		for _, line := range []string{"topic create old.topic --partitions 3", "user create old secret", "produce old.topic m", "user delete old --yes", "stream delete old --yes"} {
			if out, err := c.run(line); err != nil {
				c.t.Fatalf("galgo %s: %v\n%s", line, err, out)
			}
		}
	}
	c.command("topic create private.topic")
	c.command("user create app secret")
	k := c.franz("franz-root", plain.Auth{User: "iggy", Pass: "iggy"}.AsMechanism(), c.presentSeeds())
	defer k.Close()
	tools := kadm.NewClient(k)
	created, err := tools.CreateACLs(ctx, kadm.NewACLs().Allow("User:app").Topics("app.").Groups("app.").TransactionalIDs("app.").
		ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpRead, kadm.OpWrite))
	c.must(err)
	for _, acl := range created {
		c.must(acl.Err)
	}
	for n := range 20_000 {
		var offsets kadm.Offsets
		offsets.AddOffset("private.topic", 0, int64(n), -1)
		c.must(tools.CommitAllOffsets(ctx, fmt.Sprint("old-", n/100), offsets))
		if n%100 == 0 {
			req := kmsg.NewPtrInitProducerIDRequest()
			req.TransactionalID, req.TransactionTimeoutMillis = new(fmt.Sprint("old-", n)), 60_000
			resp, err := req.RequestWith(ctx, k)
			c.must(err)
			c.must(kerr.ErrorForCode(resp.ErrorCode))
			time.Sleep(30 * time.Millisecond) // Leave CPU time for other programs.
		}
	}
	c.command("backup create")
}

// useTransactions has each Kafka library write a topic, copy that of the other exactly once, and read the other's copy.
// One copy is compacted. Its keys are the numbers, so only aborted messages may go. The other is in the cold tier.
func (c *agedChaos) useTransactions() {
	byFranz, byRdkafka := c.newLedger("app.franz", ""), c.newLedger("app.rdkafka", "")
	franzCopy, rdkafkaCopy := c.newColdLedger("app.franz-copier"), c.newLedger("app.rdkafka-copier", "--compact --set compaction_max_lag=30s")
	franzCopy.source, rdkafkaCopy.source = byRdkafka, byFranz
	c.writeWithFranz(byFranz, func(int) []kgo.RecordHeader { return nil })
	c.copyWithFranz(franzCopy)
	c.readWithFranz(rdkafkaCopy)
	c.runRdkafka("write", byRdkafka, nil)
	c.runRdkafka("copy", rdkafkaCopy, nil, byFranz.topic)
	c.runRdkafka("member", franzCopy, franzCopy.reader("librdkafka's group"))
	c.runIggy("follow", rdkafkaCopy, rdkafkaCopy.reader("Iggy's SDK"))
}

func (c *agedChaos) useIggy() {
	l := c.newLedger("app.iggy", "")
	l.repeats = true
	c.runIggy("write", l, nil)
	c.runIggy("member", l, l.reader("Iggy's group"))
}

// useRestoredTopic starts the readers of the topic that restoreTopic deletes. Two of them keep their own positions.
func (c *agedChaos) useRestoredTopic() {
	l := c.newColdLedger("app.restored")
	c.restored = l
	c.runRdkafka("member", l, l.reader("librdkafka's group"))
	c.runRdkafka("follow", l, l.reader("librdkafka"))
	c.runIggy("follow", l, l.reader("Iggy's SDK"))
}

// useACLs checks after each step that a new client can sign in, and is refused a topic without an ACL.
func (c *agedChaos) useACLs() {
	c.afterStep = append(c.afterStep, func() {
		k := c.franz("franz-refused", agedUser, c.presentSeeds())
		defer k.Close()
		ctx, cancel := context.WithTimeout(c.t.Context(), agedPatience)
		defer cancel()
		if err := k.ProduceSync(ctx, &kgo.Record{Topic: "private.topic"}).FirstErr(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
			c.t.Fatalf("a send to a topic without an ACL: %v", err)
		}
	})
}

// useAudit checks after each step, and so after the last one, that a record from before all of them is still listed.
func (c *agedChaos) useAudit() {
	c.afterStep = append(c.afterStep, func() {
		if out, err := c.run("audit --user iggy --target-user app"); err != nil || !strings.Contains(out, "create user") {
			c.t.Fatalf("the audit records lack the creation of the user app: %v\n%s", err, out)
		}
	})
}

func (c *agedChaos) runRdkafka(role string, l *ledger, r *ledgerReader, args ...string) {
	c.runPython("rdkafka", role, l, r, append([]string{strings.Join(c.kafka, ",")}, args...)...)
}

// runIggy gives the SDK, which takes only one address, a host name. Only a member of a group gets that of all nodes, as
// docs/guides/iggy.md advises. The others depend on the list of nodes that the server keeps up to date.
func (c *agedChaos) runIggy(role string, l *ledger, r *ledgerReader) {
	name := nameOfOneNode
	if role == "member" {
		name = nameOfAllNodes
	}
	c.runPython("iggy", role, l, r, name+":8090", fmt.Sprint(ledgerPartitions))
}

// useTokens deletes a token after each step. The token that it has made before the step must work until then, and no longer.
func (c *agedChaos) useTokens() {
	create := func(line string) string {
		out, err := c.run("--quiet " + line)
		if err != nil {
			c.t.Fatalf("galgo %s: %v\n%s", line, err, out)
		}
		return strings.TrimSpace(out)
	}
	derive := func() string { return create("--token=" + create("token create maker") + " token create derived") }
	derived := derive()
	c.afterStep = append(c.afterStep, func() {
		c.eventually("--token=" + derived + " me")
		c.command("token delete maker --yes")
		if out, err := c.run("--token=" + derived + " me"); err == nil || !strings.Contains(out, "token") {
			c.t.Fatalf("a token outlives the one that has made it: %v\n%s", err, out)
		}
		derived = derive()
	})
}
