//go:build linux

package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"galgo/client"
	"galgo/internal/sys/freeport"
)

const sourcePassword = "only-for-the-source"

// runMirrorWithFewRights signs in to Kafka with SCRAM over TLS, as a user who has only the rights that the guide names.
func runMirrorWithFewRights(p *programRun) {
	site := p.site("source")
	source, secured := site.startSecuredKafka()
	p.startSite(3)
	allow := func(user string) *kadm.ACLBuilder {
		return kadm.NewACLs().Allow("User:" + user).AllowHosts("*").ResourcePatternType(kadm.ACLPatternLiteral)
	}
	onTopics, onGroups := allow("mirror").Topics("*").Operations(kadm.OpRead, kadm.OpDescribeConfigs), allow("mirror").Groups("*").Operations(kadm.OpDescribe)
	writing := allow("shop").Topics("orders").Operations(kadm.OpWrite)
	source.grant(onTopics, onGroups, allow("mirror").Clusters().Operations(kadm.OpDescribe), writing)
	source.create("orders", 2)
	work := func() kadm.ListedOffsets {
		source.fill(100, "orders")
		ends, err := source.ends("orders")
		p.check(err)
		p.eventually("the group can commit", func() error { return source.admin.CommitAllOffsets(p.ctx, "billing", ends.Offsets()) })
		return ends
	}
	ends := work()
	checkComplete := func() {
		p.awaitComplete()
		p.checkCopy("orders", source.records("orders"))
		p.check(p.galgo.hasCommitted("billing", ends))
	}
	p.mirrorRefuses("password", "create", "--client-config", site.clientProperties(secured, "wrong"))
	p.mirror("create", "--client-config", site.clientProperties(secured, sourcePassword), "--acls")
	checkComplete()
	p.awaitACLs(source)

	for _, right := range []*kadm.ACLBuilder{allow("mirror").Topics("*").Operations(kadm.OpRead), onGroups} {
		source.withdraw(right)
		m := p.awaitMirror("the mirror waits", func(m client.Mirror) bool { return m.State == client.MirrorWaiting })
		p.report("without a right: %s", strings.Join(m.Delays, "; "))
		p.check(p.galgo.hasCommitted("billing", ends))
		ends = work()
		if right == onGroups {
			p.mirrorRefuses(`group "billing" cannot be copied`, "promote", "--dry-run")
		} else if output := p.mirror("promote", "--dry-run"); !strings.Contains(output, "Would wait") {
			p.failf("promote would not wait for a source that hides something:\n%s", output)
		}
		p.restartNode()
		source.grant(right)
		p.eventually("the commits follow again", func() error { return p.galgo.hasCommitted("billing", ends) })
		checkComplete()
		p.awaitMirror("the mirror follows", func(m client.Mirror) bool { return m.State == client.MirrorFollowing })
	}

	source.withdraw(writing)
	source.grant(allow("shop").Topics("ord").ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpRead),
		kadm.NewACLs().Deny("User:shop").Topics("ordeals").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll))
	p.mirror("status", "-o", "json")
	p.mirror("verify")
	p.mirror("promote")
	p.awaitACLs(source)
	p.cluster.end()
	p.checkNoPassword(site.dir)
	p.report("records, commits and ACLs have followed; no file or output of galgo has the password")
}

// startSecuredKafka returns a client that may do anything, and the address that needs a login.
func (p *programRun) startSecuredKafka() (_ *kafkaClient, secured string) {
	key, keyErr := os.ReadFile(p.runner.authority.key)
	certificate, err := os.ReadFile(p.runner.authority.certificate)
	p.check(errors.Join(keyErr, err))
	open, secured, controller := freeport.Loopback(p.freePort()), freeport.Loopback(p.freePort()), freeport.Loopback(p.freePort())
	n := kafkaNode{site: p}
	_, n.properties = p.formatKafka("listeners=PLAINTEXT://"+open+",SASL_SSL://"+secured+",CONTROLLER://"+controller, "controller.quorum.voters=0@"+controller,
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT", "sasl.enabled.mechanisms=SCRAM-SHA-512",
		"listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
		"ssl.keystore.type=PEM", "ssl.keystore.location="+p.write("keystore.pem", string(key), string(certificate)),
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS")
	n.launch()
	p.execute("keytool", p.command("keytool", "-importcert", "-noprompt", "-file", p.runner.authority.file, "-keystore", "truststore.jks", "-storepass", "changeit"))
	n.awaitStart()
	k := p.dial([]string{open})
	users, err := k.admin.AlterUserSCRAMs(p.ctx, nil, []kadm.UpsertSCRAM{{User: "mirror", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: sourcePassword}})
	p.check(errors.Join(err, users.Error()))
	return k, secured
}

func (p *programRun) clientProperties(address, password string) string {
	return p.write("client.properties", "bootstrap.servers="+address, "security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-512",
		`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \`, `  username="mirror" password="`+password+`";`,
		"ssl.truststore.location="+filepath.Join(p.dir, "truststore.jks"), "ssl.truststore.password=changeit")
}

func (k *kafkaClient) grant(all ...*kadm.ACLBuilder) {
	for _, acls := range all {
		results, err := k.admin.CreateACLs(k.run.ctx, acls)
		k.run.check(err)
		k.run.check(results[0].Err)
	}
}

func (k *kafkaClient) withdraw(acls *kadm.ACLBuilder) {
	results, err := k.admin.DeleteACLs(k.run.ctx, acls)
	if k.run.check(err); len(results[0].Deleted) == 0 {
		k.run.failf("no ACL was deleted: %+v", results)
	}
}

// awaitACLs waits until both sides list the same ACLs for the user shop.
func (p *programRun) awaitACLs(source *kafkaClient) {
	list := func(k *kafkaClient) (lines []string) {
		results, err := k.admin.DescribeACLs(p.ctx, kadm.NewACLs().Allow("User:shop").AllowHosts().Deny("User:shop").DenyHosts().
			AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations(kadm.OpAny))
		p.check(err)
		for _, r := range results {
			p.check(r.Err)
			for _, acl := range r.Described {
				lines = append(lines, fmt.Sprint(acl))
			}
		}
		return sorted(lines)
	}
	want := list(source)
	if len(want) == 0 {
		p.failf("the source lists no ACL")
	}
	p.eventually("galgo has the ACLs of the source", func() error { return sameLines(list(p.galgo), want) })
}

func (p *programRun) checkNoPassword(except string) {
	p.check(filepath.WalkDir(p.dir, func(path string, entry fs.DirEntry, err error) error {
		if path == except {
			return fs.SkipDir
		}
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		content, err := os.ReadFile(path)
		if bytes.Contains(content, []byte(sourcePassword)) {
			return fmt.Errorf("%s has the source's password", path)
		}
		return err
	}))
}
