//go:build linux

package test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"galgo/client"
)

// agedMirror copies the topics of some ledgers throughout the trial.
type agedMirror struct {
	name    string
	target  *agedChaos
	ledgers []*ledger
}

// useMirrors makes the cluster both the source and the target of a second site. Each direction has plain topics, and a
// compacted one with aborted transactions. The schemas go to the site, and come back from there.
func (c *agedChaos) useMirrors() {
	site := c.foundSite()
	sent, copied := site.newLedger("app.remote", ""), site.newLedger("app.remote-copier", "--compact --set compaction_max_lag=30s")
	copied.source = sent
	site.writeWithFranz(sent, func(int) []kgo.RecordHeader { return nil })
	site.copyWithFranz(copied)

	// A restore would stop the copy of its topic, and so hold back all commits.
	own := slices.DeleteFunc(slices.Clone(c.ledgers), func(l *ledger) bool { return l == c.restored })
	c.mirrors = []agedMirror{site.follow("standby", c, own), c.follow("inbound", site, site.ledgers)}
	c.ledgers = append(c.ledgers, site.ledgers...)
	c.awaitMirrors()
	c.readWithFranz(copied)
	c.runIggy("follow", copied, copied.reader("Iggy's SDK"))
	c.afterStep = append(c.afterStep, c.awaitMirrors)
}

// foundSite starts a cluster of one, on a machine that no step touches.
func (c *agedChaos) foundSite() *agedChaos {
	n := c.f[0].host.net
	c.must(n.plug(len(n.hosts)))
	site := &agedChaos{
		growingChaos: &growingChaos{chaos: &chaos{t: c.t}},
		dir:          filepath.Join(c.dir, "site"), diary: c.diary, commands: c.commands, diskSize: c.diskSize,
	}
	c.site, site.clients = site, c.clients
	site.addMachine(n.hosts[len(n.hosts)-1])
	c.must(os.MkdirAll(site.store(), 0o700))
	site.start(site.newNode(0), "--new-cluster")
	site.eventually("cluster status")
	site.command("user create app secret")
	for _, operation := range []string{"read", "write"} {
		site.command("acl add app " + operation + " --topic app. --group app. --transactional-id app. --prefix")
	}
	return site
}

// follow signs in at the source with only the rights that docs/guides/moving-from-kafka.md names.
func (c *agedChaos) follow(name string, source *agedChaos, ledgers []*ledger) agedMirror {
	source.command("user create mirror secret")
	for _, acl := range []string{
		"read --topic app. --prefix", "DescribeConfigs --topic app. --prefix", "describe --group *", "describe --cluster",
		"DescribeConfigs --group app. --prefix", "read --group app. --prefix", "read --subject *",
	} {
		source.command("acl add mirror " + acl)
	}
	password := filepath.Join(c.dir, "password")
	c.must(os.WriteFile(password, []byte("secret"), 0o600))
	var topics, registries []string
	for _, l := range ledgers {
		topics = append(topics, l.topic)
	}
	for _, machine := range source.f {
		registries = append(registries, fmt.Sprintf("http://mirror:secret@%s:%d", machine.host.ip, agedRegistryPort))
	}
	c.command(fmt.Sprintf("mirror create %s --from %s --topics %s --schemas-from %s --source-mechanism SCRAM-SHA-512 --source-user mirror --source-password-file %s",
		name, strings.Join(source.kafka, ","), strings.Join(topics, ","), strings.Join(registries, ","), password))
	return agedMirror{name, c, ledgers}
}

// awaitMirrors waits until each target has all records and commits that its source has now.
func (c *agedChaos) awaitMirrors() {
	now := time.Now()
	for _, m := range c.mirrors {
		c.await("the mirror "+m.name+" is complete", agedPatience, func() string {
			out, _ := m.target.run("mirror status " + m.name + " --quiet --output json")
			var status client.Mirror
			err := json.Unmarshal([]byte(out), &status)
			if status.State == client.MirrorStopped {
				c.t.Errorf("the mirror %s has stopped, although its source has lost nothing:\n%s", m.name, out)
			}
			if err != nil || status.State != client.MirrorFollowing || len(status.Topics) != len(m.ledgers) || status.CompleteAt.Before(now) {
				return fmt.Sprintf("%sit is %s %q", out, status.State, status.Delays)
			}
			return ""
		})
	}
}

// promoteMirrors needs the clients to have ended. The promotion waits for the sessions and transactions that they have left.
func (c *agedChaos) promoteMirrors() {
	for _, m := range c.mirrors {
		m.target.command("mirror verify " + m.name)
		m.target.command("mirror promote " + m.name)
		for _, l := range m.ledgers {
			m.target.readAgain(l)
		}
	}
	c.site.stopAndVerify()
}
