//go:build linux

package test

import (
	"encoding/base64"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"galgo/internal/testutil/testenv"
)

// podSecrets has line ends, as Secrets have that were made from files.
func podSecrets() map[string]map[string]string {
	return map[string]map[string]string{
		"galgo": {"root-username": "admin", "root-password": "a password\n", "shared-secret": strings.Repeat("s", 64) + "\n"},
		"disk":  {"disk.key": base64.StdEncoding.EncodeToString([]byte(strings.Repeat("k", 32))) + "\n"},
	}
}

// The pods of the plain manifests start before their names exist. One is deleted and comes back at another
// address, one loses its volume, and no message is lost.
func TestPods(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	manifests, err := os.ReadFile(plainManifests)
	failOnAny(t, err)
	k := newKubelet(t, string(manifests), podSecrets())
	k.create(k.pods...)
	k.start(k.pods...)
	for _, p := range k.pods {
		until(t, p.name+" lives without names", func() bool { return k.live(p) && strings.Contains(p.log(), "lookup galgo-") })
		if k.ready(p) {
			t.Fatalf("%s is ready alone", p.name)
		}
	}
	k.publish()
	k.awaitWell()
	a, b, c := k.pods[0], k.pods[1], k.pods[2]
	k.exec(a, "stream create s", "topic create s t 1", "message send s t message-1")

	var ping podProbe
	ping.HTTPGet.Path, ping.HTTPGet.Port = "/ping", "http"
	if !k.probe(a, ping) {
		t.Error("nothing answers at the port of HTTP")
	}

	k.delete(a)
	k.exec(b, "message send s t message-2")
	k.create(a)
	k.start(a)
	k.publish()
	k.awaitWell()
	k.wantMessages(a, 2)

	k.delete(b)
	k.exec(c, "message send s t message-3") // needs the pod that has moved
	b.claim = k.newClaim()
	k.create(b)
	k.publish()
	k.start(b)
	until(t, "an empty volume is refused", b.cmd.Ended)
	if !strings.Contains(b.log(), "the data directory is empty") {
		t.Fatal("the pod has ended for another reason")
	}
	k.configMaps["galgo"]["replace-lost-volume"] = "true"
	k.start(b)
	k.awaitWell()
	k.wantMessages(b, 3)

	k.delete(k.pods...)
	if out, status := run(t, nil, "verify", a.claim, b.claim, c.claim); status != 0 {
		t.Errorf("verify: status %d\n%s", status, out)
	}
}

// Pods with certificates and a key from Secrets, which know their replica by their host name alone. After a
// renewal of certificate and authority, a pod that restarts joins those that kept running.
func TestPodsOfTheChart(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	needOnPath(t, "TEST_KUBERNETES", "helm")
	for _, nodes := range []string{"1", "5"} {
		t.Run(nodes, func(t *testing.T) {
			const names = "*.galgo-nodes." + podNamespace + ".svc.cluster.local"
			secrets := podSecrets()
			secrets["tls"] = tlsSecret(t, names)
			k := newKubelet(t, newKubeTools(t, nil).run("helm template galgo "+chartDir+securedValues+",nodes="+nodes), secrets)
			k.noIndexLabel = true
			k.create(k.pods...)
			k.publish()
			k.start(k.pods...)
			k.awaitWell()
			p := k.pods[len(k.pods)-1]
			k.exec(p, "stream create s", "--transport ws topic create s t 1", "--transport quic message send s t message-1")

			secrets["tls"] = tlsSecret(t, names)
			k.project()
			k.delete(p)
			k.create(p)
			k.publish()
			k.start(p)
			k.awaitWell()
			k.wantMessages(p, 1)
			if nodes == "1" { // Once it has been scaled, the only founder founds no other cluster.
				k.scale(securedValues + ",founders=1,nodes=2")
				k.wantMessages(k.pods[1], 1)
				k.delete(p)
				p.claim = k.newClaim()
				k.create(p)
				k.publish()
				k.start(p)
				until(t, "the empty volume is refused", func() bool { return p.cmd.Ended() && strings.Contains(p.log(), "use --replace if it is lost") })
				return
			}
			k.delete(k.pods...)
		})
	}
}

