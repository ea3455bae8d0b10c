//go:build linux

package test

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"galgo"
	"galgo/client"
)

func TestACLsAndQuotasAreShownAndRestored(t *testing.T) {
	t.Parallel()
	store, first, second := directoryStore(t), newElastic(t, 1), newElastic(t, 1)
	first.nodes[0].env, second.nodes[0].env = append(first.nodes[0].env, store.onRequest()...), append(second.nodes[0].env, store.env...)
	k, err := kgo.NewClient(kgo.SeedBrokers(withKafka(first.nodes[0])))
	check(t, err)
	defer k.Close()
	first.nodes[0].start()
	admin, tools := first.nodes[0].dial(), kadm.NewClient(k)
	createTopic(t, admin, 1)
	first.command(0, "user create ann secret", 0, "ann")
	created, err := tools.CreateACLs(t.Context(), kadm.NewACLs().Allow("User:ann").Topics("*").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead))
	check(t, err)
	altered, err := tools.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("ann")}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 5000}},
	}, {
		Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: new("app")}}, Ops: []kadm.AlterClientQuotaOp{{Key: "request_percentage", Value: 55}},
	}})
	check(t, err)
	check(t, errors.Join(created[0].Err, altered[0].Err))
	awaitBackup(t, admin, requestBackup(t, admin), true)

	restored, err := kgo.NewClient(kgo.SeedBrokers(withKafka(second.nodes[0])))
	check(t, err)
	defer restored.Close()
	second.nodes[0].start()
	restoring := second.nodes[0].dial()
	_, err = restoring.Admin().StartRestore(t.Context(), client.RestoreRequest{URL: store.url})
	check(t, err)
	awaitRestore(t, restoring)
	for _, c := range []*elastic{first, second} {
		c.command(0, "user get ann", 0, `Read on topic "*"`)
		c.command(0, "user get ann -o json", 0, `"acls":["Read on topic \"*\""],"producer_byte_rate":5000,`)
	}
	if all, err := kadm.NewClient(restored).DescribeClientQuotas(t.Context(), false, nil); err != nil || len(all) != 2 || all[1].Values[0].Value != 55 {
		t.Errorf("the restored quotas are %v, %v", all, err)
	}
	if p, err := restoring.Admin().Principal(t.Context(), galgo.NamedID("iggy")); err != nil || p.ACLs != nil {
		t.Errorf("root has %+v, %v", p, err)
	}
}
