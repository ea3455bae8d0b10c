//go:build linux

package test

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"galgo/internal/testutil/testenv"
)

var updateManifests = flag.Bool("update-manifests", false, "write dist/kubernetes/galgo.yaml from the chart")

const (
	chartDir       = "../dist/helm/galgo"
	plainManifests = "../dist/kubernetes/galgo.yaml"
	manifestsHead  = "# Three nodes: the chart in dist/helm/galgo with its defaults. They need a Secret; see docs/operate/kubernetes.md.\n" +
		"# Written by: go test ./test -run 'TestChart$' -update-manifests\n"

	securedValues = " --set tls.clientsSecretName=tls,tls.nodesSecretName=tls,encryption.secretName=disk,websocket.enabled=true,quic.enabled=true,kafka.enabled=true,schemas.enabled=true"
	placedValues  = " --set nodes=5,antiAffinity=required,storage.className=fast,nodeSelector.disk=ssd,tolerations[0].operator=Exists" +
		",priorityClassName=high,imagePullSecrets[0].name=pull,podAnnotations.a=b,secretName=other,env[0].name=A,env[0].value=b"
	addedValues = " --set serviceAccountName=backups,podLabels.team=shop,extraVolumes[0].name=ca,extraVolumes[0].configMap.name=store-ca" +
		",extraVolumeMounts[0].name=ca,extraVolumeMounts[0].mountPath=/run/galgo/ca,automountServiceAccountToken=true,admin.showNames=true"
)

// releasedChart is that of the previous release.
const releasedChart = "testdata/chart-e92ea618.tgz"

var chartVariants = []string{"", " --set nodes=1,http.enabled=false", securedValues + placedValues + ",founders=3" + addedValues}

func TestChart(t *testing.T) {
	needOnPath(t, "TEST_KUBERNETES", "helm")
	k := newKubeTools(t, nil)
	for _, values := range chartVariants {
		k.run("helm lint --strict " + chartDir + values)
	}
	for values, says := range map[string]string{
		"nodes=2": "nodes", "replicas=3": "replicas", "storage.size=20GB": "size", "nodes=1,replaceLostVolume=true": "single node",
		`podLabels.app\.kubernetes\.io/name=a`: "another label", "extraVolumes[0].name=data": "is taken",
		"extraVolumeMounts[0].name=a,extraVolumeMounts[0].mountPath=/a":                                     "add it to extraVolumes",
		"extraVolumes[0].name=a,extraVolumeMounts[0].name=a,extraVolumeMounts[0].mountPath=/var/lib/galgo/": "overlaps",
	} {
		k.refuses("helm template galgo "+chartDir+" --set "+values, says)
	}
	k.refuses("helm template a.b "+chartDir, "release name")

	// Releases of Helm differ in the empty lines between documents.
	rendered := strings.TrimSpace(k.run("helm template galgo --no-hooks " + chartDir))
	want := manifestsHead + regexp.MustCompile(`\n+---\n`).ReplaceAllString(rendered, "\n---\n") + "\n"
	if *updateManifests {
		failOnAny(t, os.WriteFile(plainManifests, []byte(want), 0o644))
	}
	if got, err := os.ReadFile(plainManifests); err != nil || string(got) != want {
		t.Errorf("%s differs from the chart (%v); run this test with -update-manifests", plainManifests, err)
	}
}

// Argo CD runs the hook before it has created anything, so only the nodes may need the account and the volumes.
func TestChartAddsToThePodsOfTheNodes(t *testing.T) {
	needOnPath(t, "TEST_KUBERNETES", "helm")
	k := newKubeTools(t, nil)
	nodes, hook, _ := strings.Cut(k.run("helm template galgo "+chartDir+securedValues+addedValues), "kind: Job")
	for text, inHook := range map[string]bool{
		`serviceAccountName: "backups"`: false, "name: store-ca": false, "mountPath: /run/galgo/ca": false, "team: shop": true,
		"automountServiceAccountToken: true": false, "show_names = true": false,
	} {
		if strings.Count(nodes, text) != 1 || strings.Contains(hook, text) != inHook {
			t.Errorf("want %s once for the nodes, and in the hook: %t", text, inHook)
		}
	}
	for _, reference := range regexp.MustCompile(`(KeyRef|secret|configMap):.*`).FindAllString(hook, -1) {
		if !strings.Contains(reference, "optional: true") {
			t.Errorf("the first sync would wait for %s", reference)
		}
	}
	if strings.Contains(k.run("helm template galgo "+chartDir+" --set checkInstalled=false"), "kind: Job") {
		t.Error("checkInstalled=false leaves the hook")
	}
}