// An installation of the released chart is upgraded pod by pod, grows, shrinks below its founders, and gets one of them back.
// make upgrade runs it with the released program too.
func TestPodsAreUpgradedAndScaled(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	needOnPath(t, "TEST_KUBERNETES", "helm")
	const values = " --set-string env[0].name=GALGO_CLUSTER_REBALANCE_SETTLED,env[0].value=1s,env[1].name=GALGO_CLUSTER_REBALANCE_DISK_PERCENT_MAX,env[1].value=100"
	k := newKubelet(t, newKubeTools(t, nil).run("helm template galgo "+releasedChart), podSecrets())
	k.image = earlierRelease
	k.create(k.pods...)
	k.publish()
	k.start(k.pods...)
	k.awaitWell()
	k.exec(k.pods[0], "stream create s", "topic create s t 4", "message send s t message-1 --partition-id 0")

	k.image = ""
	if out, err := k.runHook(k.render(values + " --set nodes=1")); err == nil || !strings.Contains(out, "founders to 3") {
		t.Fatalf("another number of nodes without founders: %v\n%s", err, out)
	}
	upgraded := k.render(values)
	if out, err := k.runHook(upgraded); err != nil {
		t.Fatalf("the same number of nodes: %v\n%s", err, out)
	}
	k.apply(upgraded)
	for _, p := range slices.Backward(k.pods) {
		k.delete(p)
		failOnAny(t, p.host.replug())
		k.start(p)
		until(t, p.name+" is ready", func() bool { return k.ready(p) })
	}
	k.scale(values + " --set founders=3,nodes=4")
	if out, err := k.runHook(k.render(values + " --set founders=3,nodes=2")); err == nil || strings.Contains(k.exec(k.pods[0], "node list"), "draining") {
		t.Fatalf("two nodes need no confirmation, or one drains: %v\n%s", err, out)
	}
	founder := k.pods[2]
	k.scale(values + " --set founders=3,nodes=2,allowFewerReplicas=true")
	k.wantMessages(k.pods[1], 1)
	k.start(founder)
	until(t, "the volume of a removed node is refused", func() bool { return founder.cmd.Ended() && strings.Contains(founder.log(), "was removed") })
	k.scale(values + " --set founders=3,nodes=3")
	k.wantMessages(k.pods[2], 1)

	until(t, "the first pod can stop", func() bool { _, err := k.pods[1].exec("node can-stop galgo-0"); return err == nil })
	k.delete(k.pods[0])
	if out, err := k.runHook(k.render(values + " --set founders=3,nodes=4")); err != nil {
		t.Errorf("the hook needs the first pod: %v\n%s", err, out)
	}
}

func (k *kubelet) render(values string) string {
	return newKubeTools(k.t, nil).run("helm template galgo --namespace " + podNamespace + " " + chartDir + values)
}

// scale does what Helm and the StatefulSet do when the number of nodes changes.
func (k *kubelet) scale(values string) {
	k.t.Helper()
	manifests, before, spec := k.render(values), slices.Clone(k.pods), k.spec
	until(k.t, "the hook succeeds", func() bool { // A Job is retried.
		out, err := k.runHook(manifests)
		k.t.Log(out)
		return err == nil
	})
	k.apply(manifests)
	if !reflect.DeepEqual(k.spec, spec) {
		k.t.Fatal("the pods would restart")
	}
	kept := min(len(before), len(k.pods))
	for _, p := range before[kept:] {
		until(k.t, p.name+" has stopped by itself", p.cmd.Ended)
	}
	k.create(k.pods[kept:]...)
	k.publish()
	k.start(k.pods[kept:]...)
	k.awaitWell()
}

// awaitWell waits until all pods are ready, and a client reaches each by the name that it is told.
func (k *kubelet) awaitWell() {
	k.t.Helper()
	const period = 100 * time.Millisecond // Go reads a hosts file again only after 5 s
	for _, p := range k.pods {
		until(k.t, p.name+" is ready", func() bool { time.Sleep(period); return k.ready(p) })
	}
	until(k.t, "the cluster is well", func() bool {
		out, err := k.pods[0].exec("cluster status")
		if err != nil {
			k.t.Log(out)
			time.Sleep(10 * period)
		}
		return err == nil && strings.Count(out, k.domain()) == len(k.pods)
	})
}

// exec runs commands in a pod, and returns what the last one printed.
func (k *kubelet) exec(p *pod, lines ...string) (out string) {
	k.t.Helper()
	for _, line := range lines {
		var err error
		if out, err = p.exec(line); err != nil {
			k.t.Fatalf("%s: galgo %s: %v\n%s", p.name, line, err, out)
		}
	}
	return out
}

func (k *kubelet) wantMessages(p *pod, want int) {
	k.t.Helper()
	if out := k.exec(p, "message poll s t 0 --first --message-count 10"); strings.Count(out, "message-") != want {
		k.t.Fatalf("%s: want %d messages\n%s", p.name, want, out)
	}
}