// An API server takes the manifests without an unknown field or a warning, also as an upgrade of the released chart.
// Replacing a volume and changing the number of nodes restart no pod.
func TestChartOnAnAPIServer(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	needOnPath(t, "TEST_KUBERNETES", append([]string{"helm"}, apiServerPrograms...)...)
	k := startAPIServer(t, &networkOrSkip(t, 0).clients)
	k.run("kubectl create namespace shop")
	k.run("kubectl label namespace shop pod-security.kubernetes.io/warn=restricted")
	k.refuses("kubectl -n shop create deployment unrestricted --image=galgo --dry-run=server --warnings-as-errors", "PodSecurity")
	const apply = "kubectl -n shop apply --server-side --validate=strict --warnings-as-errors"
	k.run(apply + " -k ../dist/kubernetes")
	for i, values := range chartVariants {
		k.feed(k.run("helm template "+strings.Repeat("x", 46-i)+" "+chartDir+values), apply+" -f -")
	}
	resized := filepath.Join(k.home, "resized.yaml")
	failOnAny(t, os.WriteFile(resized, []byte(k.run("helm template galgo "+chartDir+" --set nodes=5")), 0o600))
	k.refuses(apply+" --dry-run=server -f "+resized, `"galgo-founders" is invalid`)

	const upgrade = "helm -n shop upgrade orders " + chartDir + " --reuse-values --set "
	const template = "kubectl -n shop get statefulset orders-galgo -o jsonpath={.spec.template}"
	k.run("helm -n shop install orders " + releasedChart)
	// An installation that release 0.2.0 has made does not record its initial members.
	k.run(`kubectl -n shop patch configmap orders-galgo --field-manager=helm --type=json --patch=[{"op":"remove","path":"/data/founders"}]`)
	k.refuses(upgrade+"nodes=5", "upgrade it with nodes=3")
	k.run(upgrade + "nodes=3")
	before := k.run(template)
	k.run(upgrade + "replaceLostVolume=true")
	if got := k.run("kubectl -n shop get configmap orders-galgo -o jsonpath={.data.replace-lost-volume}"); got != "true" || k.run(template) != before {
		t.Errorf("replace-lost-volume is %q, want true and the same pod template", got)
	}
	k.refuses(upgrade+"founders=5", "cannot change")
	for _, step := range []struct {
		nodes string
		hook  bool
	}{{"7", true}, {"3", true}, {"3", false}} {
		k.run(upgrade + "nodes=" + step.nodes + " --no-hooks") // No controller would run the Job.
		hook := strings.Contains(k.run("helm -n shop get hooks orders"), `"scale", "`+step.nodes+`"`)
		join := k.run("kubectl -n shop get configmap orders-galgo -o jsonpath={.data.join}")
		if hook != step.hook || !strings.HasPrefix(join, "orders-galgo-0.orders-galgo-nodes.shop.") || k.run(template) != before {
			t.Errorf("%+v: hook %t, join %q; want the first pod to join, and the same pod template", step, hook, join)
		}
	}

	k.run("helm -n shop install grown " + releasedChart)
	k.run("helm -n shop upgrade grown " + releasedChart + " --set nodes=4 --no-hooks")
	k.run("helm -n shop upgrade grown " + chartDir + " --reuse-values --timeout 10s") // A hook would time out.
	got := k.run("kubectl -n shop get configmap grown-galgo -o jsonpath={.data.nodes},{.data.founders},{.data.join}")
	if !strings.HasPrefix(got, "4,3,grown-galgo-0.") {
		t.Errorf("nodes, founders and join are %s after the upgrade of a cluster that has grown with the released chart", got)
	}
}
